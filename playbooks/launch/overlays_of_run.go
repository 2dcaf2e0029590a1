package launch

import (
	"context"
	"maps"
	"slices"

	"certbook/engine/history"
	"certbook/schema"
)

// A run may have gone without an overlay that its inventory names. An earlier release has ignored certbook_overlays.
// Such a run is resumed and undone without it, too.

// withOverlaysOf calls a function that loads the documents of an earlier run, and fails unless they are unchanged.
// If it fails, it gets another try without those overlays of the inventory that the run has not had.
func (c *Cluster) withOverlaysOf(ctx context.Context, run *history.Run, load func(*Cluster) (*Job, error)) (*Job, error) {
	job, err := load(c)
	if err == nil {
		return job, nil
	}
	o := c.opt
	if o.leftOutOverlays = c.overlaysUnknownTo(ctx, run); o.leftOutOverlays != nil {
		if job, err := load(c.with(o)); err == nil {
			return job, nil
		}
	}
	return nil, err
}

// overlaysUnknownTo returns those overlays of the inventory that are not among the documents of a run.
func (c *Cluster) overlaysUnknownTo(ctx context.Context, run *history.Run) (unknown []string) {
	inventory, err := c.Inventory(ctx)
	if err != nil {
		return nil
	}
	hashes := slices.Collect(maps.Values(run.Origin.Documents))
	for _, file := range pathsOf(inventory.Overlays) {
		if src, err := schema.ReadSource(file); err != nil || !slices.Contains(hashes, src.SHA256()) {
			unknown = append(unknown, file)
		}
	}
	return unknown
}

func pathsOf(files []schema.Text) (paths []string) {
	for _, file := range files {
		paths = append(paths, file.Path())
	}
	return paths
}
