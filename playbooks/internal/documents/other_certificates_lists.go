package documents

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

// listsByHost returns all values that the documents give other_certificates, for each host that gets one. The last
// one wins. An empty default does not count.
func (l *Loaded) listsByHost() map[string][]schema.Value {
	var ofFiles []schema.Value // The compiler only knows the last of several files of --vars.
	for _, vars := range l.varsFiles {
		if list, isSet := vars[otherCertificates]; isSet {
			ofFiles = append(ofFiles, list)
		}
	}
	compiler := l.compiler()
	lists := map[string][]schema.Value{}
	for host := range l.Inventory.Hosts {
		assigned := compiler.Assignments(host, otherCertificates)
		if l.Playbook.Vars[otherCertificates].HasDefault() && !hasDefaultList(l.Playbook) {
			assigned = assigned[1:]
		}
		if len(assigned) > 0 {
			lists[host] = slices.Concat(ofFiles, assigned)
		}
	}
	return lists
}

// hasDefaultList reports whether somebody has written entries into the default of a playbook's copy.
func hasDefaultList(book *schema.Playbook) bool {
	declared := book.Vars[otherCertificates]
	return declared.HasDefault() && len(declared.Default.Items()) > 0
}

// checkReplacedLists reports each list that has an entry for a host on which another list replaces it.
// A value from --set may replace any list, because the user asks for that in this one command.
func (l *Loaded) checkReplacedLists(listsByHost map[string][]schema.Value) error {
	type replacement struct{ loser, winner schema.Value }
	var replacements []replacement
	hosts := map[replacement][]string{}
	for _, host := range slices.Sorted(maps.Keys(listsByHost)) {
		lists := listsByHost[host]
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
		affected, mistake := actions.OtherCertificateHosts(l.Inventory, values)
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
