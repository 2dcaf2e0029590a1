package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"certbook/actions/gate"
	"certbook/engine/history"
	"certbook/schema"
	"certbook/schema/display"
)

// Rehearse tries what [Job.Unattended] will need on the day when something is due, and returns an
// error for all that is missing. It makes a plan, with the variable force if the playbook has one. It
// changes no host, and sends no message.
func (j *Job) Rehearse(ctx context.Context, ctl Control) (*Result, error) {
	trial, docs, o := *j, *j.docs, j.cluster.opt
	o.Yes, o.Queries = true, true
	trial.cluster, trial.docs, trial.unattended = j.cluster.with(o), &docs, true
	if _, found := docs.playbook.Vars["force"]; found {
		docs.set = maps.Clone(docs.set)
		docs.set["force"] = schema.Literal(true, "--try")
	}
	r, err := trial.Check(ctx, "", Control{Stop: ctl.Stop})
	if err != nil {
		return nil, err
	}
	if r.Outcome == Interrupted {
		return nil, ErrInterrupted
	}
	var errs []error
	if r.Outcome != Waiting { // for an external CA, which is how it should be
		errs = append(errs, r.Err)
	}
	if reason := gate.Unlocked(r.Report); reason != "" {
		errs = append(errs, errors.New(display.Message("a timer renews nothing while the cluster cannot be locked: %s", reason)))
	}
	if err := cmp.Or(os.MkdirAll(o.RunDir, 0o700), history.CheckWriters(o.RunDir), writable(o.RunDir)); err != nil {
		errs = append(errs, fmt.Errorf("--run-dir: %w", err))
	}
	if o.Metrics != "" {
		if err := writable(filepath.Dir(o.Metrics)); err != nil {
			errs = append(errs, fmt.Errorf("--metrics: %w", err))
		}
	}
	if o.Notify != nil {
		for _, channel := range o.Notify.Reach(ctx) {
			if channel.Err != nil {
				errs = append(errs, fmt.Errorf("--notify: %s: %w", channel.Channel, channel.Err))
			}
		}
	}
	return r, errors.Join(errs...)
}

// writable returns an error if no file can be created in a directory.
func writable(dir string) error {
	file, err := os.CreateTemp(dir, ".certbook-try")
	if err != nil {
		return fmt.Errorf("cannot write to %s: %w", dir, errors.Unwrap(err))
	}
	return errors.Join(file.Close(), os.Remove(file.Name()))
}
