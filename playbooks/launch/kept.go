package launch

import (
	"cmp"
	"fmt"
	"maps"
	"sync"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/engine/release"
	"certbook/playbooks/internal/documents"
	"certbook/schema"
	"certbook/schema/display"
)

// keepPlaybook stores a shipped playbook beside the log of a run.
func (j *Job) keepPlaybook(run string) {
	if !documents.IsShipped(j.docs.Playbook.Source) {
		return
	}
	if err := j.cluster.runs().KeepPlaybook(run, j.docs.Playbook.Source); err != nil {
		fmt.Fprintf(j.cluster.opt.Notices, "warning: cannot keep the playbook of this run: %s\n", display.Line(err.Error()))
	}
}

// useDocumentsOf makes sure that the job has the documents of an earlier run. Users can restore their own,
// but not a shipped playbook that an upgrade has changed: that is the one which the run has kept, or else
// the present one, whose plays and steps have the same names. No run keeps the shipped overlays that
// variables such as include_workers add, so these are always the present ones.
func (j *Job) useDocumentsOf(run *history.Run) error {
	o, present := j.cluster.opt, j.docs.Playbook.Source
	then, known := run.Origin.Documents[present.Name]
	upgraded := documents.IsShipped(present) && known && then != present.SHA256()
	if upgraded {
		kept, err := run.KeptPlaybook(present.Name)
		if err != nil {
			return err
		}
		if kept == nil {
			fmt.Fprintf(o.Notices, "warning: certbook %s has not kept the playbook of run %s; it is resumed with that of %s, where steps may differ\n", display.Line(release.Name(run.Origin.Version)), display.Line(run.ID), o.Version)
		} else if j.docs.Playbook, err = schema.ParsePlaybook(kept); err != nil {
			return err
		}
	}
	j.earlier.firstAttempt = cmp.Or(j.earlier.firstAttempt, run.ID) // That run may have arguments that a new one must not have.
	loggedSteps := sync.OnceValue(func() map[string]bool { return j.cluster.loggedSteps(run) })
	j.docs.HasLogged = func(step string) bool { return loggedSteps()[step] }
	plan, err := j.Compile()
	if err != nil {
		return err
	}
	hashes := maps.Clone(plan.Documents)
	for name := range hashes {
		isInventory := name == j.docs.Inventory.Source.Name // Standard input has such a name too.
		if then, known := run.Origin.Documents[name]; known && !isInventory && documents.IsShipped(&schema.Source{Name: name}) {
			hashes[name] = then
		}
	}
	return run.CheckDocuments(hashes, "")
}

// loggedSteps returns the IDs of the steps that a run and its other attempts have logged.
func (c *Cluster) loggedSteps(run *history.Run) map[string]bool {
	steps := map[string]bool{}
	last := c.allRuns().Operation(run).Last()
	_ = history.DirOf(last.Log).Events(last.ID, func(e engine.Event) { // A resume or a rollback has read these logs before.
		steps[e.Step] = true
		for _, cleanup := range e.Cleanup {
			steps[cleanup] = true
		}
	})
	return steps
}
