package cli

import (
	"maps"
	"slices"

	"certbook/engine"
)

// actionGroup is a section of the list of actions.
type actionGroup struct {
	title string
	names []string
}

// buildingBlocks are the actions that are meant for playbooks and overlays of a site.
var buildingBlocks = []actionGroup{
	{"Basic actions", []string{"check-expiry", "backup-dir", "renew-certs", "gen-kubeconfig", "copy-file", "restart-service", "restart-container"}},
	{"Commands, files and requests", []string{"run-command", "write-file", "restore-dir", "http-request", "kube-object", "print"}},
	{"Conditions and waits", []string{"assert", "confirm", "maintenance-window", "postpone", "wait-for"}},
	{"Locks, health and verification", []string{"preflight", "lock-cluster", "health-gate", "wait-ready", "verify-certs", "check-cluster"}},
	{"More certificates, and external CAs", []string{"renew-kubelet-server", "renew-other-certs", "request-certs", "sign-certs", "install-certs"}},
}

const privateSteps = "Private steps of the built-in playbooks, which you rarely need in your own"

// groupActions returns all actions of a registry, with those first that most people need. A built-in
// action that is not among the building blocks counts as a private step of a shipped playbook.
func groupActions(registry engine.Registry) []actionGroup {
	plugins := actionGroup{title: "Plugins on this machine"}
	private := actionGroup{title: privateSteps}
	for _, name := range slices.Sorted(maps.Keys(registry)) {
		isBuildingBlock := slices.ContainsFunc(buildingBlocks, func(g actionGroup) bool { return slices.Contains(g.names, name) })
		switch {
		case registry[name].Program != "":
			plugins.names = append(plugins.names, name)
		case !isBuildingBlock:
			private.names = append(private.names, name)
		}
	}
	groups := slices.Clone(buildingBlocks)
	if len(plugins.names) > 0 {
		groups = append(groups, plugins)
	}
	return append(groups, private)
}
