package foreign

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"certbook/schema"

	"gopkg.in/yaml.v3"

	"certbook/schema/lazy"
)

// ansible is an inventory of Ansible: groups that contain groups and hosts, and the
// variables of both.
type ansible struct {
	*reader
	groups   map[string]*group
	hosts    map[string]*machine
	base     string          // directory of group_vars and host_vars, "" for none
	files    map[string]vars // variables of the files there, by file
	vaulted  []string        // files that are encrypted with ansible-vault
	project  project
	listOnly bool            // it is a text without groups, whose hosts are the masters
	dropped  map[string]bool // variables of hosts that a stream has not kept

	inheritances map[membership]inheritance
	remembered   int // how many variables they have
}

type vars map[string]schema.Value

type group struct {
	name     string
	at       schema.Pos
	parents  []*group
	children []*group
	hosts    []*machine
	vars     vars
	priority int
}

type machine struct {
	name   string
	at     schema.Pos
	groups []*group // the groups that list it
	vars   vars

	hasOverlays bool // It or one of its groups has certbook_overlays.
}

func newAnsible(r *reader) *ansible {
	a := &ansible{reader: r, groups: map[string]*group{}, hosts: map[string]*machine{}, files: map[string]vars{}, dropped: map[string]bool{}, inheritances: map[membership]inheritance{}}
	a.group("all", schema.Pos{})
	a.group("ungrouped", schema.Pos{})
	return a
}

// group returns the group with this name, and creates it if necessary.
func (a *ansible) group(name string, at schema.Pos) *group {
	g, ok := a.groups[name]
	if !ok {
		g = &group{name: name, at: at, vars: vars{}, priority: 1}
		a.groups[name] = g
	}
	return g
}

// addChild adds a group to another one.
func (a *ansible) addChild(parent, child *group, at schema.Pos) {
	above := parent.ancestors()
	if !a.spend(len(above)) {
		return
	}
	if child == parent || child.name == "all" || slices.Contains(above, child) {
		a.Add(at, "group %q would contain itself", child.name)
		return
	}
	if !slices.Contains(child.parents, parent) {
		child.parents = append(child.parents, parent)
		parent.children = append(parent.children, child)
	}
}

// ancestors returns the group and all groups that contain it.
func (g *group) ancestors() []*group {
	list := []*group{g}
	seen := map[*group]bool{g: true}
	for i := 0; i < len(list); i++ { // parents are appended to list
		for _, p := range list[i].parents {
			if !seen[p] {
				seen[p] = true
				list = append(list, p)
			}
		}
	}
	return list
}

