package files

import (
	"context"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// These are the bits of a mode for the group of a file, and for all other users.
const (
	accessOfGroup  fs.FileMode = 0o070
	accessOfOthers fs.FileMode = 0o007
)

// mode returns the mode for the copy, or 0 to preserve it.
func (a *CopyFile) mode() fs.FileMode {
	mode, _ := parseMode(a.Mode) // Validate has checked it.
	if mode == 0 && a.Secret {
		return 0o600
	}
	return mode
}

// wrongMode says that a copy has another mode than it must have, or returns "".
func (a *CopyFile) wrongMode(have fs.FileMode) string {
	if mode := a.mode(); mode != 0 && have.Perm() != mode.Perm() {
		return fmt.Sprintf("mode %04o, not %04o", have.Perm(), mode.Perm())
	}
	return ""
}

// warnOfClosedGroup warns if the default mode of a secret takes a file away from its group. If the file was closed to
// others, then somebody has chosen that group, usually for a service that reads the file.
func (a *CopyFile) warnOfClosedGroup(ctx context.Context, change *engine.Change, old fs.FileMode) {
	usesDefault := a.Secret && a.Mode == ""
	wasForGroup := old&accessOfGroup != 0 && old&accessOfOthers == 0
	if !usesDefault || !wasForGroup {
		return
	}
	warning := display.Message("the group of %s loses its access, because secret: true changes the mode from %04o to 0600; "+
		"to keep the access, add mode: %04o to the step", change.Subject, old.Perm(), old.Perm())
	change.Warnings = append(change.Warnings, warning)
	engine.Warn(ctx, warning)
}

// parseMode parses an octal file mode such as 0600; "" is 0.
func parseMode(s string) (fs.FileMode, error) {
	if s == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(s, "0o"), 8, 12)
	if err != nil {
		return 0, fmt.Errorf("%q is not a file mode such as 0600", s)
	}
	return fs.FileMode(n), nil
}
