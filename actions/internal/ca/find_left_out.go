package ca

import (
	"context"
	"slices"
	"strings"

	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// findLeftOut reports holders of a CA that a run does not reach.
type findLeftOut struct {
	Nodes []string `yaml:"nodes" required:"true" examples:"[[node-a, node-b]]" doc:"the nodes that the run reaches, by their names in the cluster"`
	Etcd  int      `yaml:"etcd" examples:"[3]" doc:"how many hosts of an external etcd it reaches"`
	Names []string `yaml:"names" default:"[ca, etcd-ca, front-proxy-ca]" doc:"the CAs that it changes"`
}

// FindLeftOutSpec describes the action find-left-out.
func FindLeftOutSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &findLeftOut{} },
		Summary: "report nodes and members of etcd that do not get an extended CA",
		Doc: `Compares the nodes of the cluster, and the servers of an external etcd in the flags of
kube-apiserver, with those of the run. Workers only matter for ca. It is also a finding
if the API does not answer. It changes nothing.`,
		Example: `- id: left_out
  action: find-left-out
  once: true
  with: {nodes: [node-a, node-b]}`,
	}
}

// Check implements engine.Action.
func (a *findLeftOut) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	report := func(what string) {
		res.Findings = append(res.Findings, engine.Finding{What: what,
			Cure: display.Message("run extend-ca again with all hosts in the groups masters, workers and etcd of the inventory, before the old certificate ends")})
	}
	layout, err := node.Survey(ctx, p)
	if err != nil {
		return res, err
	}
	if etcd := layout.Etcd; slices.Contains(a.Names, etcdCA) && etcd.External && etcd.CAFile != "" && len(etcd.Endpoints) > a.Etcd {
		report(display.Message("not all of these servers of etcd get the CA from this run: %s", display.Names(etcd.Endpoints, node.MaxNamed)))
	}
	if noCluster(p) {
		return res, nil
	}
	rows, err := list(ctx, p, "nodes", ".metadata.name", ".metadata.labels")
	if err != nil {
		report(display.Message("it is unknown whether all nodes get the CA from this run: %s", err.Error()))
	}
	var left []string
	for _, row := range rows {
		master := strings.Contains(row[1], "node-role.kubernetes.io/control-plane") || strings.Contains(row[1], "node-role.kubernetes.io/master")
		if !slices.Contains(a.Nodes, row[0]) && (master || slices.Contains(a.Names, clusterCA)) {
			left = append(left, row[0])
		}
	}
	if len(left) > 0 {
		report(display.Message("these nodes do not get the CA from this run: %s", display.Names(left, node.MaxNamed)))
	}
	return res, ctx.Err()
}
