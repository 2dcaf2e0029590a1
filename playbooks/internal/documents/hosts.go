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

// ExcludedMasters returns how many masters of the inventory --limit leaves out.
func (l *Loaded) ExcludedMasters() (n int) {
	if len(l.limit) == 0 {
		return 0
	}
	selected := l.selected()
	masters, _ := l.Inventory.Members("masters")
	for _, name := range masters {
		if !slices.Contains(selected, name) {
			n++
		}
	}
	return n
}
