package binaries

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// HasConda reports whether packages of conda-forge can be installed on this machine.
func HasConda() bool {
	_, err := exec.LookPath("micromamba")
	return err == nil
}

// fetch installs the packages of conda-forge, and links their programs into draft. These
// need no library but the system's, so the packages' dependencies are left out.
func (s Source) fetch(ctx context.Context, draft string, progress io.Writer) error {
	fmt.Fprintf(progress, "%s %s: installing from conda-forge\n", s.Name, s.Version)
	prefix := draft + ".conda"
	defer os.RemoveAll(prefix)
	if err := os.RemoveAll(prefix); err != nil {
		return err
	}
	args := []string{"create", "--quiet", "--yes", "--no-deps", "--prefix", prefix, "--override-channels", "--channel", "conda-forge"}
	for _, name := range s.Conda {
		args = append(args, name+"=="+s.Version)
	}
	cmd := exec.CommandContext(ctx, "micromamba", args...)
	cmd.WaitDelay = 5 * time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("micromamba: %w\n%s", err, tail(out))
	}
	programs := []string{s.Program}
	if s.Program == "" {
		entries, err := os.ReadDir(filepath.Join(prefix, "bin"))
		if err != nil {
			return err
		}
		programs = nil
		for _, e := range entries {
			programs = append(programs, e.Name())
		}
	}
	for _, name := range programs {
		if err := os.Link(filepath.Join(prefix, "bin", name), filepath.Join(draft, name)); err != nil {
			return err
		}
	}
	return nil
}
