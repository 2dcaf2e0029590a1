package timer

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"certbook/schema/display"
)

// A unit in Dir hides any other of its name. A timer named etcd would take the place of the package's etcd.service.

// unitDirs has the directories from which systemd loads the units of the system; see systemd.unit(5).
var unitDirs = []string{
	"/etc/systemd/system.control", "/run/systemd/system.control", "/run/systemd/transient", "/run/systemd/generator.early",
	Dir, "/etc/systemd/system.attached", runtimeDir, "/run/systemd/system.attached", "/run/systemd/generator",
	"/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system", "/run/systemd/generator.late",
}

// checkNameIsFree returns an error if somebody else has a unit of the timer's name. A unit that Install has written
// before may be replaced all the same.
func (t Timer) checkNameIsFree(ctx context.Context) error {
	for _, own := range []string{t.service(), t.timer()} {
		if _, err := os.Stat(own); err == nil {
			continue
		}
		unit := filepath.Base(own)
		for _, file := range t.placesOf(ctx, unit) {
			if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
				continue
			}
			text, err := os.ReadFile(file)
			if errors.Is(err, fs.ErrPermission) {
				return err
			}
			isOfCertbooksPackage := filepath.Base(file) == unit && strings.Contains(string(text), "\nDescription="+description)
			if !isOfCertbooksPackage {
				return display.Errorf("the unit %s already exists in %s, and is not Certbook's; use another name, such as --name certbook-%s",
					unit, file, t.Name)
			}
		}
	}
	return nil
}

// placesOf returns the files that may define a unit. If Dir is below another root directory, so are they.
func (t Timer) placesOf(ctx context.Context, unit string) (files []string) {
	root, isForSystem := strings.CutSuffix(t.Dir, Dir)
	if !isForSystem {
		return nil
	}
	for _, dir := range unitDirs {
		files = append(files, filepath.Join(root, dir, unit))
	}
	if root != "" {
		return files
	}
	// systemd may have further directories. It does not answer while an image is built.
	out, _ := exec.CommandContext(ctx, "systemctl", "show", "-p", "FragmentPath", unit).Output()
	if file, isLoaded := strings.CutPrefix(strings.TrimSpace(string(out)), "FragmentPath="); isLoaded && file != "" {
		files = append(files, file)
	}
	return files
}
