package cli

import (
	"context"
	"os"
	"strings"

	"certbook/engine/history"
	"certbook/schema/display"

	"github.com/spf13/pflag"
)

// signing are the flags for signing the log of a run.
type signing struct {
	file   string
	copies bool
}

func (o *signing) flags(f *pflag.FlagSet) {
	f.StringVar(&o.file, "sign-key", os.Getenv("CERTBOOK_SIGN_KEY"), "`file` with an ed25519 private key to sign checkpoints of the audit log, from ssh-keygen -t ed25519 (default $CERTBOOK_SIGN_KEY)")
	f.BoolVar(&o.copies, "copy-checkpoint", false, "at the end, copy the last checkpoint to every host, into "+history.CheckpointDir)
}

// copyCheckpoint does what --copy-checkpoint says. If that fails the run has still succeeded, but
// the exit code is 3.
func (l job) copyCheckpoint(ctx context.Context, r result) error {
	if !l.sign.copies {
		return nil
	}
	ctx, done := untilSignal(ctx)
	defer done()
	if failed := l.CopyCheckpoint(ctx, r.Result); failed != nil {
		return &exitError{code: 3, text: display.Message("the checkpoint was not copied to %s", strings.Join(failed, ", "))}
	}
	return nil
}
