package documents

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/foreign"
)

// ClusterName returns the name of the cluster, or "". given is the value of --cluster.
//
// An inventory from standard input has no path that would tell it from others. Without a name it gets one from its
// masters and where they are. So does a part of an inventory, or several together.
func (s InventorySource) ClusterName(given string, inv *schema.Inventory) (string, error) {
	if given != "" {
		var errs schema.Diagnostics
		schema.CheckName(&errs, "cluster", given, schema.Pos{Source: &schema.Source{Name: "--cluster", Flag: true}})
		return given, errs.Err()
	}
	name := inv.Name.Value
	switch {
	case s.Masters != "":
		name = cmp.Or(name, strings.NewReplacer(",", "+", "!", "not-", " ", "").Replace(s.Masters))
	case len(s.Names()) > 1:
		name = "inventories"
	case name == "" && s.Inventory == foreign.Stdin:
		name = "stdin"
	default:
		return name, nil
	}
	return name + "-" + hashOfMasters(inv), nil
}

// hashOfMasters returns a short hash of the masters and their addresses. The status of a cluster is stored under a name
// that contains it, so it must never change.
func hashOfMasters(inv *schema.Inventory) string {
	masters, _ := inv.Members("masters")
	if len(masters) == 0 {
		masters, _ = inv.Members("all")
	}
	sum := sha256.New()
	for _, name := range slices.Sorted(slices.Values(masters)) {
		h, via := inv.Hosts[name], inv.SSHOf(name)
		var jumpHosts []string
		for _, jump := range via.Jump {
			jumpHosts = append(jumpHosts, jump.Value)
		}
		fmt.Fprintln(sum, name, h.Address.Value, h.Root, via.Port, jumpHosts)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:4])
}
