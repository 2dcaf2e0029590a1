// Package unprefixed remembers the variables of an Ansible inventory that lack the prefix certbook_, and so have no
// effect. Most are meant for Ansible. Only the playbook shows which are worth a warning, and it is read later.
package unprefixed

import "maps"

// Variables is embedded in an inventory. It has no exported field or method, so it is not part of that type's API.
type Variables struct {
	places map[string]string // by the name of a variable: one FILE:LINE:COLUMN that sets it
}

func (v *Variables) variables() *Variables { return v }

// Inventory is a type that embeds [Variables].
type Inventory interface{ variables() *Variables }

// Add notes some variables, with the place of each by its name.
func Add(to Inventory, places map[string]string) {
	v := to.variables()
	if v.places == nil {
		v.places = map[string]string{}
	}
	maps.Copy(v.places, places)
}

// Of returns all that [Add] has noted.
func Of(inventory Inventory) map[string]string { return inventory.variables().places }
