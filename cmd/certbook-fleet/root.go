package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.temporal.io/sdk/client"
)

const defaultPlaybook = "renew"

// wrongUsage is an error in the command line or in a document: exit code 2.
type wrongUsage struct{ error }

func (e wrongUsage) Unwrap() error { return e.error }

// exitCode is an exit code whose reason has been printed.
type exitCode int

func (c exitCode) Error() string { return fmt.Sprint("exit code ", int(c)) }

// run runs a command line, and returns the exit code.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	root := rootCommand()
	root.SetArgs(append([]string{}, args...)) // not nil, which means those of the process
	root.SetOut(out)
	root.SetErr(errOut)
	cmd, err := root.ExecuteContextC(ctx)
	if code, silent := errors.AsType[exitCode](err); silent || err == nil {
		return int(code)
	}
	prefix := "certbook-fleet: "
	if _, ok := errors.AsType[*schema.Diagnostic](err); ok {
		prefix = "" // each line starts with file:line:column
	}
	problems, steps := advice.SplitNext(err)
	for line := range strings.Lines(strings.TrimSpace(problems)) {
		fmt.Fprintln(errOut, display.Text(prefix+language().Text(strings.TrimSuffix(line, "\n"))))
		prefix = ""
	}
	for _, step := range steps {
		fmt.Fprintln(errOut, language().Say("next:"), display.Line(language().Text(step.String())))
	}
	if _, usage := errors.AsType[wrongUsage](err); usage || cmd == root {
		return 2
	}
	return 1
}

func language() display.Language {
	return display.LocaleLanguage(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_MESSAGES"), os.Getenv("LANG")))
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "certbook-fleet",
		Short: "Roll a playbook out with several controllers, through Temporal",
		Long: `Rolls a playbook out to clusters that no single controller reaches. It uses the
same fleet file as 'certbook fleet'. Each site has a worker, which keeps its
keys and logs. A Temporal server keeps the state of the rollout.

Exit codes:
  0  success; for status and --wait: the rollout is complete
  1  failed; for a rollout: a cluster has failed or was left out
  2  wrong usage or an invalid fleet file
  3  the rollout has not ended, was cancelled, or a cluster needs attention
  4  for check: a certificate has expired
  5  a cluster has failed and needs manual attention`,
		Version:       version(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return wrongUsage{display.Errorf("%v; see '%s --help'", err, cmd.CommandPath())}
	})
	root.AddCommand(versionCommand())
	conn := &connection{}
	conn.flags(root.PersistentFlags())
	root.AddCommand(workerCommand(conn), startCommand(conn), statusCommand(conn), approveCommand(conn), cancelCommand(conn), scheduleCommand(conn))
	root.AddCommand(checkCommand(conn))
	return root
}

func arguments(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != n {
			return wrongUsage{display.Errorf("%s instead of %d; write: certbook-fleet %s", display.Count(len(args), "argument"), n, cmd.Use)}
		}
		return nil
	}
}

// session is the connection of a command that concerns one fleet.
type session struct {
	client.Client
	name string // of the fleet
	file string // its document as the user has named it, or else its name
	out  io.Writer

	again string // the argument and the flags that lead another command to the same fleet
}

// command returns a command line for the same fleet, which can be pasted.
func (s session) command(name string, more ...string) string {
	return strings.TrimSpace("certbook-fleet " + name + " " + s.again + " " + engine.Command{Argv: more}.Line())
}

// open connects for a fleet, which arg names.
func (c *connection) open(cmd *cobra.Command, arg, name string) (session, error) {
	temporal, err := c.dial(cmd.Context(), slog.DiscardHandler)
	return session{Client: temporal, name: name, file: arg, out: cmd.OutOrStdout(), again: againFor(cmd, arg)}, err
}

// againFor returns arg, which names a fleet, with the flags for Temporal that cmd was given.
func againFor(cmd *cobra.Command, arg string) string {
	words := []string{arg}
	cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed {
			words = append(words, "--"+f.Name+"="+f.Value.String())
		}
	})
	return engine.Command{Argv: words}.Line()
}

// looksLikeAFile reports whether an argument has a directory, or the extension of a document.
func looksLikeAFile(arg string) bool {
	return strings.Contains(arg, "/") || slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(arg))
}

// openNamed is like open for a document or the name of a fleet, so that a rollout can be cancelled
// while its document is broken.
func (c *connection) openNamed(cmd *cobra.Command, arg string) (session, error) {
	info, err := os.Stat(arg)
	isFile := err == nil && !info.IsDir()
	if !isFile && !looksLikeAFile(arg) {
		return c.open(cmd, arg, arg)
	}
	f, err := fleet.Load(arg)
	if err != nil {
		return session{}, wrongUsage{advice.WithNext(err, advice.Manual(display.Message("give the name of the fleet instead of its document")))}
	}
	return c.open(cmd, arg, f.Name)
}

// duration is a flag that is written as in documents, and is at least a second.
type duration time.Duration

func (d *duration) String() string { return display.Duration(time.Duration(*d)) }
func (d *duration) Type() string   { return "duration" }

func (d *duration) Set(text string) error {
	parsed, err := schema.ParseDuration(text)
	if *d = duration(parsed); err == nil && parsed.Std() < time.Second {
		return errors.New("less than a second")
	}
	return err
}
