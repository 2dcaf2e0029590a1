package schema

import (
	"cmp"
	"encoding/base64"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

// MinSecret is the minimum length of a secret variable in characters. Shorter ones
// could not be distinguished from other text in a log.
const MinSecret = 4

// Secrets is the YAML document in the encrypted file that an inventory refers to. The
// document has what must not be in the inventory in plain text, on the same levels.
type Secrets struct {
	Version        int               `yaml:"version" required:"true" doc:"the version of the language; 1"`
	SudoPassword   Text              `yaml:"sudo_password" doc:"the sudo password on all hosts"`
	SSHPassword    Text              `yaml:"ssh_password" doc:"the login password on all hosts that accept no key, or require both"`
	KeyPassphrases map[string]Text   `yaml:"key_passphrases" examples:"[{~/.ssh/id_ed25519: the passphrase}]" doc:"the passphrases of private keys, by key file"`
	Vars           map[string]Value  `yaml:"vars" examples:"[{chat_token: the token}]" doc:"secret variables of all hosts; they override those of the inventory on the same level"`
	Groups         map[string]Secret `yaml:"groups" examples:"[{masters: {sudo_password: the password}}]" doc:"secrets of groups in the inventory"`
	Hosts          map[string]Secret `yaml:"hosts" examples:"[{m1: {sudo_password: the password}}]" doc:"secrets of hosts in the inventory"`

	Source *Source

	top Value
}

// Secret contains the secrets of a group or a host.
type Secret struct {
	HostKeys     []Text           `yaml:"host_keys" examples:"[[ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGJp0a7VPsqTsNc6cO1N8N9kRlvWmEJ6G5b9P4d2hS3q]]" doc:"public SSH keys, as in /etc/ssh/ssh_host_ed25519_key.pub: only a host with one of these keys receives anything from this file"`
	SudoPassword Text             `yaml:"sudo_password" doc:"the sudo password"`
	SSHPassword  Text             `yaml:"ssh_password" doc:"the login password"`
	Vars         map[string]Value `yaml:"vars" examples:"[{chat_token: the token}]" doc:"secret variables"`
}

// ParseSecrets parses a decrypted document, and returns all errors together; see [Diagnostics.Err].
// The errors contain positions, but never any text of the document.
func ParseSecrets(src *Source) (*Secrets, error) {
	var d Decoder
	src = &Source{Name: src.Name, Data: src.Data, Secret: true}
	s := &Secrets{Source: src}
	top, ok := Parse(src, &d.Diagnostics)
	if !ok {
		return nil, d.Err()
	}
	s.top = top
	d.Decode(top, s)
	checkVersion(&d, top, s.Version)
	s.check(&d, top)
	if err := d.Err(); err != nil {
		return nil, err
	}
	return s, nil
}

// check reports what the field types cannot express, on all three levels.
func (s *Secrets) check(d *Decoder, top Value) {
	checkPasswords(d, top)
	checkSecretVars(d, top)
	checkLevel(d, s.Groups, top.entriesByKey("groups"))
	checkLevel(d, s.Hosts, top.entriesByKey("hosts"))
}

// checkLevel checks the secrets of all groups, or those of all hosts.
func checkLevel(d *Decoder, secrets map[string]Secret, entries map[string]entry) {
	for name, e := range entries {
		checkHostKeys(d, secrets[name].HostKeys)
		checkPasswords(d, e.value)
		checkSecretVars(d, e.value)
	}
}

// checkPasswords reports passwords that cannot be used for sudo or SSH.
func checkPasswords(d *Decoder, top Value) {
	for _, key := range []string{"sudo_password", "ssh_password"} {
		v, ok := top.lookup(key)
		if !ok || !v.isScalar() { // Decoding reports a password that is no text.
			continue
		}
		if password := v.Node.Value; password == "" || strings.ContainsAny(password, "\n\x00") {
			d.Add(v.Pos(), "%s is empty or has more than one line", key)
		}
	}
}

// checkHostKeys reports host keys without a type or a key.
func checkHostKeys(d *Decoder, keys []Text) {
	for _, key := range keys {
		words := strings.Fields(key.Value)
		if len(words) > 1 {
			if _, err := base64.StdEncoding.DecodeString(words[1]); err == nil {
				continue
			}
		}
		d.Add(key.Pos, "want the public key of the host, as in its /etc/ssh/ssh_host_ed25519_key.pub: ssh-ed25519 AAAA...")
	}
}

// checkSecretVars checks the lengths of secret variables.
func checkSecretVars(d *Decoder, top Value) {
	if v, ok := top.lookup("vars"); ok {
		for _, text := range v.scalars() {
			if utf8.RuneCountInString(text.Node.Value) < MinSecret {
				d.Add(text.Pos(), "a secret with fewer than %d characters cannot be removed from logs; "+
					"if it is not secret, move it to the vars of the inventory", MinSecret)
			}
		}
	}
}

// scalars returns the scalars in a value, without the keys of mappings.
func (v Value) scalars() []Value {
	if v.Node.Kind == yaml.ScalarNode {
		return []Value{v}
	}
	var list []Value
	for i, c := range v.Node.Content {
		if !isKey(v.Node, i) {
			list = append(list, Value{Node: c, Source: v.Source}.scalars()...)
		}
	}
	return list
}

// With returns a copy of the inventory with the secrets: variables on their levels, and
// passwords for SudoPassword, SSHPassword and KeyPassphrase. A group or host of the secrets
// that is not in the inventory is an error.
func (inv *Inventory) With(s *Secrets) (*Inventory, error) {
	var d Diagnostics
	out := *inv
	out.opened = s
	out.Vars = mergeVars(inv.Vars, s.Vars)
	out.Groups, out.Hosts = maps.Clone(inv.Groups), maps.Clone(inv.Hosts)
	for _, name := range slices.Sorted(maps.Keys(s.Groups)) {
		g, ok := inv.Groups[name]
		if !ok {
			d.Add(s.top.keyPos("groups", name), "no such group in inventory %s (known: %s)", inv.Source.Name, strings.Join(slices.Sorted(maps.Keys(inv.Groups)), ", "))
		}
		g.Vars = mergeVars(g.Vars, s.Groups[name].Vars)
		out.Groups[name] = g
	}
	for _, name := range slices.Sorted(maps.Keys(s.Hosts)) {
		h, ok := inv.Hosts[name]
		if !ok {
			d.Add(s.top.keyPos("hosts", name), "no such host in inventory %s (known: %s)", inv.Source.Name, strings.Join(slices.Sorted(maps.Keys(inv.Hosts)), ", "))
		}
		h.Vars = mergeVars(h.Vars, s.Hosts[name].Vars)
		out.Hosts[name] = h
	}
	out.checkSecretConflicts(&d)
	return &out, d.Err()
}

// checkSecretConflicts is checkConflicts for the variables and passwords of an inventory whose secrets are open.
func (inv *Inventory) checkSecretConflicts(d *Diagnostics) {
	groupEntries, hostEntries := inv.opened.top.entriesByKey("groups"), inv.opened.top.entriesByKey("hosts")
	ofGroups, ofHosts := definitions{}, definitions{}
	for name, g := range inv.Groups {
		ofGroups.add(name, g.Vars, groupEntries[name].value)
	}
	for name, h := range inv.Hosts {
		ofHosts.add(name, h.Vars, hostEntries[name].value)
	}
	inv.checkConflicts(ofGroups, ofHosts, d)
}

func mergeVars(base, overrides map[string]Value) map[string]Value {
	all := map[string]Value{}
	maps.Copy(all, base)
	maps.Copy(all, overrides)
	return all
}

// SecretsUnopened reports whether the inventory refers to secrets that were not opened,
// so that not all variables are known.
func (inv *Inventory) SecretsUnopened() bool { return inv.Sealed != nil && inv.opened == nil }

// SudoPassword returns the sudo password of a host, if the secrets contain one. The
// most specific level applies.
func (inv *Inventory) SudoPassword(host string) (password string, ok bool) {
	return inv.password(host, func(s Secret) Text { return s.SudoPassword })
}

// SSHPassword returns the login password of a host, if the secrets contain one. The
// most specific level applies.
func (inv *Inventory) SSHPassword(host string) (password string, ok bool) {
	return inv.password(host, func(s Secret) Text { return s.SSHPassword })
}

func (inv *Inventory) password(host string, of func(Secret) Text) (string, bool) {
	if inv.opened == nil {
		return "", false
	}
	password := of(Secret{SudoPassword: inv.opened.SudoPassword, SSHPassword: inv.opened.SSHPassword}).Value
	for _, g := range inv.GroupsOf(host) {
		password = cmp.Or(of(inv.opened.Groups[g]).Value, password)
	}
	password = cmp.Or(of(inv.opened.Hosts[host]).Value, password)
	return password, password != ""
}

// HostKeys returns the public keys that the secrets pin for a host. The most specific
// level applies.
func (inv *Inventory) HostKeys(host string) []Text {
	if inv.opened == nil {
		return nil
	}
	var keys []Text
	for _, g := range inv.GroupsOf(host) {
		if k := inv.opened.Groups[g].HostKeys; k != nil {
			keys = k
		}
	}
	if k := inv.opened.Hosts[host].HostKeys; k != nil {
		keys = k
	}
	return keys
}

// PinsHostKeys reports whether the secrets pin the keys of any host.
func (inv *Inventory) PinsHostKeys() bool {
	if inv.opened == nil {
		return false
	}
	return anyHasHostKeys(inv.opened.Groups) || anyHasHostKeys(inv.opened.Hosts)
}

func anyHasHostKeys(secrets map[string]Secret) bool {
	for _, s := range secrets {
		if s.HostKeys != nil {
			return true
		}
	}
	return false
}

// HasSecretsFor reports whether the secrets contain a sudo password or variables for a
// host. Login passwords do not count, because few hosts ask for one.
func (inv *Inventory) HasSecretsFor(host string) bool {
	_, hasPassword := inv.SudoPassword(host)
	return hasPassword || slices.ContainsFunc(slices.Collect(maps.Values(inv.VarsOf(host))), Value.Secret)
}

// KeyPassphrase returns the passphrase of a key file, if the secrets contain one. Both
// names may begin with ~/, which is replaced by home.
func (inv *Inventory) KeyPassphrase(file, home string) (passphrase string, ok bool) {
	if inv.opened == nil {
		return "", false
	}
	absolute := func(name string) string {
		if rest, ok := strings.CutPrefix(name, "~/"); ok {
			return filepath.Join(home, rest)
		}
		return filepath.Clean(name)
	}
	names := slices.Sorted(maps.Keys(inv.opened.KeyPassphrases))
	i := slices.IndexFunc(names, func(name string) bool { return absolute(name) == absolute(file) })
	if i < 0 {
		return "", false
	}
	return inv.opened.KeyPassphrases[names[i]].Value, true
}
