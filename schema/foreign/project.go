package foreign

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/lazy"
)

// project is what Ansible reads besides an inventory. Nobody has named these files, so what is
// wrong in them is a note, never an error.
type project struct {
	dir      string                  // of ansible.cfg, with group_vars and host_vars; "" for none
	hasVars  bool                    // these exist, and are not those of the inventory
	defaults vars                    // the settings of ansible.cfg, as the variables that override them
	sources  map[*schema.Source]bool // the files
}

// configKeys are the settings of ansible.cfg that concern the connection, with their variables of
// the environment and of the inventory. Of two for the same variable, the later one applies.
var configKeys = []struct{ key, env, variable string }{
	{"defaults.remote_user", "ANSIBLE_REMOTE_USER", "ansible_user"},
	{"defaults.remote_port", "ANSIBLE_REMOTE_PORT", "ansible_port"},
	{"defaults.private_key_file", "ANSIBLE_PRIVATE_KEY_FILE", "ansible_private_key_file"},
	{"defaults.timeout", "ANSIBLE_TIMEOUT", "ansible_ssh_timeout"},
	{"defaults.transport", "ANSIBLE_TRANSPORT", "transport"},
	{"defaults.host_key_checking", "", "ansible_host_key_checking"},
	{"defaults.become_password_file", "ANSIBLE_BECOME_PASSWORD_FILE", "become_password_file"},
	{"defaults.connection_password_file", "ANSIBLE_CONNECTION_PASSWORD_FILE", "connection_password_file"},
	{"ssh_connection.timeout", "ANSIBLE_SSH_TIMEOUT", "ansible_ssh_timeout"},
	{"ssh_connection.retries", "", "ansible_ssh_retries"},
	{"ssh_connection.host_key_checking", "", "ansible_host_key_checking"},
	{"ssh_connection.ssh_args", "ANSIBLE_SSH_ARGS", "ansible_ssh_args"},
	{"ssh_connection.ssh_common_args", "ANSIBLE_SSH_COMMON_ARGS", "ansible_ssh_common_args"},
	{"ssh_connection.ssh_extra_args", "ANSIBLE_SSH_EXTRA_ARGS", "ansible_ssh_extra_args"},
	{"ssh_connection.ssh_executable", "ANSIBLE_SSH_EXECUTABLE", "ansible_ssh_executable"},
	{"ssh_connection.pkcs11_provider", "ANSIBLE_PKCS11_PROVIDER", "ansible_ssh_pkcs11_provider"},
	{"paramiko_connection.proxy_command", "", "ansible_paramiko_proxy_command"},
	{"privilege_escalation.become_method", "ANSIBLE_BECOME_METHOD", "ansible_become_method"},
	{"privilege_escalation.become_user", "ANSIBLE_BECOME_USER", "ansible_become_user"},
	{"privilege_escalation.become_exe", "ANSIBLE_BECOME_EXE", "ansible_become_exe"},
	{"privilege_escalation.become_flags", "ANSIBLE_BECOME_FLAGS", "ansible_become_flags"},
	{"sudo_become_plugin.user", "ANSIBLE_SUDO_USER", "ansible_become_user"},
	{"sudo_become_plugin.executable", "ANSIBLE_SUDO_EXE", "ansible_become_exe"},
	{"sudo_become_plugin.flags", "ANSIBLE_SUDO_FLAGS", "ansible_become_flags"},
	{"sudo_become_plugin.password", "ANSIBLE_BECOME_PASS", "ansible_become_password"},
}

const configName = "ansible.cfg"

// readProject reads the ansible.cfg that belongs to the inventory. Unlike for Ansible, neither the
// current directory nor the environment decides which one that is: a timer and a resumed run have
// others. A note says where that makes a difference.
func (a *ansible) readProject() {
	a.project = project{defaults: vars{}, sources: map[*schema.Source]bool{}}
	if a.config == "none" {
		return
	}
	var file string
	if a.config == "" {
		file, a.project.dir = a.findConfig()
		a.noteSurroundings(file)
	} else if file = configAt(a.config); exists(a.config) {
		a.project.dir = filepath.Dir(file)
	} else {
		a.Add(schema.Pos{}, "--ansible-config %s: no such file or directory", a.config)
	}
	dir := a.project.dir
	a.project.hasVars = dir != "" && dir != absolute(a.base) && (exists(filepath.Join(dir, "group_vars")) || exists(filepath.Join(dir, "host_vars")))
	if exists(file) {
		a.readConfig(file)
	}
}

// findConfig returns the nearest ansible.cfg beside or above the inventory in its repository, and
// its directory. Otherwise it returns that of the user or the machine, if any.
func (a *ansible) findConfig() (file, dir string) {
	usable := func(file string) bool {
		if !exists(file) {
			return false
		}
		if planted(file, a.name) || planted(filepath.Dir(file), a.name) {
			a.inv.Notes.Add(schema.Pos{}, "%s is not read, as other users can write to it or its directory; to trust it, add --ansible-config %[1]s", file)
			return false
		}
		return true
	}
	for dir = absolute(cmp.Or(a.base, a.dir())); ; dir = filepath.Dir(dir) {
		if file = filepath.Join(dir, configName); usable(file) {
			return file, dir
		}
		if dir == filepath.Dir(dir) || exists(filepath.Join(dir, ".git")) {
			break
		}
	}
	if home, err := os.UserHomeDir(); err == nil && usable(filepath.Join(home, "."+configName)) {
		return filepath.Join(home, "."+configName), ""
	}
	if file = "/etc/ansible/" + configName; usable(file) {
		return file, ""
	}
	return "", ""
}

