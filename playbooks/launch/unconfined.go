package launch

import (
	"certbook/engine"
	"certbook/engine/system"
	"certbook/schema"
	"certbook/schema/display"
)

// rootsOutsideSandbox returns, by host, the root directories whose services are the real ones of this machine.
func rootsOutsideSandbox(inventory *schema.Inventory) (roots map[string]string) {
	for name, h := range inventory.Hosts {
		root := system.RootOutsideSandbox(h.Root)
		if root == "" {
			continue
		}
		if roots == nil {
			roots = map[string]string{}
		}
		roots[name] = root
	}
	return roots
}

// warnOfRealServices says that a root directory only redirects files. The engine refuses restarts there, but it cannot
// know what a command does.
func (j *Job) warnOfRealServices(plan *engine.Plan) {
	var roots []string
	for _, name := range plan.HostNames() {
		if root := j.docs.Inventory.Hosts[name].Root; system.RootOutsideSandbox(root) != "" {
			roots = append(roots, root)
		}
	}
	if len(roots) > 0 {
		j.warn(display.Message("only the files are taken from %s; services, containers and commands are the real ones of this machine",
			display.Names(roots, 3)))
	}
}
