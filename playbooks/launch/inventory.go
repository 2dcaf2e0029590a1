package launch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/foreign"
)

// Inventories returns the names of all inventories; none for this machine.
func (o Documents) Inventories() []string {
	var list []string
	for _, name := range append([]string{o.Inventory}, o.MoreInventories...) {
		if name != "" && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// ReadInventory reads the inventories as one, without their secrets.
func (o Documents) ReadInventory() (*schema.Inventory, error) {
	parts, err := o.readParts()
	if err != nil {
		return nil, err
	}
	return o.join(parts)
}

// openInventory is like ReadInventory, with the secrets. It prints the notes.
func (c *Cluster) openInventory(ctx context.Context) (*schema.Inventory, error) {
	parts, err := c.opt.readParts()
	for i := 0; i < len(parts) && err == nil; i++ {
		parts[i], err = c.withSecrets(ctx, parts[i])
	}
	if err != nil {
		return nil, err
	}
	inv, err := c.opt.join(parts)
	if err == nil && !c.opt.Terse {
		c.noticeOnce(inv.Notes.Lines()...)
	}
	return inv, err
}

// readParts reads each inventory.
func (o Documents) readParts() ([]*schema.Inventory, error) {
	names, rooted := o.Inventories(), o.Root != "/" && o.Root != ""
	if len(names) == 0 {
		if info, err := os.Stat(o.Root); rooted && (err != nil || !info.IsDir()) {
			return nil, fmt.Errorf("--root %s: not a directory", o.Root)
		}
		return []*schema.Inventory{schema.LocalInventory(o.Root)}, nil
	}
	if rooted {
		return nil, errors.New("--root cannot be used with an inventory; set root for the host there")
	}
	if o.Stdin == nil {
		o.Stdin = strings.NewReader("")
	}
	var parts []*schema.Inventory
	for _, name := range names {
		inv, err := foreign.Options{Stdin: o.Stdin, AnsibleConfig: o.AnsibleConfig}.Read(name)
		if err != nil {
			return nil, err
		}
		parts = append(parts, inv)
	}
	return parts, nil
}

// join makes one inventory of the parts, with the groups that were chosen.
func (o Documents) join(parts []*schema.Inventory) (*schema.Inventory, error) {
	inv, err := schema.MergeInventories(parts...)
	if err == nil && o.Masters == "" && len(parts) > 1 {
		err = checkCounted(inv, parts)
	}
	for _, role := range []struct{ name, members string }{{"masters", o.Masters}, {"workers", o.Workers}, {"etcd", o.Etcd}} {
		if err == nil && role.members != "" {
			inv, err = inv.WithRole(role.name, hostsOf("--"+role.name, role.members))
		}
	}
	return inv, err
}

// checkCounted returns an error if one inventory has masters, and another has hosts that may be
// masters under some other name. A check would pass without having looked at them.
func checkCounted(merged *schema.Inventory, parts []*schema.Inventory) error {
	if _, ok := merged.Members("masters"); !ok {
		return nil
	}
	for _, part := range parts {
		others := part.Select(schema.Hosts{{Value: "!workers"}, {Value: "!etcd"}}, new(schema.Diagnostics)) // which need not exist
		if _, ok := part.Members("masters"); !ok && len(others) > 0 {
			return display.Errorf("%s has no group of masters, unlike another inventory; name it with --masters masters,GROUP, or if it has no masters, add --masters masters", part.Source.Name)
		}
	}
	return nil
}

// explain says what was taken for those of masters, workers and etcd that are among the names.
func (c *Cluster) explain(inv *schema.Inventory, names schema.Hosts) {
	for _, name := range names {
		if !c.opt.Terse {
			c.noticeOnce(inv.AboutRole(name.Value)...)
		}
	}
}

func (c *Cluster) noticeOnce(lines ...string) {
	for _, line := range lines {
		if _, again := c.noticed.LoadOrStore(line, true); !again {
			fmt.Fprintln(c.opt.Notices, display.Text(line))
		}
	}
}
