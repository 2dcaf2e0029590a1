// Command build builds every kubeadm that the tests use and caches them, so that no
// test has to wait. It also fetches an API server. It is fast if they are already cached.
//
// usage: go run ./lab/kubeadm/build [-short] [version ...]
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"certbook/lab/kubeadm"
)

func main() {
	short := flag.Bool("short", false, "build only the version that go test -short uses")
	flag.Parse()
	versions := flag.Args()
	if *short {
		versions = []string{kubeadm.Usual}
	} else if len(versions) == 0 {
		versions = kubeadm.Versions()
	}
	if err := build(versions); err != nil {
		fmt.Fprintln(os.Stderr, "build:", err)
		os.Exit(1)
	}
}

func build(versions []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	for _, v := range versions {
		path, err := kubeadm.Build(ctx, v, os.Stderr)
		if err != nil {
			return err
		}
		fmt.Println(path)
	}
	return kubeadm.FetchAPI(ctx, kubeadm.Usual, os.Stderr)
}
