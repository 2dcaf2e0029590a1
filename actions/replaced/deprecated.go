package replaced

import (
	"context"
	"strconv"
	"time"

	"certbook/actions/internal/hostio/record"
	"certbook/engine"
)

// PruneKeptSpec describes the action prune-kept.
//
// Deprecated: use [PruneKeptSpecFor].
func PruneKeptSpec() engine.Spec { return PruneKeptSpecFor("", "") }

// PruneArgs returns the arguments of PruneScript for the directories next to that of a run.
//
// Deprecated: the action prune-kept removes old directories.
func PruneArgs(p engine.Probe, run string, keep int, most time.Duration) []string {
	minutes := int(most / time.Minute)
	if most > 0 {
		minutes = max(minutes, 1) // 0 would mean for ever
	}
	return []string{p.Path(run), strconv.Itoa(keep), strconv.Itoa(minutes)}
}

// Restore returns the files of all users to their state before a run, and saves the current
// ones in dir. A failure in a home directory is no error: it is returned in homes, by user.
//
// Deprecated: use [RestoreStepIf], or the action undo-run.
func Restore(ctx context.Context, h engine.Host, files []File, dir string) (homes map[string]error, err error) {
	var histories []record.History
	for _, f := range files {
		histories = append(histories, f.history())
	}
	return record.RestoreAll(ctx, h, InHome, dir, histories)
}

// RestoreStep undoes the changes in the record of a step, of this run or an earlier one. What somebody else has changed
// since stays, and so does a valid certificate whose old version has expired. It only returns nil after it has compared
// all entries with the record.
//
// The last argument has no effect: a file that stays in a home directory is always reported.
//
// Deprecated: use [RestoreStepIf].
func RestoreStep(ctx context.Context, h engine.Host, earlier engine.Attempt, _ bool) error {
	return RestoreStepIf(ctx, h, earlier, func([]File) error { return nil })
}

// Upload is Write with data that need not fit into memory.
//
// Deprecated: call Include, and then engine.Host.Upload with Dir as the option Save.
func (s *Stash) Upload(ctx context.Context, h engine.Host, dst string, data engine.Data, opt engine.FileOptions) error {
	if err := s.note(ctx, h, dst); err != nil {
		return err
	}
	opt.Save = s.Dir
	return h.ActAs(s.User).Upload(ctx, dst, data, opt)
}
