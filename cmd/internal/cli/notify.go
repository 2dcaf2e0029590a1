package cli

import (
	"fmt"
	"os"
	"time"

	"certbook/engine/history"
	"certbook/engine/notify"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func notifyCommand(std streams) *cobra.Command {
	return &cobra.Command{
		Use:   "notify FILE",
		Short: "Send a test notification to check a --notify file",
		Long: `Sends a test notification to all channels in FILE, whatever events they are for,
and prints the results. docs/unattended.md describes the file.`,
		Example: "  certbook notify /etc/certbook/notify.yaml",
		Args:    arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r := reporting{notifyFile: args[0]}
			if err := r.check(); err != nil {
				return err
			}
			ctx, done := untilSignal(cmd.Context())
			defer done()
			machine, _ := os.Hostname() // "" if unknown
			now := time.Now().UTC().Truncate(time.Second)
			title := "test message from Certbook on " + machine
			failed := 0
			for _, result := range r.channels.Send(ctx, notify.Message{
				APIVersion: apiVersion, ID: history.NewID(now), Time: now, About: notify.Kinds(), Severity: "info", Title: title, Text: title + "\n\nThere is nothing to do.", Name: "test",
			}) {
				if result.Err != nil {
					failed++
					fmt.Fprintf(std.err, "%s: %s\n", display.Line(result.Channel), display.Line(result.Err.Error()))
					continue
				}
				fmt.Fprintf(std.out, "%s: sent\n", display.Line(result.Channel))
			}
			if failed > 0 {
				return &exitError{code: 1, text: display.Message("could not send %s", display.Count(failed, "message"))}
			}
			return nil
		},
	}
}
