package launch

import (
	"context"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"certbook/actions"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/advice"
)

// Scope returns what an advised command needs to work on all hosts of this job. Paths are as they were given.
func (j *Job) Scope() advice.Scope {
	o := j.cluster.opt
	given := &engine.Invocation{
		HostChoice: o.HostChoice, Inventory: o.Inventory, Playbook: j.origin.Invocation.Playbook,
		Overlays: o.Overlays, Vars: o.Vars, Set: o.Set, Exchange: o.Exchange,
	}
	if o.Root != "/" {
		given.Root = o.Root
	}
	return j.scope(given)
}

// RepeatFlags returns the flags with which a later run of the same playbook works on the same hosts in the same way.
// Variables that are meant for one run, such as force, are left out.
func (j *Job) RepeatFlags() []string {
	return j.Scope().Complete(advice.Run(j.origin.Invocation.Playbook)).Flags.List()
}

// scope returns the scope of this job with the paths of an invocation.
func (j *Job) scope(in *engine.Invocation) advice.Scope {
	o := j.cluster.opt
	scope := status.ScopeOf(in)
	scope.Cluster = o.Name
	scope.RunDir = advisedRunDir(o.RunDir)
	scope.Access = slices.Clone(o.SudoFlags)
	for _, file := range o.Identities {
		scope.Access = append(scope.Access, "--age-identity", file)
	}
	if o.SSHConfig != "" {
		scope.Access = append(scope.Access, "--ssh-config", o.SSHConfig)
	}
	isChosen := func(name string) bool { return !strings.HasPrefix(name, "!") }
	if !slices.ContainsFunc(strings.Split(o.Limit, ","), isChosen) {
		scope.Without = o.Limit
	}
	workers, _ := j.docs.inventory.Members("workers")
	scope.NoWorkers = len(workers) == 0

	var known sync.Map // Hundreds of hosts may advise the same playbook.
	scope.Settings = func(playbook string) advice.Settings {
		find, _ := known.LoadOrStore(playbook, sync.OnceValue(func() advice.Settings { return j.settingsFor(playbook, in) }))
		return find.(func() advice.Settings)()
	}
	return scope
}

// advisedRunDir returns the value of --run-dir by which commands find the runs of a directory, "" if they need none.
func advisedRunDir(dir string) string {
	if dir == DefaultRunDir() {
		return ""
	}
	return dir
}

// settingsFor returns the overlays and variables with which a shipped playbook is advised. The job's own playbook
// keeps all of them. So does a rotation, whose stages may be days apart: it gets those of its last run.
func (j *Job) settingsFor(playbook string, in *engine.Invocation) advice.Settings {
	if playbook == in.Playbook {
		return settingsOf(in)
	}
	if playbook == advice.RotateCA || playbook == advice.RotateSAKey {
		if last := j.lastRunOf(playbook); last != nil {
			return settingsOf(last)
		}
	}
	shared := sharedSettings(playbook, settingsOf(in))
	if all := settingsOf(in); playbook == advice.Recover && len(all.Overlays) > len(shared.Overlays) {
		all.Set = withPlaces(shared, all).Set
		if j.fits(playbook, all) { // Most steps of a renewal are also in a recovery.
			return all
		}
	}
	wider := withPlaces(shared, settingsOf(in))
	keepsMore := len(wider.Overlays) > len(shared.Overlays)
	if keepsMore && j.fits(playbook, wider) {
		return wider
	}
	return shared
}

// withPlaces widens the shared settings by the overlays that have only variables and steps at places, and by
// the variables that these overlays use.
func withPlaces(shared, all advice.Settings) advice.Settings {
	wider := advice.Settings{Vars: all.Vars, Exchange: all.Exchange}
	var kept []*schema.Overlay
	for _, file := range all.Overlays {
		overlay, err := ReadOverlay(file)
		if err != nil {
			continue
		}
		part := overlay.ForPlaces(kept)
		if len(part.Insert)+len(part.Steps) == len(overlay.Insert)+len(overlay.Steps)+len(overlay.Plays) {
			kept = append(kept, overlay)
			wider.Overlays = append(wider.Overlays, file)
		}
	}
	set, _ := schema.ParseSet(all.Set) // The job was loaded with these values.
	used := usedBy(textsAtPlaces(kept), set)
	for _, assignment := range all.Set {
		name, _, _ := strings.Cut(assignment, "=")
		if used[name].Node != nil || slices.Contains(shared.Set, assignment) {
			wider.Set = append(wider.Set, assignment)
		}
	}
	return wider
}

