package cli

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"runtime"

	"certbook/engine/release"

	"github.com/spf13/cobra"
)

// buildVersion is the version that a packager has given this program, if any. Main sets it.
var buildVersion string

// version returns what logs and saved plans record about this program.
func version() string { return cmp.Or(buildVersion, release.ID()) }

// licenses are the licenses of the modules in this program; TestLicenses writes them.
//
//go:embed licenses.txt
var licenses string

func versionCommand(std streams) *cobra.Command {
	var output string
	var showLicenses bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  arguments(0, 0),
		RunE: func(*cobra.Command, []string) error {
			if err := checkOutput(output, "text", "json"); err != nil {
				return err
			}
			if showLicenses {
				fmt.Fprint(std.out, licenses)
				return nil
			}
			number := cmp.Or(buildVersion, release.Number)
			commit := cmp.Or(release.Commit(), "unknown")
			platform := runtime.GOOS + "/" + runtime.GOARCH
			if output == "json" {
				return json.NewEncoder(std.out).Encode(map[string]string{
					"version": number, "commit": commit, "go": runtime.Version(), "platform": platform,
					"kubeadm": "1.15 and later 1.x",
				})
			}
			fmt.Fprintf(std.out, "certbook %s (commit %s, %s %s), for kubeadm 1.15 and later 1.x\n", number, commit, runtime.Version(), platform)
			return nil
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "text", "output `format`: text or json")
	cmd.Flags().BoolVar(&showLicenses, "licenses", false, "print the licenses of all modules in this program")
	return cmd
}
