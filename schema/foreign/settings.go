package foreign

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/schema"

	"gopkg.in/yaml.v3"

	"certbook/schema/lazy"
)

// settings converts the variables of one host to Certbook's settings.
type settings struct {
	*ansible
	name      string
	at        schema.Pos
	with      layers
	vars      vars // its own variables, and the settings of its groups
	inherited vars // all variables of its groups
	out       schema.Host

	overlays []schema.Value // each value of certbook_overlays that it or its groups have, in the order of precedence
}

func isSSH(connection string) bool {
	return slices.Contains([]string{"", "ssh", "smart", "paramiko", "paramiko_ssh"}, strings.TrimPrefix(connection, "ansible.builtin."))
}

// connection returns how Ansible connects to the host, and the variables for Certbook.
func (s *settings) connection() schema.Host {
	s.out = schema.Host{Connection: "ssh"}
	switch kind := strings.TrimPrefix(s.text("ansible_connection"), "ansible.builtin."); {
	case isSSH(kind):
		s.ssh()
		s.unsupported()
	case kind == "local":
		s.out.Connection = "local"
	default:
		s.refuse("ansible_connection", "is %s; Certbook only supports ssh and local", kind)
	}
	s.become()
	s.passwords()
	s.certbookVars()
	return s.out
}

// ssh builds the arguments with which Ansible would call ssh, and evaluates them.
func (s *settings) ssh() {
	var args sshLine
	address := s.text("ansible_host", "ansible_ssh_host")
	s.arguments(&args, "ansible_ssh_args")
	args.set(&args.port, s.text("ansible_port", "ansible_ssh_port"))
	if key := s.text("ansible_private_key_file", "ansible_ssh_private_key_file"); key != "" {
		args.identity = append(args.identity, key)
	}
	args.set(&args.user, s.text("ansible_user", "ansible_ssh_user"))
	s.arguments(&args, "ansible_ssh_common_args")
	s.arguments(&args, "ansible_ssh_extra_args")
	if exe := s.text("ansible_ssh_executable"); exe != "" && path.Base(exe) != "ssh" {
		s.refuse("ansible_ssh_executable", "is %s, which Certbook does not support", exe)
	}
	if v, defined := s.vars["ansible_ssh_common_args"]; (!defined || v == s.project.defaults["ansible_ssh_common_args"]) && args.jump == nil {
		s.bastion(&args)
	}
	if args.hostname != "" {
		address = args.hostname
	}
	if address != s.name {
		s.out.Address = schema.Text{Value: address, Pos: s.place("ansible_host", "ansible_ssh_host")}
	}
	s.out.SSH.User = schema.Text{Value: args.user, Pos: s.at}
	port(&s.out, args.port, "ansible_port", s.place("ansible_port", "ansible_ssh_port"))
	s.out.SSH.Identity = texts(s.place("ansible_private_key_file", "ansible_ssh_private_key_file"), args.identity...)
	s.out.SSH.Jump = texts(s.at, args.jump...)
	s.out.SSH.KnownHosts = texts(s.at, args.known...)
	if args.timeout == "" {
		args.timeout = text(s.vars["ansible_ssh_timeout"])
	}
	if seconds, err := strconv.ParseUint(args.timeout, 10, 16); err == nil && seconds > 0 {
		s.out.SSH.ConnectTimeout = new(schema.Duration(time.Duration(seconds) * time.Second))
	} else if args.timeout != "" {
		s.note(&s.inv.Remarks, s.place("ansible_ssh_timeout"), "the timeout is not used; want a number of seconds")
	}
}

var (
	unusedLogin = lazy.Regexp(`^(?:ansible_(?:ssh_pkcs11_provider|(?:ssh_)?private_key|paramiko_(?:host|port|user|private_key_file|proxy_command))|transport|(?:become|connection)_password_file)$`)

	// aboutConnection matches the variables of Ansible's plug-ins for connecting and for becoming root.
	aboutConnection = lazy.Regexp(`^ansible_(?:(?:ssh|libssh|paramiko|scp|sftp|sshpass|become|sudo|su|doas|control_path)(?:_\w+)?|host_key_checking|pipelining|timeout)$`)

	// usedSetting matches those of them that Certbook reads, apart from passwords.
	usedSetting = lazy.Regexp(`^ansible_(?:ssh_(?:host|port|user|private_key_file|(?:common_|extra_)?args|executable|timeout)|become(?:_method)?|(?:become|sudo)_(?:user|exe))$`)
)

// unsupported names the settings of the connection that have no effect.
func (s *settings) unsupported() {
	for name, v := range s.vars {
		switch {
		case !isSetting(name) && s.project.defaults[name] != v:
		case name != strings.ToLower(name) && !strings.HasPrefix(name, "certbook_"):
			s.note(&s.inv.Notes, v.Pos(), "%s is not used, nor would Ansible use it; write it in lower case", name)
		case unusedLogin().MatchString(name):
			s.note(&s.inv.Notes, v.Pos(), "%s is not used; docs/ssh.md says how Certbook logs in", name)
		case aboutConnection().MatchString(name) && !usedSetting().MatchString(name) && !password().MatchString(name):
			s.note(&s.inv.Remarks, v.Pos(), "%s has no effect in Certbook", name)
		}
	}
}

// arguments evaluates a variable that contains arguments of ssh.
func (s *settings) arguments(args *sshLine, name string) {
	value := s.text(name)
	words, err := shlex(value, false)
	if err != nil {
		s.refuse(name, "is not a valid command line: %v", err)
	} else if err = args.read(words, false); err != nil {
		s.refuse(name, "%v", err)
	}
	if len(args.ignored) > 0 {
		s.note(&s.inv.Remarks, s.place(name), "these options of ssh have no effect in Certbook: %s", strings.Join(args.ignored, ", "))
		args.ignored = nil
	}
}

