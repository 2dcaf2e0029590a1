// A program that was written against this release. It repairs a sandbox that has lost a key.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"certbook/cmd/certbook/sandbox"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// refuser answers every question with no.
type refuser struct{ launch.Prompter }

func (refuser) Confirm(context.Context, string) (bool, error) { return false, nil }

func main() {
	if os.Args[1] == "demo-emulate" {
		os.Exit(sandbox.Emulate(os.Args[2], os.Args[3:], os.Stdin, os.Stdout, os.Stderr))
	}
	home := os.Args[1]
	check(errors.Join(os.Setenv("HOME", home), os.Unsetenv("KUBECONFIG"), os.Unsetenv("SUDO_USER")))
	box := must(sandbox.New(filepath.Join(home, "box"), must(os.Executable()), 200*24*time.Hour))
	ctx, stop := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error)
	go func() { ended <- box.Run(ctx, ready) }()
	select {
	case <-ready:
	case err := <-ended:
		panic(err)
	}
	check(os.Remove(filepath.Join(box.Dir, "m2/etc/kubernetes/pki/etcd/healthcheck-client.key")))

	options := launch.Options{RunDir: filepath.Join(home, "runs"), Prompter: refuser{}}
	options.Inventory, options.Sandbox = box.Inventory(), box.Dir
	dry := must(launch.New(options).Repair(ctx, launch.RepairControl{DryRun: true}))
	first := dry.Check.Report.Route[0]
	fmt.Println(dry.Outcome, len(dry.Steps), first.Kind, first.Advice.Verb, first.Advice.Playbook, first.Cost.Keys, first.Cost.API)

	declined, err := launch.New(options).Repair(ctx, launch.RepairControl{})
	fmt.Println(declined.Outcome, len(declined.Steps), errors.Is(err, launch.ErrDeclined))

	options.Yes = true
	repaired := must(launch.New(options).Repair(ctx, launch.RepairControl{
		Show: func(check *launch.Result) error {
			fmt.Println("shown:", check.Report.Route[0].Advice.Playbook)
			return nil
		},
		Start: func(ctx context.Context, _ *launch.Job, step advice.Step, work launch.Work) (*launch.Result, error) {
			if step.IsAutomatic() {
				fmt.Println("started:", step.Advice.Playbook)
			}
			return work(ctx, launch.Control{})
		},
	}))
	fmt.Println(repaired.Outcome, len(repaired.Steps), repaired.Steps[0].Result.Outcome, len(repaired.Check.Report.Route))
	stop()
	check(<-ended)
}
