package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/engine/audit"
	"certbook/engine/history"
	"certbook/engine/report"
	"certbook/playbooks/launch"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func auditCommand(std streams) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "Verify or show a run's audit log",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(auditVerifyCommand(std), auditShowCommand(std))
	return cmd
}

// withLog calls use with the path of the log that args name, or of the newest. A log can also be
// a pipe, as in <(ssh HOST cat FILE). It is copied to a file first, as it is read several times.
func withLog(args []string, runDir string, use func(file string) error) error {
	file, err := history.Dir(runDir).Find(strings.Join(args, ""))
	if err != nil {
		return err
	}
	if info, err := os.Stat(file); err != nil || info.Mode()&os.ModeNamedPipe == 0 || !slices.Contains(args, file) {
		return use(file)
	}
	pipe, err := os.Open(file)
	if err != nil {
		return err
	}
	defer pipe.Close()
	log, err := os.CreateTemp("", "certbook-log-")
	if err != nil {
		return err
	}
	defer os.Remove(log.Name())
	_, err = io.Copy(log, pipe)
	if err := errors.Join(err, log.Close()); err != nil {
		return err
	}
	return use(log.Name())
}

func auditShowCommand(std streams) *cobra.Command {
	var output, runDir string
	var verbose bool
	cmd := &cobra.Command{
		Use:   "show [RUN|FILE]",
		Short: "Show a log, up to the first line that cannot be verified",
		Long: `Shows who has started a run, each step that has changed something or failed, and
each gate. Below a step are the commands and the files by which it has changed
its host. A script of Certbook is shown by what it does. Any other command
follows a $, as it was run, and yours are shown even if they only read. Times
are in UTC.

--verbose also shows all queries, the steps that had nothing to do, and the text
of each script. -o json prints all events.

It stops at the first line of the log that cannot be verified.`,
		Args: arguments(0, 1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := checkOutput(output, textFormats); err != nil {
				return err
			}
			return withLog(args, runDir, func(file string) error { return showLog(std, file, output, verbose) })
		},
	}
	outputFlag(cmd.Flags(), &output, textFormats)
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "show every step and command, and the text of each script")
	cmd.Flags().StringVar(&runDir, "run-dir", launch.DefaultRunDir(), runDirUsage)
	return cmd
}

func showLog(std streams, file, output string, verbose bool) error {
	var events []engine.Event
	err := audit.Read(file, func(r audit.Record) error {
		events = append(events, r.Event)
		return nil
	})
	events = engine.WithoutPasswords(events)
	if output == "json" {
		for _, e := range events {
			if err := report.WriteJSON(std.out, e, ""); err != nil {
				return err
			}
		}
	} else {
		report.Journal(std.out, events, std.style(std.out, verbose))
	}
	if cut, ok := errors.AsType[*audit.CutOffError](err); ok {
		fmt.Fprintf(std.err, "%s: %s\n", display.Line(file), display.Line(cut.Error()))
		return nil
	}
	return err
}
