package launch

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/foreign"
)

// name returns the name of the cluster, or "". An inventory from standard input has no path that
// would tell it from others. Without a name it gets one from its masters and where they are. So does a
// part of an inventory, or several together.
func (o *Options) name(inv *schema.Inventory) (string, error) {
	if o.Name != "" {
		var errs schema.Diagnostics
		schema.CheckName(&errs, "cluster", o.Name, schema.Pos{Source: &schema.Source{Name: "--cluster", Flag: true}})
		if err := errs.Err(); err != nil {
			return "", usageError{err}
		}
	}
	name := cmp.Or(o.Name, inv.Name.Value)
	switch {
	case o.Name != "":
		return name, nil
	case o.Masters != "":
		name = cmp.Or(name, strings.NewReplacer(",", "+", "!", "not-", " ", "").Replace(o.Masters))
	case len(o.Inventories()) > 1:
		name = "inventories"
	case name == "" && o.Inventory == foreign.Stdin:
		name = "stdin"
	default:
		return name, nil
	}
	masters, _ := inv.Members("masters")
	if len(masters) == 0 {
		masters, _ = inv.Members("all")
	}
	sum := sha256.New()
	for _, name := range slices.Sorted(slices.Values(masters)) {
		h, via := inv.Hosts[name], inv.SSHOf(name)
		fmt.Fprintln(sum, name, h.Address.Value, h.Root, via.Port, values(via.Jump))
	}
	return fmt.Sprintf("%s-%x", name, sum.Sum(nil)[:4]), nil
}
