package connect

import (
	"fmt"
	"path/filepath"

	"certbook/schema/display"
)

// checkRoot returns an error for a root directory that only the inventory names. Certbook runs
// the programs in it, so even a plan could run those of whoever wrote the inventory.
func (d *Dialer) checkRoot(root string) error {
	if root == "" || root == "/" {
		return nil
	}
	real, err := realPath(root)
	if err != nil {
		return fmt.Errorf("root directory: %w", err)
	}
	allowed := []string{d.Sandbox}
	if d.Root != "/" { // set by --root
		allowed = append(allowed, d.Root)
	}
	for _, dir := range allowed {
		if parent, err := realPath(dir); dir != "" && err == nil && within(parent, real) {
			return nil
		}
	}
	return display.WithFix(display.Errorf("root %s is not allowed, as programs in it would run on this machine", root),
		display.Message("if you trust this sandbox, set %s to it or to a parent directory", "CERTBOOK_SANDBOX"))
}

// within reports whether path is dir or inside it. Both must be free of links.
func within(dir, path string) bool {
	below, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(below)
}

func realPath(name string) (string, error) {
	abs, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(abs)
}
