package launch

import (
	"context"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/engine/host"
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

// warnOfUnconfinedCommands says before a run that its commands for the sandbox act on the real machine. They still run,
// because rehearsals in containers rely on that.
func (j *Job) warnOfUnconfinedCommands(ctx context.Context, plan *engine.Plan, m mode) {
	var steps []string
	var master string
	for _, step := range slices.Concat(plan.StepsOf("run-command"), plan.StepsOf("wait-for")) {
		_, hasCommand := step.Written.With["argv"]
		target := step.Host
		if on := step.Written.On; on != nil && !strings.Contains(on.Value, "${") { // An expression may name any master.
			target = on.Value
		}
		if hasCommand && j.isOfSandbox(target) && !slices.Contains(steps, step.Written.ID.Value) {
			steps, master = append(steps, step.Written.ID.Value), target
		}
	}
	if len(steps) == 0 {
		return
	}
	machine, err := j.cluster.dialer(j.docs.Inventory, nil).Dial(ctx, master) // All masters have the same kernel.
	simulated, isHost := machine.(*host.Host)
	if err != nil || !isHost {
		return // The run reports that.
	}
	defer simulated.Close()
	if reason := simulated.Unconfined(ctx); reason != "" {
		j.warnOfDocuments(m, display.Message("the commands of these steps act on this machine, not on the simulated hosts: "+
			"%s; the sandbox cannot confine them: %s", display.Names(steps, 8), reason))
	}
}

// isOfSandbox reports whether a host is a simulated master of 'certbook demo'.
func (j *Job) isOfSandbox(name string) bool {
	return system.IsSandbox(j.docs.Inventory.Hosts[name].Root)
}
