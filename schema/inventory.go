package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Inventory is a YAML document that defines hosts, groups, connections and variables.
type Inventory struct {
	Version     int              `yaml:"version" required:"true" doc:"the version of the language; 1"`
	Name        Text             `yaml:"name" examples:"[prod]" doc:"the cluster's name in its status, notifications and metrics"`
	Description string           `yaml:"description" doc:"a description of these hosts"`
	Vars        map[string]Value `yaml:"vars" examples:"[{renew_before: 60d}]" doc:"variables of all hosts; they override those of the playbook and the overlay"`
	SSH         SSH              `yaml:"ssh" doc:"connection settings of all hosts"`
	Secrets     Text             `yaml:"secrets" examples:"[secrets.yaml.age]" doc:"an age-encrypted file with passwords and secret variables, relative to the inventory"`
	Overlays    []Text           `yaml:"overlays" examples:"[[site.yaml]]" doc:"overlays for every run on these hosts, before those of -f; the paths are relative to the inventory"`
	Hosts       map[string]Host  `yaml:"hosts" required:"true" examples:"[{m1: {address: 10.0.0.1}, m2: {address: 10.0.0.2}}]" doc:"the hosts by name"`
	Groups      map[string]Group `yaml:"groups" examples:"[{masters: {hosts: [m1, m2]}}]" doc:"the groups by name"`

	Source *Source
	Sealed *Source // the encrypted file that secrets refers to; nil for none

	// Notes lists parts of another tool's inventory that Certbook does not use, such as
	// encrypted passwords.
	Notes Diagnostics

	// Remarks are notes that matter only when the inventory is examined or converted.
	Remarks Diagnostics

	// Unprefixed has the variables of an Ansible inventory that lack the prefix certbook_, each with one position
	// that sets it. They have no effect. Most are meant for Ansible, and only a playbook shows which are worth a warning.
	Unprefixed map[string]Pos

	// OverlayErrors are the mistakes in certbook_overlays. Like a missing overlay, they only stop the commands that need it.
	OverlayErrors Diagnostics

	IsAnsible bool // It was read from an Ansible inventory, or from several of which the first is one.

	// Files are the other files that the inventory was read from, such as group_vars.
	Files []string

	parts   []*Inventory        // the inventories from which this one was merged
	taken   map[string]string   // for masters, workers or etcd: the group that stands for it; "" if the user has chosen the hosts
	opened  *Secrets            // the decrypted secrets; nil if they are not open
	parents map[string][]string // by name, the groups that list a host or group; see Index
}

// Host is one machine.
type Host struct {
	Address    Text             `yaml:"address" examples:"[10.0.0.1, m1.example.com]" doc:"the address or DNS name to connect to, also as user@address:port; by default the host's name"`
	Connection string           `yaml:"connection" default:"ssh" enum:"ssh|local" doc:"how to reach it"`
	Root       string           `yaml:"root" examples:"[/srv/sandbox/m1]" doc:"with connection local: a root directory other than /, for tests and sandboxes; CERTBOOK_SANDBOX in the environment must be this directory or one above it"`
	SSH        SSH              `yaml:"ssh" doc:"connection settings of this host"`
	Vars       map[string]Value `yaml:"vars" examples:"[{renew_before: 60d}]" doc:"variables of this host; they override those of its groups"`

	// Refused lists parts of another tool's inventory that Certbook does not support
	// for this host. Certbook does not work on such a host, because it might connect to
	// a different machine.
	Refused Diagnostics

	// Overlays are those of [Inventory.Overlays] that an Ansible inventory names for this host or its groups.
	Overlays []Text
}

// Group is a set of hosts, listed by name or as other groups.
type Group struct {
	Hosts  []Text           `yaml:"hosts" examples:"[[m1, m2, m3]]" doc:"hosts of the group"`
	Groups []Text           `yaml:"groups" examples:"[[masters, workers]]" doc:"nested groups"`
	SSH    SSH              `yaml:"ssh" doc:"connection settings of the group's hosts"`
	Vars   map[string]Value `yaml:"vars" examples:"[{renew_before: 60d}]" doc:"variables of the group's hosts"`
}

// Defaults of the SSH settings.
const (
	DefaultConnectTimeout = 10 * time.Second
	DefaultKeepAlive      = 15 * time.Second
	DefaultReconnect      = 2 * time.Minute
	DefaultCommandTimeout = 10 * time.Minute
)

