package launch

import (
	"maps"
	"reflect"
	"slices"

	"certbook/actions"
	"certbook/schema"

	"gopkg.in/yaml.v3"
)

// Like every variable, other_certificates has one value on a host. A second list would hide the certificates of
// the first one from all checks, so that is an error.

// listsOf returns all values that the documents give other_certificates on a host. The last one wins.
func (l *loaded) listsOf(host string) []schema.Value {
	var sources []map[string]schema.Value
	for _, overlay := range slices.Concat(l.site, l.overlays) {
		sources = append(sources, overlay.Vars)
	}
	sources = append(sources, l.inventory.Vars)
	for _, group := range l.inventory.GroupsOf(host) {
		sources = append(sources, l.inventory.Groups[group].Vars)
	}
	sources = append(sources, l.inventory.Hosts[host].Vars)
	sources = append(sources, l.varsFiles...)
	sources = append(sources, l.set)
	var lists []schema.Value
	for _, vars := range sources {
		if list := vars[otherCertificates]; list.Node != nil {
			lists = append(lists, list)
		}
	}
	return lists
}

// checkReplacedLists reports each list that has an entry for a host on which another list replaces it.
// A value from --set may replace any list, because the user asks for that in this one command.
func (l *loaded) checkReplacedLists() error {
	type replacement struct{ loser, winner schema.Value }
	var replacements []replacement
	hosts := map[replacement][]string{}
	for _, host := range slices.Sorted(maps.Keys(l.inventory.Hosts)) {
		lists := l.listsOf(host)
		if len(lists) < 2 {
			continue
		}
		winner := lists[len(lists)-1]
		if winner.Source != nil && winner.Source.Flag {
			continue
		}
		for _, loser := range lists[:len(lists)-1] {
			r := replacement{loser, winner}
			if hosts[r] == nil {
				replacements = append(replacements, r)
			}
			hosts[r] = append(hosts[r], host)
		}
	}
	var problems schema.Diagnostics
	for _, r := range replacements {
		lost := entriesNotIn(r.loser, r.winner)
		values := map[string]schema.Value{}
		for _, host := range hosts[r] {
			values[host] = lost
		}
		affected, mistake := actions.OtherCertificateHosts(l.inventory, values)
		if len(affected) > 0 || mistake != nil {
			problems.Add(r.winner.Pos(), "other_certificates: this list replaces the one at %s, whose certificates would be "+
				"neither checked nor renewed; put all entries into one list, and say with hosts where each belongs", r.loser.Pos())
		}
	}
	return problems.Err()
}

// entriesNotIn returns the entries of a list that another one does not have.
func entriesNotIn(list, other schema.Value) schema.Value {
	missing := &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq"}
	for _, entry := range list.Items() {
		isSame := func(v schema.Value) bool { return reflect.DeepEqual(v.Plain(), entry.Plain()) }
		if !slices.ContainsFunc(other.Items(), isSame) {
			missing.Content = append(missing.Content, entry.Node)
		}
	}
	return schema.Value{Node: missing, Source: list.Source}
}