// addHost adds a host to a group. The port is used only if the host is new.
func (a *ansible) addHost(g *group, name, port string, at schema.Pos) {
	m, ok := a.hosts[name]
	if !ok {
		m = &machine{name: name, at: at, vars: vars{}}
		a.hosts[name] = m
		if port != "" {
			m.vars["ansible_port"] = schema.Value{Node: &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!int", Value: port, Line: at.Line, Column: at.Column}, Source: at.Source}
		}
	}
	if a.spend(1+len(m.groups)/16) && !slices.Contains(m.groups, g) {
		m.groups = append(m.groups, g)
		g.hosts = append(g.hosts, m)
	}
}

// set sets a variable of a group, or of a host if there is no such group. Ansible
// searches in this order.
func (a *ansible) set(name, key string, v schema.Value) {
	if !a.spend(1) {
		return
	}
	g, ok := a.groups[name]
	if !ok {
		if old, twice := a.hosts[name].vars[key]; twice && key == "ansible_host" && text(old) != text(v) {
			a.note(&a.inv.Notes, v.Pos(), "host %q has another address at %s, which is not used; if these are machines of several clusters, give each cluster its own inventory", name, old.Pos())
		}
		a.hosts[name].vars[key] = v
		return
	}
	g.vars[key] = v
	if key == "ansible_group_priority" {
		var err error
		if g.priority, err = strconv.Atoi(text(v)); err != nil {
			a.Add(v.Pos(), "%s: want a number", key)
		}
		delete(g.vars, key)
	}
}

// groupsOf returns the groups of a host, except all, in order of precedence. Variables
// of later groups override those of earlier ones.
func (a *ansible) groupsOf(m *machine) []*group {
	in := map[*group]bool{}
	for _, g := range m.groups {
		for _, p := range g.ancestors() {
			in[p] = true
		}
	}
	delete(in, a.groups["all"])
	if len(in) > 1 {
		delete(in, a.groups["ungrouped"])
	} else if len(in) == 0 {
		in[a.groups["ungrouped"]] = true
	}
	depths := map[*group]int{}
	return slices.SortedFunc(maps.Keys(in), func(g, h *group) int {
		return cmp.Or(cmp.Compare(g.depth(depths), h.depth(depths)), cmp.Compare(g.priority, h.priority), strings.Compare(g.name, h.name))
	})
}

// depth returns the length of the longest path from all to the group.
func (g *group) depth(known map[*group]int) int {
	if d, ok := known[g]; ok || g.name == "all" {
		return d
	}
	deepest := 0
	for _, p := range g.parents {
		deepest = max(deepest, p.depth(known))
	}
	known[g] = deepest + 1
	return deepest + 1
}

// varsFor returns the variables in the files below base for a group or host:
// from one file, or from all files in a directory.
func (a *ansible) varsFor(base, dir, name string) vars {
	if strings.Contains(name, "/") || !exists(filepath.Join(base, dir)) {
		return nil
	}
	path := filepath.Join(base, dir, name)
	if known, ok := a.files[path]; ok {
		return known
	}
	out := vars{}
	for _, ext := range append([]string{""}, ".yml", ".yaml", ".json") {
		info, err := os.Stat(path + ext)
		if err != nil {
			continue
		}
		files := []string{path + ext}
		if info.IsDir() {
			files = a.varFiles(path+ext, map[string]bool{})
		}
		for _, file := range files {
			maps.Copy(out, a.varFile(file, base != a.base))
		}
		break
	}
	a.files[path] = out
	return out
}

// varFiles returns the files in a directory from which Ansible reads variables.
func (a *ansible) varFiles(dir string, seen map[string]bool) []string {
	var list []string
	if alreadySeen(dir, seen) {
		return nil
	}
	entries, _ := os.ReadDir(dir) // sorted; errors are reported when the files are opened
	for _, e := range entries {
		name, ext := e.Name(), filepath.Ext(e.Name())
		if strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") {
			continue
		}
		if !a.spend(fileCost) {
			break
		}
		path := filepath.Join(dir, name)
		info, err := os.Stat(path)
		switch {
		case err == nil && info.IsDir() && ext == "":
			list = append(list, a.varFiles(path, seen)...)
		case err == nil && info.IsDir():
		case ext == "" || slices.Contains(yamlNames, ext):
			list = append(list, path)
		}
	}
	return list
}

// varFile reads a file with variables.
func (a *ansible) varFile(name string, ofProject bool) vars {
	errs := &a.Diagnostics
	if ofProject {
		errs = &a.inv.Notes
	}
	src, err := a.source(name)
	if err != nil {
		errs.Add(schema.Pos{}, "%v", err)
		return nil
	}
	a.project.sources[src] = ofProject
	if strings.HasPrefix(string(src.Data), vault) {
		a.vaulted = append(a.vaulted, name)
		a.inv.Notes.Add(schema.Pos{Source: src, Line: 1, Column: 1},
			"encrypted with ansible-vault and not read; if it contains connection settings, use ansible-inventory -i %s --ask-vault-pass --list | certbook check -i -", a.name)
		return nil
	}
	if len(strings.TrimSpace(string(src.Data))) == 0 {
		return nil
	}
	docs, _ := documents(src, 1, errs)
	out := vars{}
	for _, doc := range docs {
		for _, p := range pairs(doc) {
			out[p.key] = p.value
		}
	}
	return out
}

// ignored matches the names that Ansible ignores in a directory of inventories.
var ignored = lazy.Regexp(`^\.|^(?:host_vars|group_vars|vars_plugins)$|(?:~|\.(?:pyc|pyo|swp|bak|rpm|md|txt|rst|orig|ini|cfg|retry))$`)

// directory reads all inventories in a directory and merges them.
func (a *ansible) directory(dir string, seen map[string]bool) {
	if alreadySeen(dir, seen) {
		return
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		a.Add(schema.Pos{}, "%v", err)
	}
	for _, e := range entries {
		if !a.spend(fileCost) {
			return
		}
		path := filepath.Join(dir, e.Name())
		info, err := os.Stat(path)
		switch {
		case ignored().MatchString(e.Name()):
		case err == nil && info.IsDir():
			a.directory(path, seen)
		default:
			a.file(path)
		}
	}
}

// file reads one inventory of a directory.
func (a *ansible) file(name string) {
	src, err := a.source(name)
	if err != nil {
		a.Add(schema.Pos{}, "%v", err)
		return
	}
	start := schema.Pos{Source: src, Line: 1, Column: 1}
	if strings.HasPrefix(string(src.Data), "#!") {
		a.Add(start, program)
		return
	}
	var unread schema.Diagnostics
	docs, ok := documents(src, 1, &unread)
	switch {
	case isINI(src, docs):
		a.ini(src)
	case !ok:
		a.Append(&unread)
	case len(docs) > 0 && text(get(docs[0], "plugin")) != "":
		a.Add(start, program)
	case len(docs) > 0:
		a.tree(resolve(docs[0]))
	}
}

