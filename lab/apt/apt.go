// Package apt installs Debian packages for the tests and the lab. Shell scripts call install.sh directly.
package apt

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"os/exec"
	"strings"
)

//go:embed install.sh
var script string

// Install updates apt's lists and installs the packages. It waits while another process holds
// a lock of apt, and writes that and apt's errors to progress.
func Install(ctx context.Context, progress io.Writer, packages ...string) error {
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", script, "install.sh"}, packages...)...)
	cmd.Stderr = progress
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("install %s: %w", strings.Join(packages, " "), err)
	}
	return nil
}
