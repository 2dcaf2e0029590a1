package foreign

import (
	"maps"
	"slices"
	"strings"

	"certbook/schema"
)

// layers says which files the variables of a host come from.
type layers int

const (
	inventoryOnly layers = iota // with the group_vars and host_vars beside it
	withVariables               // and those beside ansible.cfg
	withDefaults                // and ansible.cfg itself
)

// inheritance is the variables that a host gets from its groups. Thousands of hosts share one, and
// few of its hundreds of variables are settings.
type inheritance struct {
	all, settings vars
	overlays      []schema.Value // see settings
}

// membership identifies the hosts that share an inheritance.
type membership struct {
	groups string
	with   layers
}

// isSetting reports whether a variable can matter without another one referring to it.
func isSetting(name string) bool {
	return strings.HasPrefix(strings.ToLower(name), "ansible_") || strings.HasPrefix(name, "certbook_")
}

// lacksPrefix reports whether a name is that of a variable of Certbook, and is unlikely to mean anything else.
func lacksPrefix(name string) bool {
	return slices.Contains([]string{"add_sans", "auto_recover", "include_workers", "kubeconfig_users", "overlays", "remove_sans", "renew_before", "renew_kubelet_server"}, name)
}

// settingsOf returns the variables of a host, with Ansible's precedence.
func (a *ansible) settingsOf(m *machine, with layers) *settings {
	inherited := a.inherit(m, with)
	s := &settings{ansible: a, name: m.name, at: m.at, with: with, vars: vars{}, inherited: inherited.all}
	if with == withDefaults {
		a.copyVars(s.vars, a.project.defaults)
	}
	a.copyVars(s.vars, inherited.settings)
	a.copyVars(s.vars, m.vars)
	s.overlays = withOverlaysOf(inherited.overlays, m.vars)
	for _, dir := range a.varDirs(with) {
		layer := a.varsFor(dir, "host_vars", m.name)
		a.copyVars(s.vars, layer)
		s.overlays = withOverlaysOf(s.overlays, layer)
	}
	m.hasOverlays = m.hasOverlays || s.overlays != nil
	a.noteUnprefixed(s.vars)
	return s
}

// noteUnprefixed remembers those variables of a host or of its groups that Certbook does not read.
func (a *ansible) noteUnprefixed(all vars) {
	for name, v := range all {
		_, isNoted := a.inv.Unprefixed[name]
		switch {
		case isNoted, isSetting(name), all["certbook_"+name].Node != nil:
		case lacksPrefix(name):
			a.note(&a.inv.Notes, v.Pos(), "%s is not used; to set that variable of Certbook, write certbook_%s", name, name)
		default:
			a.inv.Unprefixed[name] = v.Pos()
		}
	}
}

func (a *ansible) inherit(m *machine, with layers) inheritance {
	var names []string
	for _, g := range m.groups {
		names = append(names, g.name)
	}
	key := membership{strings.Join(names, "\n"), min(with, withVariables)}
	if known, ok := a.inheritances[key]; ok {
		return known
	}
	out, groups := inheritance{all: vars{}, settings: vars{}}, a.groupsOf(m)
	add := func(layer vars) {
		a.copyVars(out.all, layer)
		out.overlays = withOverlaysOf(out.overlays, layer)
	}
	add(a.groups["all"].vars)
	for _, g := range groups {
		add(g.vars)
	}
	for _, level := range [][]*group{{a.groups["all"]}, groups} {
		for _, dir := range a.varDirs(with) {
			for _, g := range level {
				add(a.varsFor(dir, "group_vars", g.name))
			}
		}
	}
	for name, v := range out.all {
		if isSetting(name) {
			out.settings[name] = v
		}
	}
	a.noteUnprefixed(out.all)
	if a.remembered += len(out.all); a.remembered < maxRemembered {
		a.inheritances[key] = out
	}
	return out
}

// varDirs returns the directories with group_vars and host_vars; later ones override earlier ones.
// The output of ansible-inventory has no such directory: it contains their variables.
func (a *ansible) varDirs(with layers) []string {
	if a.base == "" {
		return nil
	}
	if with == inventoryOnly || !a.project.hasVars {
		return []string{a.base}
	}
	return []string{a.base, a.project.dir}
}

func (a *ansible) copyVars(to, from vars) {
	if a.spend(len(from) / 4) {
		maps.Copy(to, from)
	}
}
