package documents

import (
	"slices"
	"strings"

	"certbook/schema"
)

// Selection returns the value of --limit in the form that [schema.Inventory.Select] takes.
func Selection(limit string) schema.Hosts { return hostsOf("--limit", limit) }

// hostsOf returns the names in the value of a flag.
func hostsOf(flag, s string) schema.Hosts {
	if s == "" {
		return nil
	}
	var hosts schema.Hosts
	src := &schema.Source{Name: flag, Data: []byte(s), Flag: true}
	at := 1
	for name := range strings.SplitSeq(s, ",") {
		hosts = append(hosts, schema.Text{Value: strings.TrimSpace(name), Pos: schema.Pos{Source: src, Line: 1, Column: at}})
		at += len(name) + 1
	}
	return hosts
}

// LimitedTo returns the documents with another value of --limit.
func (l *Loaded) LimitedTo(limit string) *Loaded {
	limited := *l
	limited.limit = Selection(limit)
	return &limited
}

// selected returns the hosts that --limit selects, sorted. Compiling reports a mistake in it.
func (l *Loaded) selected() []string { return l.Inventory.Select(l.limit, &schema.Diagnostics{}) }

// ExcludedMasters returns the masters of the inventory that --limit leaves out.
func (l *Loaded) ExcludedMasters() (names []string) {
	if len(l.limit) == 0 {
		return nil
	}
	selected := l.selected()
	masters, _ := l.Inventory.Members("masters")
	return slices.DeleteFunc(slices.Clone(masters), func(name string) bool { return slices.Contains(selected, name) })
}

// ExcludedByName returns the hosts that --limit names with "!". People leave out a host in this way if it is switched off.
func (l *Loaded) ExcludedByName() (names []string) {
	for _, pattern := range l.limit {
		if name, isExcluded := strings.CutPrefix(pattern.Value, "!"); isExcluded {
			names = append(names, name)
		}
	}
	return names
}
