package work

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"certbook/engine/history"
)

// ByRollout returns the operations of the cluster by the IDs of the rollouts that have worked on them, oldest first.
// It reads only the run directory. The error names what it could not read; the result has the rest.
func (c Cluster) ByRollout() (map[string][]history.Operation, error) {
	runs, unreadable := c.runs().Runs()
	recorded, err := c.recordedRollouts()
	operations := map[string][]history.Operation{}
	listed := map[[2]string]bool{} // by rollout and first attempt
	for _, run := range runs {
		if run.Origin.Invocation == nil {
			continue
		}
		rollout := cmp.Or(run.Origin.Invocation.Rollout, recorded[run.ID])
		if rollout == "" {
			continue
		}
		op := runs.Operation(run)
		if key := [2]string{rollout, op.First().ID}; !listed[key] {
			listed[key] = true
			operations[rollout] = append(operations[rollout], op)
		}
	}
	return operations, errors.Join(append(unreadable, err)...)
}

// recordedRollouts returns the IDs of rollouts by the last run that each has started. The logs of Certbook 0.3.0 do
// not name their rollout, so only the records of its tasks connect the two.
func (c Cluster) recordedRollouts() (map[string]string, error) {
	dir := filepath.Join(c.RunDir, "tasks")
	entries, _ := os.ReadDir(dir) // A cluster that no rollout has changed has no such directory.
	rollouts := map[string]string{}
	var errs []error
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".json" {
			continue
		}
		file := filepath.Join(dir, entry.Name())
		var r record
		data, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(data, &r)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", file, err))
			continue
		}
		rollouts[r.Run] = r.Task.Rollout
	}
	return rollouts, errors.Join(errs...)
}