// bastion adds the jump host that kubespray uses for the other hosts, if there is one.
func (s *settings) bastion(args *sshLine) {
	b, ok := s.hosts["bastion"]
	kubespray := slices.ContainsFunc([]string{"k8s_cluster", "k8s-cluster", "kube_control_plane", "kube-master"}, func(name string) bool { return s.groups[name] != nil })
	if !ok || !kubespray || s.name == "bastion" {
		return
	}
	h := s.inProject(b, s.with)
	s.out.Refused.Append(&h.Refused)
	address, port := h.Address.Value, ""
	if address == "" {
		address = b.name
	}
	if h.SSH.Port != 0 {
		port = strconv.Itoa(h.SSH.Port)
	}
	args.jump = []string{jumpTo(h.SSH.User.Value, address, port)}
}

// become evaluates how Ansible becomes root.
func (s *settings) become() {
	if enabled := s.text("ansible_become"); enabled != "" && !slices.Contains([]string{"y", "yes", "on", "1", "true", "t", "1.0"}, strings.ToLower(enabled)) {
		s.out.SSH.Sudo = "never"
		return
	}
	method := s.text("ansible_become_method")
	switch method[strings.LastIndexByte(method, '.')+1:] {
	case "", "sudo":
	case "doas":
		s.out.SSH.Sudo = "doas"
	default:
		s.refuse("ansible_become_method", "is %s; Certbook only supports sudo and doas", method)
	}
	if user := s.text("ansible_become_user", "ansible_sudo_user"); user != "" && user != "root" {
		s.refuse("ansible_become_user", "is %s; Certbook runs commands as root", user)
	}
	if exe := s.text("ansible_become_exe", "ansible_sudo_exe"); exe != "" && path.Base(exe) != cmp.Or(strings.TrimPrefix(s.out.SSH.Sudo, "never"), "sudo") {
		s.refuse("ansible_become_exe", "is %s; Certbook only supports sudo and doas in the PATH", exe)
	}
}

var password = lazy.Regexp(`^ansible_(?:\w+_)?pass(?:word|phrase)?$`)

// passwords reports passwords that are stored in plain text. Those of a piped inventory
// are used. For encrypted ones, the user is asked when necessary.
func (s *settings) passwords() {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.vars)), func(name string) bool { return !password().MatchString(name) })
	for _, name := range names {
		v := s.vars[name]
		value, err := s.value(v, 0)
		forSudo := strings.HasPrefix(name, "ansible_become_") || strings.HasPrefix(name, "ansible_sudo_")
		switch {
		case err != nil:
			hint := "log in with a key, or run on a terminal, where you can enter it"
			if forSudo {
				hint = "use --ask-sudo-pass, or store it as described in docs/secrets.md"
			}
			s.note(&s.inv.Notes, v.Pos(), "%s %v; %s", name, err, hint)
		case value == "":
		case s.piped && strings.HasSuffix(name, "passphrase"):
			s.note(&s.inv.Notes, v.Pos(), "%s is not used; load the key into an ssh-agent", name)
		case s.piped:
			secret, text := s.secrets[s.name], schema.Text{Value: value, Pos: s.at}
			if forSudo {
				secret.SudoPassword = text
			} else {
				secret.SSHPassword = text
			}
			s.secrets[s.name] = secret
		default:
			s.refusePlaintext(&s.out, name, v.Pos())
		}
	}
}

// certbookVars sets the variables for Certbook: certbook_NAME is the variable NAME.
func (s *settings) certbookVars() {
	for _, full := range slices.Sorted(maps.Keys(s.vars)) {
		name, ok := strings.CutPrefix(full, "certbook_")
		if !ok {
			continue
		}
		v := s.vars[full]
		if v.Node.Kind == yaml.ScalarNode {
			value, err := s.value(v, 0)
			if err != nil && full == overlaysVariable { // overlayFiles reports it.
				continue
			}
			if err != nil {
				s.refuse(full, "%v; write the value instead", err)
				continue
			}
			n := *v.Node
			n.Value = value
			if lower := strings.ToLower(value); n.Tag == "!!bool" || lower == "true" || lower == "false" { // INI files only have Python's booleans
				n.Tag, n.Style, n.Value = "!!bool", 0, lower
			}
			v.Node = &n
		}
		if s.out.Vars == nil {
			s.out.Vars = map[string]schema.Value{}
		}
		schema.CheckVariable(&s.Diagnostics, name, v.Pos())
		s.out.Vars[name] = v
	}
}

// refuse reports a variable with a value that Certbook does not support.
func (s *settings) refuse(name, format string, args ...any) {
	s.out.Refused.Add(s.place(name), "%s %s", name, fmt.Sprintf(format, args...))
}

// place returns the position of the last of these variables that the host has.
func (s *settings) place(names ...string) schema.Pos {
	at := s.at
	for _, name := range names {
		if v, ok := s.vars[name]; ok {
			at = v.Pos()
		}
	}
	return at
}

// trailingComment matches a comment in [group:vars], which Ansible takes for a part of the value.
var trailingComment = lazy.Regexp(`\s[#;][^/\\'"]*$`)

// text returns the value of a setting that has several names, of which the last one
// applies; "" if the host has none.
func (s *settings) text(names ...string) string {
	out := ""
	for _, name := range names {
		v, ok := s.vars[name]
		if !ok || v.IsNull() {
			continue
		}
		value, err := s.value(v, 0)
		if err != nil {
			s.refuse(name, "%v; write the value instead", err)
			continue
		}
		out = strings.TrimSpace(trailingComment().ReplaceAllString(value, ""))
	}
	return out
}