// SSH contains connection settings. A setting that is not defined is taken from the
// next level: host, group, containing group, inventory, ~/.ssh/config, built-in
// default.
type SSH struct {
	User           Text      `yaml:"user" examples:"[ops]" doc:"the login name"`
	Port           int       `yaml:"port" min:"1" max:"65535" examples:"[2222]" doc:"the SSH port"`
	Identity       []Text    `yaml:"identity" examples:"[[~/.ssh/id_ed25519]]" doc:"private key files"`
	Jump           []Text    `yaml:"jump" examples:"[[ops@bastion.example.com:2222]]" doc:"jump hosts in order, each as [user@]host[:port]"`
	KnownHosts     []Text    `yaml:"known_hosts" examples:"[[known_hosts]]" doc:"known_hosts files"`
	Sudo           string    `yaml:"sudo" enum:"auto|always|never|doas" doc:"whether commands run through sudo; auto: if the login user is not root; doas: likewise, but through doas"`
	ConnectTimeout *Duration `yaml:"connect_timeout" examples:"[30s]" doc:"the time limit for each of connecting, the SSH handshake and the first response; 10s"`
	KeepAlive      *Duration `yaml:"keepalive" examples:"[15s]" doc:"the interval of keepalive probes, three of which must fail to close the connection; 15s, 0 for never"`
	CommandTimeout *Duration `yaml:"command_timeout" examples:"[20m]" doc:"the time limit for one command; the step's timeout or 10m, 0 for none"`
	Reconnect      *Duration `yaml:"reconnect" examples:"[10m]" doc:"how long a run tries to get a lost connection back; 2m, 0s for not at all"`
}

// ParseInventory parses an inventory, and returns all errors together; see [Diagnostics.Err].
func ParseInventory(src *Source) (*Inventory, error) {
	var d Decoder
	inv := &Inventory{Source: src}
	top, ok := Parse(src, &d.Diagnostics)
	if !ok || refuseOther(top, KindInventory, &d.Diagnostics) {
		return nil, d.Err()
	}
	findSlips(top, false)
	d.Decode(top, inv)
	checkVersion(&d, top, inv.Version)
	inv.check(&d, top)
	if err := d.Err(); err != nil {
		return nil, err
	}
	inv.AddRoles()
	inv.Index()
	return inv, nil
}

// LocalInventory returns the inventory that is used if none is given: this machine,
// named localhost, in the group masters. root is its root directory, "/" or "" for that
// of the machine.
func LocalInventory(root string) *Inventory {
	host := Host{Connection: "local"}
	if root != "/" {
		host.Root = root
	}
	return &Inventory{
		Version: 1,
		Source:  &Source{Name: "<this machine>"},
		Hosts:   map[string]Host{"localhost": host},
		Groups:  map[string]Group{"masters": {Hosts: []Text{{Value: "localhost"}}}},
	}
}

// Limits of an inventory.
const (
	maxHosts  = 20_000
	maxGroups = 2_000
)

// check reports what the field types cannot express.
func (inv *Inventory) check(d *Decoder, top Value) {
	if inv.Name.Value != "" {
		CheckName(&d.Diagnostics, "cluster", inv.Name.Value, inv.Name.Pos)
	}
	if inv.Hosts != nil && len(inv.Hosts) == 0 {
		d.Add(top.keyPos("hosts"), "hosts is empty; an inventory needs at least one host")
	}
	if _, ok := inv.Groups["all"]; ok {
		d.Add(top.keyPos("groups", "all"), "the group \"all\" always exists and contains every host; choose another name")
	}
	if len(inv.Hosts) > maxHosts || len(inv.Groups) > maxGroups {
		d.Add(top.Pos(), "%d hosts in %d groups; the limit is %d hosts in %d groups", len(inv.Hosts), len(inv.Groups), maxHosts, maxGroups)
		return
	}
	hostEntries, groupEntries := top.entriesByKey("hosts"), top.entriesByKey("groups")
	inv.checkHosts(hostEntries, groupEntries, &d.Diagnostics)
	inv.SSH.checkPaths(&d.Diagnostics)
	inv.checkGroups(groupEntries, &d.Diagnostics)
	inv.checkCycles(&d.Diagnostics)

	ofGroups, ofHosts := definitions{}, definitions{}
	for name, g := range inv.Groups {
		ofGroups.add(name, g.Vars, groupEntries[name].value, "ssh")
	}
	for name, h := range inv.Hosts {
		ofHosts.add(name, h.Vars, hostEntries[name].value, "ssh")
	}
	inv.checkConflicts(ofGroups, ofHosts, &d.Diagnostics)
}

