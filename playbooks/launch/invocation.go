package launch

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/display"
	"certbook/schema/foreign"
)

// invocation returns the flags of a run as its log records them. Paths are absolute, so that
// the run can be resumed from any directory.
func (o *Options) invocation(playbook string) (*engine.Invocation, error) {
	in := &engine.Invocation{HostChoice: o.HostChoice, Playbook: playbook, Set: o.Set, Limit: o.Limit, Fleet: o.Fleet, Rollout: o.Rollout}
	if o.Root != "/" {
		in.Root = o.Root
	}
	var errs []error
	absolute := func(name string) string {
		if name == "" {
			return ""
		}
		full, err := filepath.Abs(name)
		errs = append(errs, err)
		return full
	}
	if strings.ContainsAny(playbook, "/.") {
		in.Playbook = absolute(playbook)
	}
	if in.Inventory, in.Root = o.Inventory, absolute(in.Root); foreign.IsFile(o.Inventory) {
		in.Inventory = absolute(o.Inventory)
	}
	in.MoreInventories = nil
	for _, name := range o.MoreInventories {
		if foreign.IsFile(name) {
			name = absolute(name)
		}
		in.MoreInventories = append(in.MoreInventories, name)
	}
	if o.AnsibleConfig != "none" {
		in.AnsibleConfig = absolute(o.AnsibleConfig)
	}
	for _, name := range o.Vars {
		in.Vars = append(in.Vars, absolute(name))
	}
	for _, name := range o.Overlays {
		in.Overlays = append(in.Overlays, absolute(name))
	}
	for _, name := range o.SiteOverlays {
		in.SiteOverlays = append(in.SiteOverlays, absolute(name))
	}
	in.Exchange = absolute(cmp.Or(o.Exchange, DefaultExchange))
	return in, errors.Join(errs...)
}

// useHostsOf sets the flags that select hosts to those of an earlier run, except where they
// were given now.
func (o *Options) useHostsOf(run *history.Run) error {
	in := run.Origin.Invocation
	given := o.Inventory != ""
	if !given {
		o.Inventory, o.MoreInventories = in.Inventory, in.MoreInventories
	}
	o.Masters, o.Workers, o.Etcd, o.AnsibleConfig = in.Masters, in.Workers, in.Etcd, cmp.Or(o.AnsibleConfig, in.AnsibleConfig)
	o.Root, o.Name, o.SiteOverlays = cmp.Or(in.Root, "/"), cmp.Or(in.Cluster, o.Name), in.SiteOverlays
	if slices.Contains(o.Inventories(), foreign.Stdin) && !given {
		return display.Errorf("run %s read its inventory from standard input; pipe it in again, with -i -", run.ID)
	}
	for _, name := range o.Inventories() {
		if _, err := os.Stat(name); err != nil && foreign.IsFile(name) {
			return display.Errorf("inventory of run %s: %w; if it was moved, give its path with -i", run.ID, err)
		}
	}
	return nil
}

// Repeat sets the documents to those of an earlier run or plan, except the inventory and Exchange
// if they were given now.
func (o *Options) Repeat(run *history.Run) error {
	in := run.Origin.Invocation
	o.Overlays, o.Vars, o.Set, o.Limit = in.Overlays, in.Vars, in.Set, in.Limit
	o.Exchange = cmp.Or(o.Exchange, in.Exchange)
	return o.useHostsOf(run)
}
