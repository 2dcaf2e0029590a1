package history

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"certbook/engine/audit"
)

// EarlierRuns is the result of verifying the logs of the runs before a run. Each log has the
// hash of the one before it.
type EarlierRuns struct {
	Verified     int    // runs before it whose logs are what they were
	Missing      string // the last run before it that has no log any more
	Unreferenced string // a run before all of these that none of them names
}

// VerifyEarlier verifies the logs of the runs before the given one, back to the first, or
// until one is missing. It returns an error if one was changed. A log outside its run's
// directory has no earlier ones.
func VerifyEarlier(file string, last audit.Summary) (EarlierRuns, error) {
	var t EarlierRuns
	file, err := filepath.Abs(file)
	if err != nil || runOf(file) != last.Run {
		return t, err
	}
	d := Dir(filepath.Dir(filepath.Dir(file)))
	for p := last.Previous; p != nil; t.Verified++ {
		if !IsID(p.Run) {
			return t, fmt.Errorf("audit log %q: names %q as the previous run, which is not a run ID", file, p.Run)
		}
		file = d.Log(p.Run)
		sum, err := audit.VerifyPrevious(file, *p)
		if errors.Is(err, fs.ErrNotExist) {
			t.Missing = p.Run
			return t, nil
		}
		if err != nil {
			return t, err
		}
		p = sum.Previous
	}
	first := runOf(file)
	for _, log := range d.Logs() {
		if runOf(log) < first && IsID(first) {
			t.Unreferenced = runOf(log) // keeps the newest of them
		}
	}
	return t, nil
}
