//go:build unix

package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"certbook/cmd/certbook/sandbox"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

// demoCommands returns the command demo, and the one with which it emulates programs.
func demoCommands(std streams) []*cobra.Command {
	return []*cobra.Command{demoCommand(std), emulateCommand(std)}
}

func demoCommand(std streams) *cobra.Command {
	var keep string
	var try, expired bool
	var clusters int
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Renew the certificates of a simulated cluster",
		Long: `Creates three simulated control-plane nodes in a temporary directory, with
certificates that are about to expire and TLS servers on loopback that serve
them. Then it renews them: check, plan, run, a comparison of the served
certificates, check, audit verify, and a second run.

It needs neither root nor Kubernetes, and asks no questions.`,
		Args: arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("fleet") && (clusters < 1 || clusters > maxDemoFleet) {
				return usageError{display.Errorf("--fleet %d: must be between 1 and %d", clusters, maxDemoFleet)}
			}
			return demo(cmd.Context(), std, keep, clusters, try, expired)
		},
	}
	cmd.Flags().BoolVar(&try, "try", false, "keep the simulated nodes running until Ctrl-C, so that you can try commands yourself")
	cmd.Flags().BoolVar(&expired, "expired", false, "like --try, with expired certificates, to practice a repair")
	cmd.Flags().IntVar(&clusters, "fleet", 0, "create this `number` of clusters, and a fleet.yaml for 'certbook fleet'")
	cmd.Flags().StringVar(&keep, "keep", "", "create the sandbox in `directory` and keep it, with the runs and their audit logs")
	return cmd
}

// emulateCommand emulates the programs that a sandbox does not have.
func emulateCommand(std streams) *cobra.Command {
	return &cobra.Command{
		Use:                "demo-emulate COMMAND [ARG...]",
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usageError{display.Errorf("demo-emulate: no command")}
			}
			if code := sandbox.Emulate(args[0], args[1:], std.in, std.out, std.err); code != 0 {
				return &exitError{code: code}
			}
			return nil
		},
	}
}

