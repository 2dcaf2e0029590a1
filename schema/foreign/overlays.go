package foreign

import (
	"slices"
	"strings"

	"certbook/schema"

	"gopkg.in/yaml.v3"
)

// overlaysVariable is what an Ansible inventory has in place of the key overlays. Unlike other variables, none of its
// values overrides another: a group's list must not drop the freeze that the group all has.
const overlaysVariable = schema.AnsibleOverlaysKey

// withOverlaysOf adds the value of overlaysVariable to a list, if some variables have it.
func withOverlaysOf(list []schema.Value, layer vars) []schema.Value {
	if value, isSet := layer[overlaysVariable]; isSet {
		return append(slices.Clip(list), value)
	}
	return list
}

// addOverlays gives the inventory the overlays of all its hosts.
func (a *ansible) addOverlays() {
	a.inv.IsAnsible = true
	for _, m := range byName(a.hosts) {
		h := a.inv.Hosts[m.name]
		delete(h.Vars, "overlays") // Only the identity of the inventory has it as a variable, as in earlier releases.
		if !m.hasOverlays {
			continue
		}
		files := a.settingsOf(m, withVariables).overlayFiles()
		h.Overlays = a.mergeOverlays(files)
		a.inv.Hosts[m.name] = h
	}
}

// mergeOverlays adds the overlays of one host to those of the inventory, each once, and returns them as that has them.
// Each goes before those that follow it on this host.
func (a *ansible) mergeOverlays(files []schema.Text) (merged []schema.Text) {
	if !a.spend(len(files) * (1 + len(a.inv.Overlays)/16)) {
		return nil
	}
	position := len(a.inv.Overlays)
	for _, file := range slices.Backward(files) {
		i := slices.IndexFunc(a.inv.Overlays, func(known schema.Text) bool { return known.Value == file.Value })
		if i >= 0 {
			file, position = a.inv.Overlays[i], min(position, i)
			a.inv.Overlays = slices.Delete(a.inv.Overlays, i, i+1)
		}
		a.inv.Overlays = slices.Insert(a.inv.Overlays, position, file)
		merged = append(merged, file)
	}
	return merged
}

// overlayFiles returns the files that overlaysVariable names for this host.
func (s *settings) overlayFiles() (files []schema.Text) {
	dir := s.base
	if dir == "" {
		dir = s.dir()
	}
	for _, value := range s.overlays {
		for _, item := range listedIn(value) {
			path, err := s.value(item, 0)
			if err != nil {
				s.note(&s.inv.OverlayErrors, item.Pos(), `%s %v; write a list of files, such as ["site.yaml"]`, overlaysVariable, err)
				continue
			}
			path = strings.TrimSpace(trailingComment().ReplaceAllString(path, ""))
			isNamed := slices.ContainsFunc(files, func(file schema.Text) bool { return file.Value == path })
			if path != "" && !isNamed && s.spend(1+len(files)/16) {
				files = append(files, schema.FileIn(dir, path, item.Pos()))
			}
		}
	}
	return files
}

// listedIn returns the items of a list, or else the value itself. INI takes a list without quotes for a text.
func listedIn(value schema.Value) []schema.Value {
	value = resolve(value)
	if value.IsNull() {
		return nil
	}
	if value.Node.Kind == yaml.SequenceNode {
		return items(value)
	}
	var names []string
	if !strings.HasPrefix(text(value), "[") || yaml.Unmarshal([]byte(text(value)), &names) != nil {
		return []schema.Value{value}
	}
	var list []schema.Value
	for _, name := range names {
		node := quoted(name)
		node.Line, node.Column = value.Node.Line, value.Node.Column
		list = append(list, schema.Value{Node: node, Source: value.Source})
	}
	return list
}

// refuseMisplacedOverlays reports overlaysVariable in a place where Ansible takes it for no variable.
func (a *ansible) refuseMisplacedOverlays(p pair) {
	if p.key == overlaysVariable {
		a.inv.OverlayErrors.Add(p.at, "%s has no effect here; write it below the key vars of a group", overlaysVariable)
	}
}
