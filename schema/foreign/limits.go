package foreign

import (
	"path/filepath"

	"certbook/schema"

	"gopkg.in/yaml.v3"
)

// maxCost limits the size of an inventory in hosts, members, variables and files. A
// single line can add thousands of hosts to a group, a pattern in a hundred groups can
// create a million members, and links between directories can be endless.
const maxCost = 2_000_000

const (
	maxErrors     = 1000      // after which nothing more is read
	maxList       = 512 << 20 // bytes in the output of ansible-inventory --list
	maxRemembered = 100_000   // variables in the inheritances that are kept for other hosts
)

// fileCost is the cost of a file or directory, which takes longer to read than a line.
const fileCost = 200

// spend adds n to the cost of the inventory. It returns false, and nothing more is
// read, if that exceeds the limit.
func (r *reader) spend(n int) bool {
	if r.spent > maxCost || r.Len() > maxErrors {
		return false
	}
	if r.spent += n; r.spent > maxCost {
		r.Add(schema.Pos{}, "%s is too large: the limit for hosts, their groups and their variables together is %d; split it, or list only the hosts that you need", r.name, maxCost)
		return false
	}
	return true
}

// alreadySeen reports whether a directory was already read, possibly through a link.
func alreadySeen(dir string, seen map[string]bool) bool {
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	before := seen[dir]
	seen[dir] = true
	return before
}

// documents parses YAML documents. It limits the number of values after expanding
// aliases, because twenty lines can expand to a billion.
func documents(src *schema.Source, limit int, d *schema.Diagnostics) ([]schema.Value, bool) {
	docs, ok := schema.Documents(src, limit, d)
	for _, doc := range docs {
		if countValues(doc.Node, map[*yaml.Node]int{}) > schema.MaxValues {
			d.Add(doc.Pos(), "the aliases in this document expand to more than %d values", schema.MaxValues)
			return nil, false
		}
	}
	return docs, ok
}

// countValues returns the number of values in a tree after expanding aliases, up to
// slightly more than the limit for documents.
func countValues(n *yaml.Node, known map[*yaml.Node]int) int {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if size, ok := known[n]; ok {
		return size
	}
	known[n] = schema.MaxValues + 1 // until it is known: a cycle is endless
	size := 1
	for _, c := range n.Content {
		size = min(size+countValues(c, known), schema.MaxValues+1)
	}
	known[n] = size
	return size
}
