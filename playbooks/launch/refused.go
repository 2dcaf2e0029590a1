package launch

import (
	"context"
	"io"
	"maps"
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/status"
	"certbook/engine/history"
	"certbook/internal/procedure"
	"certbook/playbooks/internal/documents"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A timer whose documents are refused renews nothing, and may stay like that for months. So it still reports the
// dates of the certificates, and still recovers a cluster that has expired. Both use as much of the documents as works.

// AfterRefusal does what a timer still owes if loading or running its playbook has failed with [ErrInvalid]. It
// publishes that reason as a failure. The job and the result are those of the recovery, or nil if none was started.
func (c *Cluster) AfterRefusal(ctx context.Context, playbook string, reason error, wait time.Duration, ctl Control) (*Job, *Result, error) {
	defer c.publishRefusal(ctx, reason, ctl.Stop)
	recovery := c.RecoveryDespiteRefusal(ctx, playbook, ctl.Stop)
	if recovery == nil {
		return nil, nil, nil
	}
	r, err := recovery.Unattended(ctx, wait, ctl)
	return recovery, r, err
}

// RecoveryDespiteRefusal returns the job that a refused timer of a playbook has to run now, or nil. It looks at the hosts
// only if auto_recover is set.
func (c *Cluster) RecoveryDespiteRefusal(ctx context.Context, playbook string, stop <-chan struct{}) *Job {
	if basedOn := documents.OriginalOf(playbook); basedOn != advice.Renew && basedOn != advice.Recover {
		return nil
	}
	recovery, leftOut := c.loadWhatWorks(ctx, advice.Recover)
	if recovery == nil {
		return nil
	}
	m := mode{dryRun: true, unattended: true}
	plan, err := recovery.compile("", m)
	if err != nil || documents.MastersToRecover(plan) == nil {
		return nil
	}
	look := recovery.dryRunDespiteReset(ctx, plan, m, Control{Stop: stop, Undiagnosed: true})
	if look.Outcome == Interrupted || !recovery.mayRecover(plan, look.Report) {
		return nil
	}
	recovery.cluster.opt.Notices = c.opt.Notices
	if len(leftOut) > 0 {
		recovery.warn(display.Message("the recovery runs without these settings, which it cannot use: %s", display.Names(leftOut, 0)))
	}
	return recovery
}

// publishRefusal is [Cluster.NotStarted] with the dates of the certificates. Those that cannot be read now are the last
// known ones.
func (c *Cluster) publishRefusal(ctx context.Context, reason error, stop <-chan struct{}) {
	found, hasRead := c.readCertificates(ctx, stop)
	if !hasRead {
		found = status.Failed(c.identity(ctx), "", time.Now())
	}
	found.Refuse(publicText(reason))
	c.publish(ctx, &found, history.NewID(found.Checked))
}

// readCertificates returns what a check finds, and whether it has read any certificates.
func (c *Cluster) readCertificates(ctx context.Context, stop <-chan struct{}) (found status.Cluster, hasRead bool) {
	check, _ := c.loadWhatWorks(ctx, checkPlaybook)
	if check == nil {
		return found, false
	}
	r, err := check.check(ctx, mode{dryRun: true, unattended: true}, Control{Stop: stop, Workers: true})
	if err != nil || r.Outcome == Interrupted {
		return found, false
	}
	// The check may lack some settings. So it must neither change when the status counts a certificate as due, nor
	// make it forget a host.
	end := check.ending(r)
	end.Check = r.Report
	adviser := check.adviser()
	adviser.Members = slices.Collect(maps.Keys(check.docs.Inventory.Hosts))
	found = adviser.Status(end)
	found.LastDays = r.LastDays
	return found, slices.ContainsFunc(found.Hosts, hasDates)
}

func hasDates(h overview.HostCheck) bool {
	return h.Expiry != nil && slices.ContainsFunc(h.Expiry.Certificates, func(c certs.Certificate) bool { return c.NotAfter != "" })
}

// setting is a file or a variable that the options or the inventory give a run.
type setting struct {
	name string
	ways []func(*Options) // Each of these adds it to some options. The first is the most complete.
}

// loadWhatWorks loads a built-in playbook as a repair does, without those settings with which it would be refused.
// It also returns their names. The job prints nothing, and is nil if not even the inventory alone is accepted.
func (c *Cluster) loadWhatWorks(ctx context.Context, playbook string) (job *Job, leftOut []string) {
	inventory, err := c.Inventory(ctx)
	if err != nil {
		return nil, nil
	}
	load := func(o Options) *Job {
		loaded, err := c.with(o).Load(ctx, playbook)
		if err != nil {
			return nil
		}
		if _, err := loaded.Compile(); err != nil {
			return nil
		}
		return loaded
	}
	o := c.opt
	o.isRepair, o.Notices = true, io.Discard
	if playbook == checkPlaybook {
		o.SignKey = "" // A check writes no log.
	}
	if job = load(o); job != nil {
		return job, nil
	}

	settings := settingsOf(o, inventory)
	o.SiteOverlays, o.Overlays, o.Vars, o.Set = nil, nil, nil, nil
	o.leftOutOverlays = pathsOf(inventory.Overlays)
	job = load(o)
	for _, s := range settings {
		leftOut = append(leftOut, s.name)
		for _, add := range s.ways {
			more := o
			add(&more)
			if larger := load(more); larger != nil {
				o, job, leftOut = more, larger, leftOut[:len(leftOut)-1]
				break
			}
		}
	}
	return job, leftOut
}

// settingsOf returns the settings of a run, in the order of their precedence.
func settingsOf(o Options, inventory *schema.Inventory) (settings []setting) {
	add := func(name string, ways ...func(*Options)) { settings = append(settings, setting{name, ways}) }
	for _, file := range pathsOf(inventory.Overlays) {
		add(file, func(o *Options) {
			o.leftOutOverlays = slices.DeleteFunc(slices.Clone(o.leftOutOverlays), func(other string) bool { return other == file })
		})
	}
	asIfOfInventory := func(file string) func(*Options) { // The playbook then takes only its variables and hooks.
		return func(o *Options) { o.SiteOverlays = append(slices.Clip(o.SiteOverlays), file) }
	}
	for _, file := range o.SiteOverlays {
		add(file, asIfOfInventory(file))
	}
	for _, file := range o.Overlays {
		add(file, func(o *Options) { o.Overlays = append(slices.Clip(o.Overlays), file) }, asIfOfInventory(file))
	}
	for _, file := range o.Vars {
		add(file, func(o *Options) { o.Vars = append(slices.Clip(o.Vars), file) })
	}
	for _, assignment := range o.Set {
		add("--set "+procedure.NameIn(assignment), func(o *Options) { o.Set = append(slices.Clip(o.Set), assignment) })
	}
	return settings
}