// noteSurroundings names what Ansible would read if it were started here, apart from file.
func (a *ansible) noteSurroundings(file string) {
	here := absolute(".")
	if other := configAt(cmp.Or(os.Getenv("ANSIBLE_CONFIG"), here)); other != file && exists(other) && !planted(filepath.Dir(other), a.name) {
		a.inv.Notes.Add(schema.Pos{}, "%s is not read, as it is not the nearest one to the inventory; to log in as it says, add --ansible-config %[1]s", other)
	} else if a.base != "" && here != a.project.dir && here != absolute(a.base) && (exists("group_vars") || exists("host_vars")) {
		a.inv.Notes.Add(schema.Pos{}, "group_vars and host_vars in this directory are not read, as they are beside neither the inventory nor its ansible.cfg; to read them, add --ansible-config .")
	}
	for _, k := range configKeys {
		if os.Getenv(k.env) != "" {
			a.inv.Notes.Add(schema.Pos{}, "%s in the environment is not used; Certbook takes its settings from the inventory and ansible.cfg", k.env)
		}
	}
}

func (a *ansible) readConfig(file string) {
	src, err := a.source(file)
	if err != nil {
		a.inv.Notes.Add(schema.Pos{}, "%v; it is not read", err)
		return
	}
	if src.Hidden != "" {
		a.inv.Notes.Add(schema.Pos{}, "%s is not read: %s", file, src.Hidden)
		return
	}
	a.project.sources[src] = true
	found := parseConfig(src)
	for _, k := range configKeys {
		_, name, _ := strings.Cut(k.key, ".")
		if v := cmp.Or(found[k.key], found["DEFAULT."+name]); text(v) != "" && (name != "transport" || !isSSH(text(v))) {
			a.project.defaults[k.variable] = v
		}
	}
	if key := a.project.defaults["ansible_private_key_file"].Node; key != nil {
		key.Value = strings.NewReplacer("$HOME", "~", "${HOME}", "~").Replace(key.Value)
		if !filepath.IsAbs(key.Value) && !strings.ContainsAny(key.Value[:1], "~/") {
			key.Value = filepath.Join(filepath.Dir(file), key.Value)
		}
		home, _ := os.UserHomeDir()                                                 // without one, no key is found there
		if !exists(key.Value) && !exists(home+strings.TrimPrefix(key.Value, "~")) { // ssh then tries the agent
			a.inv.Notes.Add(schema.Value{Node: key, Source: src}.Pos(), "not used: there is no file %s", key.Value)
			delete(a.project.defaults, "ansible_private_key_file")
		}
	}
	if len(a.project.defaults) > 0 {
		a.inv.Remarks.Add(schema.Pos{}, "%s gives the defaults of the connection; --ansible-config none leaves it out", file)
	}
}

var (
	configComment = lazy.Regexp(`^\s*#.*|(?:^|\s);.*`)
	configSetting = lazy.Regexp(`^(.*?)\s*[=:]\s*(.*)$`)
)

// parseConfig returns the settings of a file by SECTION.KEY, as Python's configparser reads them
// for Ansible.
func parseConfig(src *schema.Source) vars {
	found, lines := vars{}, map[string][]string{}
	var section, key string
	indent := 0
	for i, raw := range strings.Split(string(src.Data), "\n") {
		raw = plainSpaces(raw)
		line := strings.TrimSpace(configComment().ReplaceAllString(raw, ""))
		depth := len(raw) - len(strings.TrimLeft(raw, " \t"))
		switch m := configSetting().FindStringSubmatch(line); {
		case line == "":
		case key != "" && depth > indent:
			lines[key] = append(lines[key], line)
		case line[0] == '[':
			section, _, _ = strings.Cut(line[1:], "]")
			key = ""
		case m != nil:
			key, indent = section+"."+strings.ToLower(m[1]), depth
			n := quoted("")
			n.Line, n.Column = i+1, depth+1
			found[key], lines[key] = schema.Value{Node: n, Source: src}, []string{m[2]}
		}
	}
	for key, v := range found {
		value := strings.TrimSpace(strings.Join(lines[key], " "))
		if last := len(value) - 1; last > 0 && value[0] == value[last] && strings.ContainsAny(value[:1], `'"`) {
			value = value[1:last]
		}
		v.Node.Value = value
	}
	return found
}

// inProject returns how Ansible connects to a host, with the settings of the project. Those that
// Certbook does not support are left out, with a note.
func (a *ansible) inProject(m *machine, with layers) schema.Host {
	s := a.settingsOf(m, with)
	h := s.connection()
	wrong := map[schema.Pos]bool{}
	h.Refused.Each(func(d *schema.Diagnostic) {
		if a.project.sources[d.Pos.Source] {
			wrong[d.Pos] = true
			a.note(&a.inv.Notes, d.Pos, "not used: %s", d.Message)
		}
	})
	if len(wrong) == 0 {
		return h
	}
	alone := a.settingsOf(m, inventoryOnly)
	for _, name := range slices.Collect(maps.Keys(s.vars)) {
		if wrong[s.vars[name].Pos()] {
			delete(s.vars, name)
			if v, ok := alone.vars[name]; ok {
				s.vars[name] = v
			}
		}
	}
	return s.connection()
}

// configAt returns the absolute path of a configuration, given it or its directory.
func configAt(name string) string {
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		name = filepath.Join(name, configName)
	}
	return absolute(name)
}

func absolute(name string) string {
	full, _ := filepath.Abs(name) // "" without a current directory
	return cmp.Or(full, name)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
