package launch

import (
	"cmp"
	"context"
	"io"
	"slices"
	"sync"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/engine/release"
	"certbook/schema"
)

// Cluster is the hosts of one inventory.
type Cluster struct {
	opt Options
	*known
}

// known is what all jobs on the same hosts share.
type known struct {
	read         sync.Once
	inventory    *schema.Inventory
	inventoryErr error

	trials   passwordTrials
	newHosts sync.Map // names of the hosts whose keys were recorded
	noticed  sync.Map // notices about connections that were written
}

// New returns the cluster that the options describe. It reads nothing yet.
func New(o Options) *Cluster {
	o.Root, o.RunDir, o.Version = cmp.Or(o.Root, "/"), cmp.Or(o.RunDir, DefaultRunDir()), cmp.Or(o.Version, release.ID())
	if o.Forks < 1 {
		o.Forks = 10
	}
	if o.Prompter == nil {
		o.Prompter = absent{}
	}
	if o.Notices == nil {
		o.Notices = io.Discard
	}
	return &Cluster{o, &known{}}
}

// with returns the cluster with other options.
func (c *Cluster) with(o Options) *Cluster {
	if !slices.Equal(o.Flags(o.Inventory), c.opt.Flags(c.opt.Inventory)) || o.Root != c.opt.Root {
		return New(o)
	}
	return &Cluster{o, c.known}
}

func (c *Cluster) runs() history.Dir { return history.Dir(c.opt.RunDir) }

// Inventory returns the inventory with its secrets. It is read only once, as a pipe cannot be read
// again.
func (c *Cluster) Inventory(ctx context.Context) (*schema.Inventory, error) {
	c.read.Do(func() { c.inventory, c.inventoryErr = c.openInventory(ctx) })
	return c.inventory, c.inventoryErr
}

// Hosts returns the names of the hosts that Limit selects, sorted.
func (c *Cluster) Hosts(ctx context.Context) ([]string, error) {
	inv, err := c.Inventory(ctx)
	if err != nil {
		return nil, usageError{err}
	}
	var errs schema.Diagnostics
	c.explain(inv, c.opt.Selection())
	names := inv.Select(c.opt.Selection(), &errs)
	if err := errs.Err(); err != nil {
		return nil, usageError{err}
	}
	slices.Sort(names)
	return names, nil
}

// Each connects to the hosts in parallel and calls work for each. The errors are in the
// order of names. It neither locks nor logs.
func (c *Cluster) Each(ctx context.Context, names []string, work func(i int, h engine.Machine) error) []error {
	inv, err := c.Inventory(ctx)
	if err != nil {
		return slices.Repeat([]error{err}, len(names))
	}
	d := c.dialer(inv)
	errs := make([]error, len(names))
	slots := make(chan struct{}, d.Forks)
	var wg sync.WaitGroup
	for i, name := range names {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			h, err := d.dial(ctx, name)
			if err != nil {
				errs[i] = err
				return
			}
			defer h.Close()
			errs[i] = work(i, h)
		})
	}
	wg.Wait()
	return errs
}