func demo(ctx context.Context, std streams, keep string, clusters int, try, expired bool) (err error) {
	dir := keep
	if dir == "" {
		if dir, err = os.MkdirTemp("", "certbook-demo-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	validFor := sandbox.ValidFor
	if expired {
		validFor = -26 * time.Hour
	}
	boxes := make([]*sandbox.Sandbox, 1)
	if clusters > 0 {
		boxes, err = DemoFleet(dir, program, clusters, validFor)
	} else {
		boxes[0], err = sandbox.New(dir, program, validFor)
	}
	if err != nil {
		return err
	}
	what, fleet, first := "Three masters, m1, m2 and m3", filepath.Join(dir, "fleet.yaml"), "check -i "+quote(boxes[0].Inventory())
	if expired {
		first = "repair -i " + quote(boxes[0].Inventory())
	}
	if clusters > 0 {
		what, first = display.Count(clusters, "cluster")+" of three masters", "fleet check "+quote(fleet)
	}
	runs := filepath.Join(dir, "runs")
	if err := errors.Join(os.Setenv(sandboxEnv, dir), os.Setenv("CERTBOOK_RUN_DIR", runs)); err != nil {
		return err
	}
	signaled, ignore := untilSignal(ctx)
	defer ignore()
	ctx, stop := context.WithCancel(ctx)
	ended, running := make(chan error, len(boxes)), 0
	defer func() {
		stop()
		for range running {
			err = errors.Join(err, <-ended)
		}
	}()
	for _, box := range boxes {
		ready := make(chan struct{})
		go func() { ended <- box.Run(ctx, ready) }()
		running++
		select {
		case <-ready:
		case <-signaled.Done():
			return &exitError{code: 130, text: display.Message("the demo was interrupted")}
		case runErr := <-ended:
			ended <- nil
			return fmt.Errorf("cannot start the sandbox: %w", runErr)
		}
	}
	fmt.Fprintf(std.out, `%s, in %s.
Real:     certbook, the certificates, the files, the TLS servers on 127.0.0.1.
Emulated: kubeadm, kubectl, crictl, systemctl, getent, the kubelet, and all else
          that the components do. Each component is a separate process.
`, what, dir)
	warnIfUnconfined(ctx, std, boxes[0])
	if try || expired {
		fmt.Fprintf(std.out, `
Try commands on them in another terminal, such as:

  export %s=%s CERTBOOK_RUN_DIR=%s%s
  certbook %s

Ctrl-C stops them.
`, sandboxEnv, quote(dir), quote(runs), pathTo(program), first)
		<-signaled.Done()
		return nil
	}
	program = "certbook"
	if keep != "" { // so that the printed commands can be used later
		program = sandboxEnv + "=" + quote(keep) + " certbook"
	}
	std.terse = true
	if clusters > 0 {
		err = fleetWalkthrough(signaled, std, boxes, program, fleet, runs)
	} else {
		err = walkthrough(signaled, std, boxes[0], program, runs)
	}
	var exit *exitError
	if errors.As(err, &exit) && exit.code == 130 && keep == "" {
		exit.text += "; its sandbox was removed, so there is nothing to resume (to keep it, use --keep DIR)"
	}
	return err
}

// warnIfUnconfined says so if the sandbox cannot run all commands of users' steps.
func warnIfUnconfined(ctx context.Context, std streams, box *sandbox.Sandbox) {
	master, err := host.Local(ctx, host.LocalOptions{Root: filepath.Join(box.Dir, "m1")})
	if err != nil {
		return // No command can run there, and the first one says why.
	}
	defer master.Close()
	if reason := master.Unconfined(ctx); reason != "" {
		fmt.Fprintf(std.out, `
Warning:  The sandbox cannot confine the commands of your own steps. Emulated
          ones run, and those with read_only read this machine. Those with
          harmless are skipped, and all others are refused.
Reason:   %s
Fix:      Use Linux 5.12 or later, and allow mounts in user namespaces, which
          most containers forbid. On Ubuntu, this allows them until a reboot:
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
`, display.Wrap(display.Line(reason), 80, 10))
	}
}

// pathTo returns the assignment with which a shell finds this program as certbook, if it needs one.
func pathTo(program string) string {
	if found, err := exec.LookPath("certbook"); err == nil && found == program {
		return ""
	}
	return " PATH=" + quote(filepath.Dir(program)) + `:"$PATH"`
}

// quote returns a word as one has to type it in a shell.
func quote(word string) string { return engine.Command{Argv: []string{word}}.Line() }

// demoStep is a command of a demo, and its exit code.
type demoStep struct {
	title string
	code  int
	args  []string
}

func (s demoStep) run(ctx context.Context, std streams, program string) error {
	fmt.Fprintf(std.out, "\n# %s\n$ %s %s\n", display.Wrap(s.title, std.style(std.out, false).Width, 2), program, engine.Command{Argv: s.args}.Line())
	code := run(s.args, std)
	switch {
	case code == 143:
		return &exitError{code: code}
	case code == 130 || ctx.Err() != nil:
		return &exitError{code: 130, text: display.Message("the demo was interrupted")}
	case code != s.code:
		return fmt.Errorf("demo: exit code %d, expected %d", code, s.code)
	}
	return nil
}

// walkthrough runs the commands that a user would, until one has an unexpected exit code or ctx
// is cancelled. program is the command to show for Certbook.
func walkthrough(ctx context.Context, std streams, box *sandbox.Sandbox, program, runs string) error {
	before, err := box.Served(ctx)
	if err != nil {
		return err
	}
	inventory := []string{"-i", box.Inventory()}
	steps := []demoStep{
		{"The certificates expire soon, so the exit code is 3.", 3, append([]string{"check"}, inventory...)},
		{"What would a renewal change?", 0, append([]string{"plan"}, inventory...)},
		{"Renew one master at a time, and verify that the new certificates are in use.", 0, append([]string{"run", "renew", "--yes", "--run-dir", runs}, inventory...)},
		{"All certificates are valid for a year.", 0, append([]string{"check"}, inventory...)},
		{"The log of the run was not tampered with.", 0, []string{"audit", "verify", "--run-dir", runs}},
		{"A second run changes nothing.", 0, append([]string{"run", "renew", "--yes", "--run-dir", runs}, inventory...)},
	}
	for _, s := range steps {
		if err := s.run(ctx, std, program); err != nil {
			return err
		}
		if s.args[0] == "run" && before != nil {
			if err := compareServed(ctx, std, box, before); err != nil {
				return err
			}
			before = nil
		}
	}
	fmt.Fprintf(std.out, `
Done: the three masters have new certificates for a year, and serve them. Each
has a backup, and every change is in the audit log. Try next:

  %[1]s demo --try       # type the commands yourself, or run your own playbook
  %[1]s demo --expired   # practice a repair after everything has expired
  %[1]s check -i m1,m2   # look at your real masters over SSH; changes nothing
`, quote(os.Args[0]))
	return nil
}

// compareServed reads the certificates that the ports serve, without Certbook, and compares them
// with those before the renewal.
func compareServed(ctx context.Context, std streams, box *sandbox.Sandbox, before []sandbox.Served) error {
	after, err := box.Served(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(std.out, "\n# The certificates that the ports serve, read without certbook.\n")
	var rows [][]string
	for i, a := range after {
		b := before[i]
		rows = append(rows, []string{a.Master, a.Port, a.Address, b.Serial, b.Ends, a.Serial, a.Ends})
		if a.Serial == b.Serial {
			err = fmt.Errorf("demo: %s of %s still serves the old certificate", a.Port, a.Master)
		}
	}
	columns := []display.Column{{Title: "HOST"}, {Title: "PORT"}, {Title: "ADDRESS", Spare: 1}, {Title: "SERIAL BEFORE"}, {Title: "ENDS"}, {Title: "SERIAL NOW"}, {Title: "ENDS"}}
	return errors.Join(display.Table(std.out, std.style(std.out, false).Width, columns, rows), err)
}
