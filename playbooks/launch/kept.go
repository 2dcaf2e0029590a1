package launch

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/engine/history"
	"certbook/engine/release"
	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/display"
)

// shipped reports whether the playbook is part of the program.
func (l *loaded) shipped() bool { return isShipped(l.playbook.Source) }

func isShipped(document *schema.Source) bool { return strings.HasPrefix(document.Name, "<") }

// BasedOn returns the name of the shipped playbook that the job runs, or of which it runs a copy. It is "" for
// any other playbook.
func (j *Job) BasedOn() string { return basedOn(j.docs.playbook) }

func basedOn(book *schema.Playbook) string {
	if isShipped(book.Source) { // One that an earlier release has kept has no based_on.
		return playbooks.Listed(book.Name.Value)
	}
	return book.BasedOn.Value
}

// checkBasedOn returns an error if a playbook claims to be the copy of one that is not shipped.
func checkBasedOn(book *schema.Playbook) error {
	var problems schema.Diagnostics
	if name := book.BasedOn.Value; name != "" && !slices.Contains(playbooks.Names(), name) {
		problems.Add(book.BasedOn.Pos, "based_on: no shipped playbook %q%s", name, schema.Suggest(name, playbooks.Names()))
	}
	return problems.Err()
}

// keepPlaybook stores a shipped playbook beside the log of a run.
func (j *Job) keepPlaybook(run string) {
	if !j.docs.shipped() {
		return
	}
	if err := j.cluster.runs().KeepPlaybook(run, j.docs.playbook.Source); err != nil {
		fmt.Fprintf(j.cluster.opt.Notices, "warning: cannot keep the playbook of this run: %s\n", display.Line(err.Error()))
	}
}

// useDocumentsOf makes sure that the job has the documents of an earlier run. Users can restore their own,
// but not a shipped playbook that an upgrade has changed: that is the one which the run has kept, or else
// the present one, whose plays and steps have the same names.
func (j *Job) useDocumentsOf(run *history.Run) error {
	o, present := j.cluster.opt, j.docs.playbook.Source
	then, known := run.Origin.Documents[present.Name]
	upgraded := j.docs.shipped() && known && then != present.SHA256()
	if upgraded {
		kept, err := run.KeptPlaybook(present.Name)
		if err != nil {
			return err
		}
		if kept == nil {
			fmt.Fprintf(o.Notices, "warning: certbook %s has not kept the playbook of run %s; it is resumed with that of %s, where steps may differ\n", display.Line(release.Name(run.Origin.Version)), display.Line(run.ID), o.Version)
		} else if j.docs.playbook, err = schema.ParsePlaybook(kept); err != nil {
			return err
		}
	}
	plan, err := j.Compile()
	if err != nil {
		return err
	}
	documents := maps.Clone(plan.Documents)
	if upgraded {
		documents[present.Name] = then
	}
	return run.CheckDocuments(documents, RunDirFlag(o.RunDir))
}
