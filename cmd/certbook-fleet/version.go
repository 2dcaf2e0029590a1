package main

import (
	"cmp"
	"fmt"

	"certbook/engine/release"

	"github.com/spf13/cobra"
)

// buildVersion replaces the number, as in certbook. The linker sets it: -X main.buildVersion=1.2.3.
var buildVersion string

// version returns the number and the commit of this program.
func version() string {
	return fmt.Sprintf("%s (commit %s)", cmp.Or(buildVersion, release.Number), cmp.Or(release.Commit(), "unknown"))
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  arguments(0),
		Run: func(cmd *cobra.Command, _ []string) {
			fmt.Fprintln(cmd.OutOrStdout(), "certbook-fleet", version())
		},
	}
}