// fits reports whether a shipped playbook compiles with some settings. A step at a place may read a step or
// a variable that only another playbook has.
func (j *Job) fits(playbook string, settings advice.Settings) bool {
	if !slices.Contains(playbooks.Names(), playbook) {
		return false
	}
	o := j.cluster.opt
	o.Overlays, o.Vars, o.Set = settings.Overlays, settings.Vars, settings.Set
	o.Limit = ""
	o.Notices = io.Discard
	docs, err := j.cluster.with(o).load(context.Background(), playbook) // The inventory has been read, so nothing waits.
	if err != nil {
		return false
	}
	_, err = docs.compile(actions.Context{}, "", true)
	return err == nil
}

// settingsOf returns the settings of an invocation, without the default of --exchange.
func settingsOf(in *engine.Invocation) advice.Settings {
	settings := advice.Settings{Overlays: in.Overlays, Vars: in.Vars, Set: in.Set, Exchange: in.Exchange}
	if filepath.Base(in.Exchange) == DefaultExchange {
		settings.Exchange = ""
	}
	return settings
}

// lastRunOf returns how the last run of a playbook on this cluster was started, or nil. A run that has failed
// without a change does not count, since its variables may have been the reason.
func (j *Job) lastRunOf(playbook string) *engine.Invocation {
	runs, _ := j.cluster.runs().Runs() // 'certbook status' names logs that cannot be read
	for _, run := range slices.Backward(runs) {
		in := run.Origin.Invocation
		if j.isOfCluster(in) && in.Playbook == playbook && run.Outcome != engine.OutcomeUnchanged {
			return in
		}
	}
	return nil
}

// isOfCluster reports whether another run was for the hosts of this job. in may be nil.
func (j *Job) isOfCluster(in *engine.Invocation) bool {
	own := j.origin.Invocation
	return in != nil && slices.Equal(status.ScopeOf(in).Hosts, status.ScopeOf(own).Hosts)
}

// sharedSettings returns those settings of another playbook that a shipped one can use. An overlay that changes
// steps is left out; withPlaces adds those that only have steps at places.
func sharedSettings(playbook string, other advice.Settings) advice.Settings {
	if !slices.Contains(playbooks.Names(), playbook) {
		return advice.Settings{}
	}
	book, err := ReadPlaybook(playbook)
	if err != nil {
		return advice.Settings{}
	}
	shared := advice.Settings{Exchange: other.Exchange}
	for _, file := range other.Overlays {
		if overlay, err := ReadOverlay(file); err == nil && setsOnlyShippedVariables(overlay) {
			shared.Overlays = append(shared.Overlays, file)
		}
	}
	for _, file := range other.Vars {
		if overlay, err := readVars(file); err == nil && setsOnlyShippedVariables(overlay) {
			shared.Vars = append(shared.Vars, file)
		}
	}
	for _, assignment := range other.Set {
		name, _, _ := strings.Cut(assignment, "=")
		if _, declared := book.Vars[name]; declared {
			shared.Set = append(shared.Set, assignment)
		}
	}
	return shared
}

// setsOnlyShippedVariables reports whether an overlay fits every shipped playbook.
func setsOnlyShippedVariables(overlay *schema.Overlay) bool {
	changesSteps := len(overlay.Plays)+len(overlay.Steps)+len(overlay.Insert) > 0
	isForeign := func(name string) bool { return !playbooks.Declares(name) }
	return !changesSteps && !slices.ContainsFunc(slices.Collect(maps.Keys(overlay.Vars)), isForeign)
}
