package launch

import (
	"context"
	"maps"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// Rollback prepares a run that undoes an operation, given any of its attempts.
// Overlays and variables of the options are for
// the playbook rollback.
func (c *Cluster) Rollback(ctx context.Context, name string) (*Job, error) {
	if err := c.notKubeconfig(name); err != nil {
		return nil, err
	}
	past, err := c.runs().Rollback(name)
	if err != nil {
		return nil, err
	}
	o := c.opt
	if rotates(past) {
		return c.backOut(ctx, past)
	}
	if err := o.useHostsOf(past.Run); err != nil {
		return nil, err
	}
	c = c.with(o)
	if o.Limit, err = c.limitTo(ctx, past.Hosts); err != nil {
		return nil, err
	}
	j, err := c.with(o).Load(ctx, "rollback")
	if err != nil {
		return nil, err
	}
	then, now := past.Run.Origin.Invocation, j.origin.Invocation
	now.Inventory, now.MoreInventories = then.Inventory, then.MoreInventories // the status knows the cluster by these, wherever they are now
	j.docs.inherit("renew_before", then)
	maps.Copy(j.docs.set, past.Variables())
	j.ownsLock, j.origin.Undoes = past.Owns, past.Run.ID
	j.docs.set["other_hosts"] = schema.Literal(otherHosts(past, j.docs.inventory), "the log of run "+past.Run.ID)
	j.docs.set["etcd_hosts"] = schema.Literal(etcdHosts(past), "the log of run "+past.Run.ID)
	j.dropUnfitPlaces()
	j.continues, j.undo = &past.Operation, c.undo(ctx, past)
	return j, nil
}

// inherit gives a variable the value that it had in an earlier run, unless it is set now. An overlay
// of that run which can no longer be read is ignored.
func (l *loaded) inherit(name string, run *engine.Invocation) {
	var before []*schema.Overlay
	for _, file := range run.Overlays {
		if overlay, err := ReadOverlay(file); err == nil && overlay.Vars[name].Node != nil {
			overlay.Vars = map[string]schema.Value{name: overlay.Vars[name]}
			overlay.Plays, overlay.Steps, overlay.Insert = nil, nil, nil
			before = append(before, overlay)
		}
	}
	l.overlays = append(before, l.overlays...)
	if set, err := schema.ParseSet(run.Set); err == nil {
		for _, file := range slices.Backward(run.Vars) {
			if read, err := readVars(file); err == nil && set[name].Node == nil && read.Vars[name].Node != nil {
				set[name] = read.Vars[name]
			}
		}
		maps.Copy(set, l.set)
		if value, ok := set[name]; ok {
			l.set[name] = value
		}
	}
}

// limitTo returns Limit, narrowed to the hosts that the run changed.
func (c *Cluster) limitTo(ctx context.Context, changed []string) (string, error) {
	if c.opt.Limit == "" {
		return strings.Join(changed, ","), nil
	}
	chosen, err := c.Hosts(ctx)
	if err != nil {
		return "", err
	}
	both := slices.DeleteFunc(chosen, func(h string) bool { return !slices.Contains(changed, h) })
	if len(both) == 0 {
		return "", usageError{display.Errorf("--limit %s: the run changed nothing there, only on %s", c.opt.Limit, strings.Join(changed, ", "))}
	}
	return strings.Join(both, ","), nil
}
