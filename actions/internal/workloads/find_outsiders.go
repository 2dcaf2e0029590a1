package workloads

import (
	"context"
	"slices"
	"strings"

	"certbook/actions/internal/kubeapi"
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

// maxOutsiders is how many users or Secrets a finding names. Each needs attention, so it is more than usual.
const maxOutsiders = 5 * node.MaxNamed

// Check implements engine.Action.
func (a *findOutsiders) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	if slices.Contains(a.Names, pki.ClusterCA) {
		subjects, err := boundSubjects(ctx, p)
		if err != nil {
			return res, err
		}
		users := display.Names(append([]string{"admin.conf"}, subjects...), maxOutsiders)
		res.Findings = append(res.Findings, engine.Finding{
			What: display.Message("kubeconfigs outside the nodes stop working at the stage drop; these need a new one: %s", users),
			Cure: display.Message("hand out /etc/kubernetes/admin.conf of a master again; make others there with 'kubeadm kubeconfig user'"),
		})
	}
	if slices.Contains(a.Names, pki.EtcdCA) {
		res.Findings = append(res.Findings, engine.Finding{
			What: display.Message("other clients of etcd, such as backups and monitoring, no longer trust it unless they read the masters' files"),
			Cure: display.Message("give them etcd/ca.crt, etcd/healthcheck-client.crt and its key from a master"),
		})
	}
	if slices.Contains(a.Names, pki.SA) {
		secrets, err := usersTokenSecrets(ctx, p)
		if err != nil {
			return res, err
		}
		origins := display.Names(append([]string{"'kubectl create token'"}, secrets...), maxOutsiders)
		res.Findings = append(res.Findings, engine.Finding{
			What: display.Message("tokens outside the cluster stop working at the stage drop, if they are from: %s", origins),
			Cure: display.Message("create them again now, or copy them from their Secrets after the drop; give sa.pub to services that verify tokens"),
		})
	}
	return res, nil
}

// usersTokenSecrets returns the Secrets with a token outside of kube-system, from which users may have copied it.
func usersTokenSecrets(ctx context.Context, p engine.Probe) (names []string, err error) {
	if kubeapi.Simulated(p) {
		return nil, nil
	}
	secrets := tokenSecrets
	secrets.Where += ",metadata.namespace!=kube-system"
	rows, err := kubeapi.Admin(p).Fields(ctx, secrets, ".metadata.namespace", ".metadata.name")
	for _, row := range rows {
		names = append(names, object{row[0], row[1]}.String())
	}
	return names, err
}

// boundSubjects returns the users and groups that have a role, except those of Kubernetes itself.
func boundSubjects(ctx context.Context, p engine.Probe) (subjects []string, err error) {
	if kubeapi.Simulated(p) {
		return nil, nil
	}
	const lineForEachSubject = `range .subjects[*]}{.kind}{" "}{.name}{"\n"}{end`
	for _, kinds := range []string{"clusterrolebindings", "rolebindings"} {
		rows, err := kubeapi.Admin(p).Fields(ctx, kubeapi.Selection{Kinds: kinds}, lineForEachSubject)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			for line := range strings.Lines(row[0]) {
				kind, name, _ := strings.Cut(strings.TrimSpace(line), " ")
				if kind != "ServiceAccount" && !isBuiltIn(name) {
					subjects = append(subjects, strings.ToLower(kind)+" "+name)
				}
			}
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects), nil
}

// isBuiltIn reports whether Kubernetes or kubeadm has made a user or a group.
func isBuiltIn(name string) bool {
	hasPrefix := strings.HasPrefix(name, "system:") || strings.HasPrefix(name, "kubeadm:")
	return hasPrefix || name == "kube-apiserver-kubelet-client"
}
