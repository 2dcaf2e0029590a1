package foreign

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/schema"

	"gopkg.in/yaml.v3"
)

// readKubeKey3 reads a Cluster of KubeKey 1 to 3: a list of hosts, and groups that may
// list them as ranges.
func readKubeKey3(r *reader, top schema.Value) (*schema.Inventory, error) {
	spec := get(top, "spec")
	if kind := get(spec, "kubernetes", "type"); text(kind) == "k3s" {
		r.Add(kind.Pos(), k3s)
	}
	for _, v := range items(get(spec, "hosts")) {
		h := schema.Host{Connection: "ssh"}
		h.Address = first(v, "address", "internalAddress")
		h.SSH.User = user(v, "user")
		r.login(&h, v, "port", "privateKeyPath", "privateKey", "password")
		r.timeout(&h, v, "timeout")
		r.noteUnused(v, kubeKey3Keys)
		name := get(v, "name")
		r.host(text(name), v.Pos(), h)
	}
	for _, group := range pairs(get(spec, "roleGroups")) {
		r.inv.Groups[group.key] = schema.Group{}
		for _, member := range items(group.value) {
			names, err := expand(text(member))
			if err != nil {
				r.Add(member.Pos(), "%v", err)
			}
			for _, name := range names {
				r.join(group.key, name, member.Pos())
			}
		}
	}
	return r.finish()
}

// readKubeKey4 reads an Inventory of KubeKey 4: hosts and groups by name. Connection
// settings may also be in the variables of groups and of all hosts.
func readKubeKey4(r *reader, top schema.Value) (*schema.Inventory, error) {
	spec := get(top, "spec")
	groups := pairs(get(spec, "groups"))
	named := map[string]schema.Value{}
	for _, h := range pairs(get(spec, "hosts")) {
		named[h.key] = h.value
	}
	for _, g := range groups {
		out := schema.Group{}
		for _, child := range items(get(g.value, "groups")) {
			out.Groups = append(out.Groups, schema.Text{Value: text(child), Pos: child.Pos()})
		}
		for _, member := range items(get(g.value, "hosts")) {
			name := text(member)
			out.Hosts = append(out.Hosts, schema.Text{Value: name, Pos: member.Pos()})
			if _, ok := named[name]; !ok && name == "localhost" { // it always exists
				named[name] = schema.Value{Node: &yaml.Node{Kind: yaml.MappingNode, Line: member.Node.Line, Column: member.Node.Column}, Source: member.Source}
			}
		}
		if v := get(g.value, "vars", "connector"); v.Node != nil {
			r.Add(v.Pos(), "the connector of group %q is not supported; define it for each host", g.key)
		}
		r.inv.Groups[g.key] = out
	}
	if v := get(spec, "vars", "connector"); v.Node != nil {
		r.Add(v.Pos(), "the connector of all hosts is not supported; define it for each host")
	}
	for name, v := range named {
		c := get(v, "connector")
		h := schema.Host{Connection: "ssh"}
		switch kind := text(get(c, "type")); {
		case kind == "local", kind == "" && name == "localhost":
			h.Connection = "local"
		case kind == "", kind == "ssh":
			h.Address = first(c, "host")
			h.SSH.User = user(c, "user")
		default:
			h.Refused.Add(get(c, "type").Pos(), "connector type is %s; Certbook only supports ssh and local", kind)
		}
		r.login(&h, c, "port", "private_key", "private_key_content", "password")
		if key := first(c, "private_key_path"); key.Value != "" && h.Connection == "ssh" {
			r.extraKeys[name] = key
		}
		r.noteUnused(c, kubeKey4Keys)
		r.host(name, v.Pos(), h)
	}
	return r.finish()
}