// isGroups reports whether a document is an Ansible inventory in YAML: a mapping of
// groups, unlike an inventory of Certbook.
func isGroups(top schema.Value) bool {
	found := false
	for _, p := range pairs(top) {
		switch p.key {
		case "version":
			return false
		case "all", "ungrouped":
			found = true
		case "hosts", "groups", "vars", "ssh", "secrets", "description":
		default:
			for _, key := range []string{"hosts", "children", "vars"} {
				found = found || get(p.value, key).Node != nil
			}
		}
	}
	return found
}

func readGroups(r *reader, top schema.Value) (*schema.Inventory, error) {
	a := newAnsible(r)
	a.base = r.dir()
	a.tree(top)
	return a.finish()
}

// tree reads an inventory in YAML.
func (a *ansible) tree(top schema.Value) {
	for _, p := range pairs(top) {
		a.readGroup(p, 0)
	}
}

// readGroup reads a group and everything in it. Like Ansible, it ignores entries that
// are not groups.
func (a *ansible) readGroup(p pair, depth int) *group {
	a.refuseMisplacedOverlays(p)
	if kind := p.value.Node.Kind; kind != yaml.MappingNode && !p.value.IsNull() {
		return nil
	}
	g := a.group(p.key, p.at)
	if depth > 50 {
		a.Add(p.at, "groups are nested more than 50 deep")
		return g
	}
	for _, part := range pairs(p.value) {
		if !a.spend(1) {
			return g
		}
		a.refuseMisplacedOverlays(part)
		inner := pairs(part.value)
		if part.value.Node.Kind == yaml.ScalarNode && !part.value.IsNull() { // hosts: m1
			inner = []pair{{text(part.value), part.value.Pos(), schema.Value{Node: &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}, Source: part.at.Source}}}
		} else if part.value.Node.Kind == yaml.SequenceNode && slices.Contains([]string{"hosts", "children", "vars"}, part.key) {
			a.Add(part.value.Pos(), "%s of group %q: want a mapping, not a list; write a colon after each name", part.key, g.name)
		}
		for _, e := range inner {
			switch part.key {
			case "vars":
				a.set(g.name, e.key, e.value)
			case "children":
				if child := a.readGroup(e, depth+1); child != nil {
					a.addChild(g, child, e.at)
				}
			case "hosts":
				if name, _, isAssignment := strings.Cut(e.key, "="); isAssignment || strings.HasPrefix(name, "ansible_") && text(e.value) != "" {
					a.inv.Notes.Add(e.at, "%s looks like a variable, and has no effect here; write it below vars, or below the name of a host", name)
					continue
				}
				for _, name := range a.pattern(g, e.key, e.at) {
					for _, v := range pairs(e.value) {
						a.set(name, v.key, v.value)
					}
				}
			}
		}
	}
	return g
}

// pattern adds the hosts that match a pattern to a group, and returns their names.
func (a *ansible) pattern(g *group, pattern string, at schema.Pos) []string {
	if len(pattern) > maxPattern {
		a.Add(at, "the name has %d bytes, which is too long for a host", len(pattern))
		return nil
	}
	name, port := splitPort(pattern)
	if !a.spend(1) {
		return nil
	}
	names, err := expand(name)
	if !a.spend(len(names)) {
		return nil
	}
	if err == nil && strings.HasSuffix(pattern, ":") {
		a.Add(at, "host %q: the port after the colon is missing", pattern)
	}
	if err != nil {
		a.Add(at, "host %q: %v", pattern, err)
	}
	for _, n := range names {
		a.addHost(g, n, port, at)
	}
	if len(a.hosts) > maxRange {
		a.Add(at, "the inventory has more than %d hosts", maxRange)
		a.spent = maxCost + 1 // do not read the rest
	}
	return names
}

// readList reads the output of ansible-inventory --list, and of inventory programs.
func readList(r *reader, top schema.Value) (*schema.Inventory, error) {
	a := newAnsible(r)
	for _, p := range pairs(top) {
		if p.key != "_meta" {
			a.listedGroup(p)
		}
	}
	for _, p := range pairs(get(top, "_meta", "hostvars")) {
		if m, ok := a.hosts[p.key]; ok {
			for _, v := range pairs(p.value) {
				m.vars[v.key] = v.value
			}
		}
	}
	return a.finish()
}

