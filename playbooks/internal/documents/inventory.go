package documents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/foreign"
)

// InventorySource says where the hosts of a cluster are listed.
type InventorySource struct {
	engine.HostChoice

	Inventory string    // a file, a list of hosts, or "-" for Stdin; "" is this machine
	Stdin     io.Reader // may be nil
	Root      string    // the root directory of this machine; only without an inventory
}

// Names returns the names of all inventories; none for this machine.
func (s InventorySource) Names() []string {
	var list []string
	for _, name := range append([]string{s.Inventory}, s.MoreInventories...) {
		if name != "" && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// Read reads the inventories as one, without their secrets.
func (s InventorySource) Read() (*schema.Inventory, error) {
	parts, err := s.readParts()
	if err != nil {
		return nil, err
	}
	return s.join(parts)
}

// Open is like Read, with the secrets. The error is [context.Canceled] if the user breaks off at a question.
func (s InventorySource) Open(ctx context.Context, keys Keys) (*schema.Inventory, error) {
	parts, err := s.readParts()
	if err != nil {
		return nil, err
	}
	for i := range parts {
		if parts[i], err = keys.withSecrets(ctx, parts[i]); err != nil {
			return nil, err
		}
	}
	return s.join(parts)
}

// readParts reads each inventory.
func (s InventorySource) readParts() ([]*schema.Inventory, error) {
	names := s.Names()
	hasRoot := s.Root != "/" && s.Root != ""
	switch {
	case hasRoot && len(names) > 0:
		return nil, errors.New("--root cannot be used with an inventory; set root for the host there")
	case hasRoot && !isDirectory(s.Root):
		return nil, fmt.Errorf("--root %s: not a directory", s.Root)
	case len(names) == 0:
		return []*schema.Inventory{schema.LocalInventory(s.Root)}, nil
	}
	if s.Stdin == nil {
		s.Stdin = strings.NewReader("")
	}
	var parts []*schema.Inventory
	for _, name := range names {
		inv, err := foreign.Options{Stdin: s.Stdin, AnsibleConfig: s.AnsibleConfig}.Read(name)
		if err != nil {
			return nil, err
		}
		parts = append(parts, inv)
	}
	return parts, nil
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// join makes one inventory of the parts, with the groups that were chosen.
func (s InventorySource) join(parts []*schema.Inventory) (*schema.Inventory, error) {
	inv, err := schema.MergeInventories(parts...)
	if err == nil && s.Masters == "" && len(parts) > 1 {
		err = checkCounted(inv, parts)
	}
	for _, role := range []struct{ name, members string }{{"masters", s.Masters}, {"workers", s.Workers}, {"etcd", s.Etcd}} {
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

// AboutRoles says which hosts were taken for those of masters, workers and etcd that are among the names.
func AboutRoles(inv *schema.Inventory, names schema.Hosts) (lines []string) {
	for _, name := range names {
		lines = append(lines, inv.AboutRole(name.Value)...)
	}
	return lines
}
