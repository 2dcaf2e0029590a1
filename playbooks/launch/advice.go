package launch

import (
	"slices"
	"strings"

	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// named matches a command in the text of an error, with the condition before it and its playbook, if it
// has them.
var named = lazy.Regexp(`(; if [^;']*)?'(certbook (?:check|run|run ([a-z-]+)))'`)

// next completes the commands that the reason of a failure names. Its step does not know how the hosts
// were given, and without that they would work on this machine.
func (j *Job) next(r *Result) (list []string) {
	if r.Outcome != Failed || r.Err == nil {
		return nil
	}
	for _, m := range named().FindAllStringSubmatch(r.Err.Error(), -1) {
		conditional, command, playbook := m[1] != "", m[2], m[3]
		if command == "certbook run" {
			playbook = "renew"
		}
		if flags, ok := j.flagsFor(playbook); ok && flags != "" && (playbook == "" || slices.Contains(playbooks.Names(), playbook)) {
			text := display.Message("for these hosts: %s", command+flags)
			if conditional {
				text = display.Message("only in that case, for these hosts: %s", command+flags)
			}
			if !slices.Contains(list, text) {
				list = append(list, text)
			}
		}
	}
	return list
}

// flagsFor returns the flags with which 'certbook run' of a playbook reaches the hosts of this job, all
// of them, with a space in front. ok is false if the inventory lacks the hosts for it.
func (j *Job) flagsFor(playbook string) (flags string, ok bool) {
	o := j.cluster.opt
	argv := slices.Concat([]string{"certbook"}, o.Flags(o.Inventory), o.SudoFlags)
	add := func(flag string, values ...string) {
		for _, v := range values {
			if v != "" {
				argv = append(argv, flag, v)
			}
		}
	}
	if o.Root != "/" {
		add("--root", o.Root)
	}
	if playbook == j.docs.playbook.Name.Value { // overlays fit only one playbook
		add("-f", o.Overlays...)
		add("--vars", o.Vars...)
	}
	add("--age-identity", o.Identities...)
	add("--ssh-config", o.SSHConfig)
	workers, _ := j.docs.inventory.Members("workers")
	return strings.TrimPrefix(engine.Command{Argv: argv}.Line(), "certbook"), playbook != "kubelets" || len(workers) > 0
}

// excludedMasters returns how many masters of the inventory Limit leaves out.
func (j *Job) excludedMasters() (n int) {
	if j.cluster.opt.Limit == "" {
		return 0
	}
	selected := j.docs.inventory.Select(j.cluster.opt.Selection(), &schema.Diagnostics{}) // compiling reports errors
	masters, _ := j.docs.inventory.Members("masters")
	for _, name := range masters {
		if !slices.Contains(selected, name) {
			n++
		}
	}
	return n
}