// listedGroup reads one group of that output.
func (a *ansible) listedGroup(p pair) {
	g := a.group(p.key, p.at)
	hosts := items(get(p.value, "hosts"))
	if p.value.Node.Kind == yaml.SequenceNode {
		hosts = items(p.value)
	}
	for _, h := range hosts {
		a.addHost(g, text(h), "", h.Pos())
	}
	for _, v := range pairs(get(p.value, "vars")) {
		a.set(g.name, v.key, v.value)
	}
	for _, c := range items(get(p.value, "children")) {
		a.addChild(g, a.group(text(c), c.Pos()), c.Pos())
	}
}

// finish converts the inventory to Certbook's.
func (a *ansible) finish() (*schema.Inventory, error) {
	a.refuseOtherClusters()
	a.readProject()
	for _, m := range byName(a.hosts) {
		if !a.spend(10) {
			return nil, a.Err()
		}
		a.host(m.name, m.at, a.inProject(m, withVariables))
	}
	for _, g := range byName(a.groups) {
		if g.name != "all" && g.name != "ungrouped" && !a.isItsHost(g) {
			a.convert(g)
		}
	}
	if err := a.identify(); err != nil {
		return nil, err
	}
	for _, m := range byName(a.hosts) {
		h := a.inv.Hosts[m.name]
		if len(a.project.defaults) > 0 {
			h = a.inProject(m, withDefaults)
		}
		switch g := a.groups[m.name]; {
		case g == nil:
		case a.isItsHost(g):
			if len(g.hosts) > 0 && m.name != "bastion" { // it may be the only master
				a.convert(g)
			}
		case slices.Contains([]string{"masters", "workers", "etcd"}, g.name): // a play would miss the others
			h.Refused.Add(g.at, "%q is the name of both a host and a group with other hosts; rename the host", g.name)
		default:
			a.inv.Notes.Add(g.at, "%q is the name of both a host and a group; here it means the host, and the group is called %s", g.name, a.nameOf(g))
		}
		a.inv.Hosts[m.name] = h
		if a.listOnly {
			a.join("masters", m.name, m.at)
		}
	}
	a.addOverlays()
	inv, err := a.complete()
	if err == nil {
		a.noteClusters(inv)
	}
	return inv, err
}

// isItsHost reports whether a group has no other member than the host of the same name, like
// kubespray's bastion.
func (a *ansible) isItsHost(g *group) bool {
	m, both := a.hosts[g.name]
	return both && len(g.children) == 0 && (len(g.hosts) == 0 || slices.Equal(g.hosts, []*machine{m}))
}

// nameOf returns the name of a group in Certbook, where no host may have the same.
func (a *ansible) nameOf(g *group) string {
	name := g.name
	for a.hosts[name] != nil || name != g.name && a.groups[name] != nil {
		name += "_group"
	}
	return name
}

// convert adds a group to Certbook's inventory.
func (a *ansible) convert(g *group) {
	schema.CheckName(&a.Diagnostics, "group", g.name, g.at)
	out := schema.Group{}
	for _, m := range g.hosts {
		out.Hosts = append(out.Hosts, schema.Text{Value: m.name, Pos: g.at})
	}
	for _, c := range g.children {
		if a.isItsHost(c) {
			out.Hosts = append(out.Hosts, schema.Text{Value: c.name, Pos: g.at})
		} else if c.name != "ungrouped" {
			out.Groups = append(out.Groups, schema.Text{Value: a.nameOf(c), Pos: g.at})
		}
	}
	a.inv.Groups[a.nameOf(g)] = out
}

// noteClusters warns if the masters are from several files of a directory.
func (a *ansible) noteClusters(inv *schema.Inventory) {
	masters, _ := inv.Members("masters")
	files := map[string]bool{}
	for _, name := range masters {
		files[a.hosts[name].at.Source.Name] = true
	}
	if names := slices.Sorted(maps.Keys(files)); len(names) > 1 && a.base != "" {
		inv.Notes.Add(schema.Pos{}, "%s: the masters are from %d files; if these are several clusters, work on one at a time, such as -i %s", a.name, len(names), names[0])
	}
}

// byName returns the values of a map, sorted by key.
func byName[T any](m map[string]T) []T {
	var list []T
	for _, name := range slices.Sorted(maps.Keys(m)) {
		list = append(list, m[name])
	}
	return list
}

// refuseOtherClusters reports inventories of k3s and RKE2, unless they also have
// masters.
func (a *ansible) refuseOtherClusters() {
	probe := schema.Inventory{Groups: map[string]schema.Group{}}
	for name := range a.groups {
		probe.Groups[name] = schema.Group{Hosts: texts(schema.Pos{}, "any")}
	}
	if probe.AddRoles(); probe.Groups["masters"].Hosts != nil {
		return
	}
	for name, g := range a.groups {
		switch {
		case strings.HasPrefix(name, "k3s"):
			a.Add(g.at, k3s)
		case strings.HasPrefix(name, "rke2"):
			a.Add(g.at, rke2)
		}
	}
}
