// Command demo is 'make fleet-demo': a rollout to sandboxes at two sites, through a real Temporal server.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"certbook/engine"
	"certbook/lab/temporal"
)

const document = `version: 1
name: stores
clusters:
  - {inventory: dev/inventory.yaml, site: seoul}
  - {inventory: shop/inventory.yaml, site: busan}
waves:
  - {name: canary, selector: {name: dev}, soak: 5s}
  - {name: shops, approval: true}
`

var sites = []struct{ name, cluster string }{{"seoul", "dev"}, {"busan", "shop"}}

func main() {
	try := flag.Bool("try", false, "run no commands, and keep everything running until Ctrl-C")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := demo(ctx, flag.Arg(0), *try)
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "fleet-demo:", err)
		os.Exit(1)
	}
}

// demo uses the programs in bin.
func demo(ctx context.Context, bin string, try bool) error {
	bin, err := filepath.Abs(bin)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "certbook-fleet-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := errors.Join(os.Chdir(dir), os.WriteFile("fleet.yaml", []byte(document), 0o600)); err != nil {
		return err
	}
	server, err := temporal.Start(ctx, dir, os.Stderr)
	if err != nil {
		return err
	}
	defer server.Kill()
	for _, variable := range os.Environ() { // those for another server
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "TEMPORAL_") {
			_ = os.Unsetenv(name)
		}
	}
	if err := errors.Join(os.Setenv("TEMPORAL_ADDRESS", server.Address), os.Setenv("CERTBOOK_SANDBOX", dir), os.Setenv("CERTBOOK_RUN_DIR", filepath.Join(dir, "runs")),
		os.Setenv("PATH", bin+":"+os.Getenv("PATH"))); err != nil {
		return err
	}
	fmt.Printf("Real:     a Temporal server at %s, two workers, certbook, certificates, TLS.\nEmulated: Kubernetes, as in 'certbook demo'.\n\n$ cat fleet.yaml\n%s\n", server.Address, document)
	for _, site := range sites {
		for _, p := range []struct{ line, ready string }{
			{"certbook demo --try --keep " + site.cluster, "Ctrl-C"},
			{"certbook-fleet worker fleet.yaml --site " + site.name + " --run-dir " + site.name, "msg=ready"},
		} {
			fmt.Printf("$ %s &\n", p.line)
			args := strings.Fields(p.line)
			process, err := temporal.Spawn(exec.Command(args[0], args[1:]...), args[1]+"-"+site.name+".log")
			if err != nil {
				return err
			}
			defer process.Stop()
			if err := process.Await(ctx, p.ready); err != nil {
				return err
			}
		}
	}
	if !try {
		return walkthrough(ctx)
	}
	fmt.Printf(`
Try commands in another terminal, such as:

  cd %[1]s
  export TEMPORAL_ADDRESS=%[2]s CERTBOOK_SANDBOX=%[1]s PATH=%[3]s:"$PATH"
  certbook-fleet start fleet.yaml --wait

Ctrl-C stops everything.
`, engine.Command{Argv: []string{dir}}.Line(), server.Address, engine.Command{Argv: []string{bin}}.Line())
	<-ctx.Done()
	return nil
}

// walkthrough runs the commands that a user would, until one has an unexpected exit code.
func walkthrough(ctx context.Context) error {
	for _, step := range []struct {
		title, line string
		code        int
	}{
		{"Renew the canary, and check its health after the soak. The next wave waits.", "certbook-fleet start fleet.yaml --wait", 3},
		{"Approve its plans.", "certbook-fleet approve fleet.yaml shops", 0},
		{"The other site renews its cluster.", "certbook-fleet status fleet.yaml --wait", 0},
		{"Nothing is due there any more.", "certbook check -i shop/inventory.yaml", 0},
		{"The site has an ordinary log of that run.", "certbook audit verify --run-dir busan/fleets/stores/clusters/shop", 0},
	} {
		fmt.Printf("\n# %s\n$ %s\n", step.title, step.line)
		args := strings.Fields(step.line)
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Run(); cmd.ProcessState.ExitCode() != step.code {
			return errors.Join(fmt.Errorf("exit code %d, expected %d", cmd.ProcessState.ExitCode(), step.code), err)
		}
	}
	fmt.Println("\nDone: two controllers have renewed two clusters. To type the commands yourself: make fleet-demo TRY=1")
	return nil
}
