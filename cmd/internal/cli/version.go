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

// build is what 'certbook version' and --version say about this program.
type build struct {
	Commit   string `json:"commit"`
	Go       string `json:"go"`
	Kubeadm  string `json:"kubeadm"`
	Platform string `json:"platform"`
	Version  string `json:"version"`
}

func thisBuild() build {
	return build{
		Commit:   cmp.Or(release.Commit(), "unknown"),
		Go:       runtime.Version(),
		Kubeadm:  "1.15 and later 1.x",
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
		Version:  cmp.Or(buildVersion, release.Number),
	}
}

func (b build) String() string {
	return fmt.Sprintf("certbook %s (commit %s, %s %s), for kubeadm %s", b.Version, b.Commit, b.Go, b.Platform, b.Kubeadm)
}

// addVersionFlag adds --version. Cobra's own flag would also take -v, which means --verbose in the commands.
func addVersionFlag(root *cobra.Command) {
	root.Version = thisBuild().String()
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().Bool("version", false, "print the version")
}

func versionCommand(std streams) *cobra.Command {
	var output string
	var showLicenses bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  arguments(0, 0),
		RunE: func(*cobra.Command, []string) error {
			if err := checkOutput(output, textFormats); err != nil {
				return err
			}
			if showLicenses {
				fmt.Fprint(std.out, licenses)
				return nil
			}
			if output == "json" {
				return json.NewEncoder(std.out).Encode(thisBuild())
			}
			fmt.Fprintln(std.out, thisBuild())
			return nil
		},
	}
	outputFlag(cmd.Flags(), &output, textFormats)
	cmd.Flags().BoolVar(&showLicenses, "licenses", false, "print the licenses of all modules in this program")
	return cmd
}
