package launch

import (
	"context"
	"errors"
	"fmt"

	"certbook/engine"
	"certbook/engine/audit"
	"certbook/engine/history"
	"certbook/playbooks/internal/connect"
	"certbook/schema/display"

	"golang.org/x/crypto/ssh"
)

// signKey returns the key that signs the log, or nil if there is none.
func (c *Cluster) signKey(ctx context.Context) (ssh.Signer, error) {
	file := c.opt.SignKey
	if file == "" {
		return nil, nil
	}
	var asked error
	key, err := audit.ReadKey(file, func() (phrase string, _ error) {
		phrase, asked = c.opt.Prompter.Password(ctx, "passphrase for "+file, display.Errorf("%s has a passphrase, and there is no terminal to ask for it; use a key without one", file))
		return phrase, asked
	})
	if errors.Is(asked, context.Canceled) {
		return nil, ErrInterrupted
	}
	if err != nil {
		return nil, usageError{fmt.Errorf("--sign-key: %w", err)}
	}
	return key, nil
}

// CopyCheckpoint copies the last checkpoint of a signed run to its hosts. It returns those that
// have not got it, and writes a notice for each.
func (j *Job) CopyCheckpoint(ctx context.Context, r *Result) (failed []string) {
	if r.checkpoint == nil {
		return nil
	}
	fail := func(name, reason string) {
		failed = append(failed, name)
		fmt.Fprintf(j.cluster.opt.Notices, "%s: cannot copy the checkpoint: %s\n", display.Line(name), display.Line(reason))
	}
	var reached []string
	for _, name := range r.Report.Order {
		if errors.As(r.Report.Hosts[name].Err, new(connect.Error)) {
			fail(name, "the run could not connect to this host")
			continue
		}
		reached = append(reached, name)
	}
	for i, err := range j.cluster.Each(ctx, reached, func(_ int, h engine.Machine) error {
		return history.WriteCheckpoint(ctx, h, r.Report.Run.ID, r.checkpoint, r.signature)
	}) {
		if err != nil {
			fail(reached[i], err.Error())
		}
	}
	return failed
}
