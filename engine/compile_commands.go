package engine

import (
	"cmp"
	"slices"

	"certbook/engine/internal/doubts"
	"certbook/schema"
	"certbook/schema/display"
)

// This file keeps what package doubts has to know about the commands of a step.

// recordCommands records the commands of a step. args has the values of the expressions that need no run.
func recordCommands(step *PlannedStep, args map[string]schema.Value, bound *boundStep) {
	for _, field := range schema.Fields(step.spec.Arguments()) {
		if !field.Command {
			continue
		}
		command := doubts.Command{Argv: wordsOf(args[field.Name]), Env: wordsOf(args["env"])}
		if stdin := args["stdin"]; stdin.Node != nil {
			command.Stdin = stdin.Node.Value
		}
		bound.usesDefaultKubeconfig = bound.usesDefaultKubeconfig || command.UsesDefaultKubeconfig()
		if bound.commands == nil {
			bound.commands = map[string]doubts.Command{}
		}
		bound.commands[field.Name] = command
	}
}

// KubeconfigWarnings names the steps that run kubectl or helm on a local host without choosing a kubeconfig. They are
// for a user who has set KUBECONFIG, which only commands on the controller inherit.
func (p *Plan) KubeconfigWarnings() (warnings []string) {
	usesDefault := func(bound *boundStep) bool { return bound != nil && bound.usesDefaultKubeconfig }
	isWanted := func(step *PlannedStep) bool { return slices.ContainsFunc(step.bounds(), usesDefault) }
	p.visit(isWanted, func(host string, step *PlannedStep, bound *boundStep) {
		if usesDefault(bound) && p.Hosts[cmp.Or(step.On, host)].isLocal {
			warnings = appendNew(warnings, display.Message("%s: the step %s does not get your KUBECONFIG, so it uses ~/.kube/config, "+
				"which may be for another cluster; add --kubeconfig=FILE to its command", step.pos, step.ID))
		}
	})
	return warnings
}
