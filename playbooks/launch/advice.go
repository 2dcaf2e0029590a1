package launch

import (
	"cmp"
	"slices"

	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// next completes the commands that the reason of a failure names. Its step does not know how the hosts
// were given, and without that they would work on this machine.
func (j *Job) next(r *Result) (list []string) {
	if r.Outcome != Failed || r.Err == nil {
		return nil
	}
	for _, named := range advice.Quoted(r.Err.Error()) {
		isShipped := named.Verb != advice.VerbRun || slices.Contains(playbooks.Names(), named.Playbook)
		if whole := j.Scope().Complete(named); isShipped && whole != named {
			list = append(list, whole.After(cmp.Or(whole.Text, display.Message("for these hosts"))).String())
		}
	}
	return list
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