// readKubeOne reads a KubeOneCluster.
func readKubeOne(r *reader, top schema.Value) (*schema.Inventory, error) {
	for _, role := range []struct{ key, group string }{{"controlPlane", "masters"}, {"staticWorkers", "workers"}} {
		for _, v := range items(get(top, role.key, "hosts")) {
			h := schema.Host{Connection: "ssh"}
			h.Address = first(v, "publicAddress", "privateAddress")
			h.SSH.User = user(v, "sshUsername")
			r.login(&h, v, "sshPort", "sshPrivateKeyFile", "", "")
			if bastion := text(get(v, "bastion")); bastion != "" {
				login := first(v, "bastionUser").Value
				if login == "" {
					login = h.SSH.User.Value
				}
				h.SSH.Jump = texts(get(v, "bastion").Pos(), jumpTo(login, bastion, text(get(v, "bastionPort"))))
			} else if orphan := first(v, "bastionUser", "bastionPort"); orphan.Value != "" {
				r.note(&r.inv.Remarks, orphan.Pos, "bastionUser and bastionPort have no effect without bastion")
			}
			name := first(v, "hostname", "publicAddress", "privateAddress").Value
			if key := first(v, "bastionPrivateKeyFile"); key.Value != "" && len(h.SSH.Identity) > 0 {
				r.extraKeys[name] = key
			} else if key.Value != "" { // As the host's only key, it would take the place of the default ones.
				r.note(&r.inv.Notes, key.Pos, "%s is not used; docs/ssh.md says how Certbook logs in", "bastionPrivateKeyFile")
			}
			r.noteUnused(v, kubeOneKeys)
			r.host(name, v.Pos(), h)
			r.join(role.group, name, v.Pos())
		}
	}
	if len(r.inv.Hosts) == 0 {
		r.Add(top.Pos(), "there are no hosts in this file, because Terraform provides them; use kubeone config dump -m kubeone.yaml -t tf.json | certbook check -i -")
	}
	return r.finish()
}

// login reads the login settings of a host. Its arguments are the names of the keys for
// the port, the key file, the text of a key, and the password.
func (r *reader) login(h *schema.Host, v schema.Value, portKey, fileKey, textKey, passwordKey string) {
	if h.Connection == "ssh" {
		port(h, text(get(v, portKey)), portKey, get(v, portKey).Pos())
		if file := first(v, fileKey); file.Value != "" {
			h.SSH.Identity = []schema.Text{file}
		}
	}
	if key := get(v, textKey); text(key) != "" {
		h.Refused.Add(key.Pos(), "%s is an unencrypted private key; write it to a file with mode 0600 and set %s to its path", textKey, fileKey)
	}
	if secret := get(v, passwordKey); text(secret) != "" {
		r.refusePlaintext(h, passwordKey, secret.Pos())
	}
}

// These are the keys of a host that Certbook either reads, or knows to have nothing to do with connecting to it.
var (
	kubeKey3Keys = strings.Fields("name address internalAddress port user password privateKey privateKeyPath timeout arch labels taints")
	kubeKey4Keys = strings.Fields("type host port user password private_key private_key_path private_key_content")
	kubeOneKeys  = strings.Fields(`hostname publicAddress privateAddress sshPort sshUsername sshPrivateKeyFile
		bastion bastionPort bastionUser bastionPrivateKeyFile
		ipv6Addresses isLeader taints labels annotations kubelet operatingSystem`)
)

// noteUnused names every other setting of a host, because it may be meant for the connection.
func (r *reader) noteUnused(host schema.Value, known []string) {
	for _, setting := range pairs(host) {
		isSet := text(setting.value) != "" || len(pairs(setting.value))+len(items(setting.value)) > 0
		isDefault := setting.key == "sshAgentSocket" && text(setting.value) == "env:SSH_AUTH_SOCK" // kubeone config dump adds it.
		if isSet && !isDefault && !slices.Contains(known, setting.key) {
			r.note(&r.inv.Notes, setting.value.Pos(), "%s is not used; docs/ssh.md says how Certbook logs in", setting.key)
		}
	}
}

// timeout reads the time limit for connecting to a host, which is a number of seconds.
func (r *reader) timeout(h *schema.Host, host schema.Value, key string) {
	value := first(host, key)
	if seconds, err := strconv.ParseUint(value.Value, 10, 16); err == nil && seconds > 0 {
		h.SSH.ConnectTimeout = new(schema.Duration(time.Duration(seconds) * time.Second))
	} else if value.Value != "" {
		r.note(&r.inv.Remarks, value.Pos, "the timeout is not used; want a number of seconds")
	}
}

// first returns the first of several settings that is defined.
func first(v schema.Value, keys ...string) schema.Text {
	for _, key := range keys {
		if found := get(v, key); text(found) != "" {
			return schema.Text{Value: strings.TrimSpace(text(found)), Pos: found.Pos()}
		}
	}
	return schema.Text{Pos: v.Pos()}
}

// user returns the login name, by default root.
func user(v schema.Value, key string) schema.Text {
	login := first(v, key)
	if login.Value == "" {
		login.Value = "root"
	}
	return login
}
