package workloads

import (
	"context"
	"slices"
	"strings"

	"certbook/actions/internal/pki"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// findOutsiders reports who loses access when a rotation drops the old key.
type findOutsiders struct {
	Names []string `yaml:"names" required:"true" examples:"[[ca]]" doc:"the output names of plan-rotation"`
}

// FindOutsidersSpec describes the action find-outsiders.
func FindOutsidersSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &findOutsiders{} },
		Summary: "report who outside the cluster needs new credentials before a rotation drops the old key",
		Doc: `Kubernetes keeps no list of the certificates and tokens that it has signed. For ca, this
action names the users and groups that roles are bound to; for sa, the Secrets with a
token outside of kube-system. It changes nothing.`,
		Example: `- id: outsiders
  action: find-outsiders
  once: true
  with: {names: [ca]}`,
	}
}

// Check implements engine.Action.
func (a *findOutsiders) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	report := func(what, cure string) { res.Findings = append(res.Findings, engine.Finding{What: what, Cure: cure}) }
	if slices.Contains(a.Names, pki.ClusterCA) {
		subjects, err := boundSubjects(ctx, p)
		if err != nil {
			return res, err
		}
		report(display.Message("kubeconfigs outside the nodes stop working at the stage drop; these need a new one: %s", display.Names(append([]string{"admin.conf"}, subjects...), manyNames)),
			display.Message("hand out /etc/kubernetes/admin.conf of a master again; make others there with 'kubeadm kubeconfig user'"))
	}
	if slices.Contains(a.Names, pki.EtcdCA) {
		report(display.Message("other clients of etcd, such as backups and monitoring, no longer trust it unless they read the masters' files"),
			display.Message("give them etcd/ca.crt, etcd/healthcheck-client.crt and its key from a master"))
	}
	if slices.Contains(a.Names, pki.SA) {
		secrets := []string{"'kubectl create token'"}
		if !noCluster(p) {
			rows, err := listWith(ctx, p, []string{"secrets", tokenSecrets + ",metadata.namespace!=kube-system"}, ".metadata.namespace", ".metadata.name")
			if err != nil {
				return res, err
			}
			for _, row := range rows {
				secrets = append(secrets, row[0]+"/"+row[1])
			}
		}
		report(display.Message("tokens outside the cluster stop working at the stage drop, if they are from: %s", display.Names(secrets, manyNames)),
			display.Message("create them again now, or copy them from their Secrets after the drop; give sa.pub to services that verify tokens"))
	}
	return res, nil
}

const manyNames = 5 * node.MaxNamed

// boundSubjects returns the users and groups that have a role, except those of Kubernetes itself.
func boundSubjects(ctx context.Context, p engine.Probe) (subjects []string, err error) {
	if noCluster(p) {
		return nil, nil
	}
	for _, kind := range []string{"clusterrolebindings", "rolebindings"} {
		rows, err := list(ctx, p, kind, `range .subjects[*]}{.kind}{" "}{.name}{"\n"}{end`)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			for line := range strings.Lines(row[0]) {
				kind, name, _ := strings.Cut(strings.TrimSpace(line), " ")
				if kind != "ServiceAccount" && !strings.HasPrefix(name, "system:") && !strings.HasPrefix(name, "kubeadm:") && name != "kube-apiserver-kubelet-client" {
					subjects = append(subjects, strings.ToLower(kind)+" "+name)
				}
			}
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects), nil
}
