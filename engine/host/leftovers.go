package host

import (
	"context"
	"path"
	"strings"

	"certbook/engine"
	"certbook/internal/contract"
)

// A command with [engine.Command].Creates has a note on its machine, so that any later run finds it, from any
// controller. The note begins with two lines, which have the root directory and the pattern. Each further line is from
// an end of the command, and the last one counts:
//
//	exited       says that the command has exited with 0.
//	FINGERPRINT  stands for the names, sizes and times of the files that it has left.
//
// The run may be gone when the command ends. So the scripts that end a command, or see it exit, add that line too.

var _ contract.Leftovers = (*Host)(nil)

// NotePath implements contract.Leftovers.
func (h *Host) NotePath(ctx context.Context, pattern string) string {
	return path.Join(h.stateDir(ctx), "unfinished-"+hashOf([]byte(path.Clean(pattern)))[:32])
}

// stateDir returns a lasting directory to which the commands of the host can write.
func (h *Host) stateDir(ctx context.Context) string {
	if h.isRoot || h.sudo != nil || h.root != "" {
		return engine.LockDir
	}
	out, _ := h.Query(ctx, engine.Command{Argv: []string{"printenv", "HOME"}})
	home := strings.TrimSpace(string(out.Stdout))
	if !path.IsAbs(home) {
		return engine.LockDir
	}
	return path.Join(home, ".local/state/certbook")
}

// beginNote creates the note of a command, and returns its path on the machine.
func (h *Host) beginNote(ctx context.Context, pattern string) (string, error) {
	ctx = contract.WithOnce(ctx, contract.Once{}) // The exit code of this script is not that of the command.
	note := h.Path(h.NotePath(ctx, pattern))
	_, err := h.script(ctx, noteScript, input{}, "begin", note, h.Path("/"), pattern)
	return note, err
}

// ReadNote implements contract.Leftovers.
func (h *Host) ReadNote(ctx context.Context, pattern string) (contract.Leftover, error) {
	out, err := h.queryScript(ctx, noteScript, engine.MaxOutput, "read", h.Path(h.NotePath(ctx, pattern)))
	return contract.Leftover(strings.TrimSpace(string(out))), err
}

// NoteFailure implements contract.Leftovers.
func (h *Host) NoteFailure(ctx context.Context, pattern string) error {
	_, err := h.script(ctx, noteScript, input{}, "fail", h.Path(h.NotePath(ctx, pattern)))
	return err
}

// RemoveNote implements contract.Leftovers.
func (h *Host) RemoveNote(ctx context.Context, pattern string) error {
	_, err := h.script(ctx, noteScript, input{}, "remove", h.Path(h.NotePath(ctx, pattern)))
	return err
}