// checkHosts checks the name and the connection of each host, and splits its address.
func (inv *Inventory) checkHosts(hostEntries, groupEntries map[string]entry, d *Diagnostics) {
	for _, name := range slices.Sorted(maps.Keys(inv.Hosts)) {
		h, written := inv.Hosts[name], hostEntries[name]
		CheckName(d, "host", name, written.key.Pos())
		if _, isGroup := inv.Groups[name]; isGroup {
			d.Add(groupEntries[name].key.Pos(), "%q is the name of both a host and a group", name)
		}
		if h.Root != "" && h.Connection != "local" {
			d.Add(written.value.keyPos("root"), "host %q: root needs connection: local", name)
		}
		h.SplitAddress(name, written.key.Pos())
		inv.Hosts[name] = h
	}
}

// checkGroups checks the name and the settings of each group, and that its members exist.
func (inv *Inventory) checkGroups(groupEntries map[string]entry, d *Diagnostics) {
	const maxErrorsWithSuggestions = 20 // Each suggestion may compare a name with thousands of others.
	suggest := func(name string, known []string) string {
		if d.Len() > maxErrorsWithSuggestions {
			return ""
		}
		return Suggest(name, known)
	}
	hosts, groups := slices.Sorted(maps.Keys(inv.Hosts)), slices.Sorted(maps.Keys(inv.Groups))
	for _, name := range groups {
		group := inv.Groups[name]
		CheckName(d, "group", name, groupEntries[name].key.Pos())
		group.SSH.checkPaths(d)
		for _, h := range group.Hosts {
			if _, ok := inv.Hosts[h.Value]; !ok {
				d.Add(h.Pos, "group %q: no host %q in hosts%s", name, h.Value, suggest(h.Value, hosts))
			}
		}
		for _, child := range group.Groups {
			if _, ok := inv.Groups[child.Value]; !ok {
				d.Add(child.Pos, "group %q: no group %q%s", name, child.Value, suggest(child.Value, groups))
			}
		}
	}
}

// CheckName reports names that would be ambiguous in --limit, in hosts: or in the log.
func CheckName(d *Diagnostics, kind, name string, p Pos) {
	isForbidden := func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r) || strings.ContainsRune(",!/'\"", r)
	}
	if name == "" || strings.ContainsFunc(name, isForbidden) {
		d.Add(p, "%s name %q: spaces, commas, quotes, / and ! are not allowed", kind, name)
	}
	if kind == "host" && name == "all" {
		d.Add(p, "\"all\" means every host; choose another name")
	}
}

// VarsOf returns the inventory's variables for a host: those of all hosts, those of its
// groups from the outermost to the innermost, and its own. Later ones override earlier
// ones.
func (inv *Inventory) VarsOf(host string) map[string]Value {
	vars := map[string]Value{}
	maps.Copy(vars, inv.Vars)
	for _, g := range inv.GroupsOf(host) {
		maps.Copy(vars, inv.Groups[g].Vars)
	}
	maps.Copy(vars, inv.Hosts[host].Vars)
	return vars
}

// SSHOf returns the connection settings of a host, with the same precedence as VarsOf.
func (inv *Inventory) SSHOf(host string) SSH {
	s := inv.SSH
	for _, g := range inv.GroupsOf(host) {
		s = s.override(inv.Groups[g].SSH)
	}
	return s.override(inv.Hosts[host].SSH)
}

// override returns s with the settings that are defined in narrow.
func (s SSH) override(narrow SSH) SSH {
	if narrow.User.Value != "" {
		s.User = narrow.User
	}
	if narrow.Port != 0 {
		s.Port = narrow.Port
	}
	if narrow.Identity != nil {
		s.Identity = narrow.Identity
	}
	if narrow.Jump != nil {
		s.Jump = narrow.Jump
	}
	if narrow.KnownHosts != nil {
		s.KnownHosts = narrow.KnownHosts
	}
	if narrow.Sudo != "" {
		s.Sudo = narrow.Sudo
	}
	if narrow.ConnectTimeout != nil {
		s.ConnectTimeout = narrow.ConnectTimeout
	}
	if narrow.KeepAlive != nil {
		s.KeepAlive = narrow.KeepAlive
	}
	s.Reconnect = cmp.Or(narrow.Reconnect, s.Reconnect)
	if narrow.CommandTimeout != nil {
		s.CommandTimeout = narrow.CommandTimeout
	}
	return s
}
