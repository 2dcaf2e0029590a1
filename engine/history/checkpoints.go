package history

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"certbook/engine"
)

// CheckpointDir is the directory on a host with the last signed checkpoint of each run
// there: RUN.json, and its signature RUN.json.sig.
const CheckpointDir = "/var/lib/certbook/checkpoints"

// maxCheckpoints is the number of runs whose checkpoints a host keeps.
const maxCheckpoints = 100

func checkpointFile(run string) string { return path.Join(CheckpointDir, run+".json") }

// WriteCheckpoint writes a run's checkpoint to a host and removes the oldest ones there.
func WriteCheckpoint(ctx context.Context, h engine.Host, run string, doc, sig []byte) error {
	dir := h.Path(CheckpointDir)
	if _, err := h.Exec(ctx, engine.Command{Argv: []string{"mkdir", "-p", "-m", "700", "--", dir}, Flush: []string{CheckpointDir}}); err != nil {
		return err
	}
	file, private := checkpointFile(run), engine.FileOptions{Mode: 0o600}
	if err := h.WriteFile(ctx, file+".sig", sig, private); err != nil {
		return err
	}
	if err := h.WriteFile(ctx, file, doc, private); err != nil {
		return err
	}
	out, err := h.Exec(ctx, engine.Command{Argv: []string{"ls", "-1", "--", dir}})
	if err != nil {
		return err
	}
	old := outdated(strings.Fields(string(out.Stdout)), maxCheckpoints)
	if len(old) == 0 {
		return nil
	}
	for i, name := range old {
		old[i] = path.Join(dir, name)
	}
	_, err = h.Exec(ctx, engine.Command{Argv: append([]string{"rm", "-f", "--"}, old...), Flush: []string{CheckpointDir}})
	return err
}

// ReadCheckpoint returns a run's checkpoint on a host and its signature, or nil if the host
// has none.
func ReadCheckpoint(ctx context.Context, h engine.Host, run string) (doc, sig []byte, err error) {
	file := checkpointFile(run)
	if !IsID(run) {
		return nil, nil, fmt.Errorf("no checkpoint for %q: not a run ID", run)
	}
	files, err := h.ReadFiles(ctx, file, file+".sig")
	if err != nil {
		return nil, nil, err
	}
	for _, f := range files {
		switch {
		case f.Err != "":
			return nil, nil, fmt.Errorf("%s: %s", f.Path, f.Err)
		case f.Path == file:
			doc = f.Data
		default:
			sig = f.Data
		}
	}
	return doc, sig, nil
}

// outdated returns the files of all runs except the newest keep.
func outdated(names []string, keep int) []string {
	runIn := func(name string) string { return strings.TrimSuffix(strings.TrimSuffix(name, ".sig"), ".json") }
	names = slices.DeleteFunc(names, func(name string) bool { return !IsID(runIn(name)) || runIn(name) == name })
	var runs []string
	for _, name := range names {
		runs = append(runs, runIn(name))
	}
	slices.Sort(runs)
	runs = slices.Compact(runs)
	kept := runs[max(0, len(runs)-keep):]
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(kept, runIn(name)) })
}
