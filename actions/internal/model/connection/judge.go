package connection

import (
	"slices"

	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/trust"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Kind says who connects to whom.
type Kind int

// These connections are tried on the hosts. The package access tries the user's own kubeconfig.
const (
	Admin         Kind = iota // admin.conf to the API
	Pod                       // a pod to the API, with a token that its kubelet has requested
	PodWithSecret             // a pod to the API, with the token in a Secret, as before Kubernetes 1.21
	NetworkPlugin             // a kubeconfig in /etc/cni/net.d to the API
	Kubelet                   // an API server to a kubelet
	AggregatedAPI             // an API server to an aggregated API
)

// Attempt is one connection that was tried. Its texts come from a host.
type Attempt struct {
	Reply
	Kind Kind
	Name string // It is the pod as NAMESPACE/NAME, the node, the file or the APIService.
	Fix  Fix
}

// Fix has the names that the advice for a refusal needs.
type Fix struct {
	Node string // The pod or the network plug-in is on this node.

	Namespace string
	Object    string // It is the Secret of a pod, the pod of a network plug-in, or the Service of an aggregated API.
	Pod       string // It is the pod that has the Secret.
	User      string // It is the user as which the API server connects to a kubelet.
}

// Judge returns a finding for each kind of refusal, and what could not be tried. Attempts that have ended alike, and
// need the same fix, are reported together.
func Judge(attempts []Attempt) (findings []engine.Finding, untried []trust.Untried) {
	var groups []Attempt
	names := map[Attempt][]string{}
	for _, a := range attempts {
		name := trust.Clip(a.Name)
		a.Name = ""
		if names[a] == nil {
			groups = append(groups, a)
		}
		names[a] = append(names[a], name)
	}
	for _, g := range groups {
		list := display.Names(slices.Compact(slices.Sorted(slices.Values(names[g]))), mostNames)
		switch g.Answer {
		case Accepted:
		case NotTried:
			untried = append(untried, trust.Untried{What: g.Kind.inFewWords(), Why: display.Message("%s: %s", list, g.Reason)})
		default:
			findings = append(findings, g.finding(list))
		}
	}
	return findings, untried
}

const mostNames = 8

func (k Kind) inFewWords() string {
	return map[Kind]string{
		Admin:         display.Message("the API server's connections"),
		Pod:           display.Message("the tokens of pods"),
		PodWithSecret: display.Message("the tokens of pods"),
		NetworkPlugin: display.Message("the network plug-in"),
		Kubelet:       display.Message("some kubelets"),
		AggregatedAPI: display.Message("an aggregated API"),
	}[k]
}

// finding describes the refusal of the connections with some names.
func (a Attempt) finding(names string) engine.Finding {
	answer := string(a.Answer)
	switch a.Kind {
	case Admin:
		return a.adminFinding()
	case Kubelet:
		what := display.Message("the API server cannot use the kubelet of %s (%s), so kubectl logs and exec fail there", names, answer)
		return engine.Finding{Code: codes.KubeletRefused, What: what, Cure: a.kubeletCure(names)}
	case AggregatedAPI:
		what := display.Message("the API server cannot use the aggregated API %s (%s)", names, answer)
		return engine.Finding{Code: codes.AggregatedAPIRefused, What: what, Cure: a.aggregatedCure(names)}
	case NetworkPlugin:
		what := display.Message("the network plug-in is refused with the token and the CA in %s (%s), so new pods get no network", names, answer)
		return engine.Finding{Code: codes.TokenRefused, What: what, Cure: a.pluginCure()}
	}
	return a.podFinding(names)
}

// restoreBinding also works if the binding exists, and was changed.
const restoreBinding = "kubectl --kubeconfig /etc/kubernetes/super-admin.conf create clusterrolebinding kubeadm:cluster-admins " +
	"--clusterrole cluster-admin --group kubeadm:cluster-admins --dry-run=client -o yaml | " +
	"kubectl --kubeconfig /etc/kubernetes/super-admin.conf auth reconcile -f -"

func (a Attempt) adminFinding() engine.Finding {
	if a.Answer == Forbidden {
		return engine.Finding{
			Code: codes.AdminRefused,
			What: display.Message("admin.conf lacks the rights of an administrator (Forbidden), because the ClusterRoleBinding kubeadm:cluster-admins is gone or was changed"),
			Cure: display.Message("if nobody has done that to revoke a leaked admin.conf, restore the binding, as root on the master that has super-admin.conf: '%s'; "+
				"if none has that file, 'kubeadm init phase kubeconfig super-admin' makes it", restoreBinding),
		}
	}
	return engine.Finding{
		Code: codes.AdminRefused,
		What: display.Message("the API server does not accept the certificate in admin.conf (%s)", string(a.Answer)),
		Cure: display.Message("let --client-ca-file of kube-apiserver name the cluster's ca.crt; 'grep client-ca-file /etc/kubernetes/manifests/kube-apiserver.yaml' shows that flag"),
	}
}

func (a Attempt) podFinding(pods string) engine.Finding {
	if a.Answer != Unauthorized {
		return engine.Finding{
			Code: codes.TokenRefused,
			What: display.Message("these pods have a copy of the CA with which they refuse the API server (%s): %s", string(a.Answer), pods),
			Cure: display.Message("make sure that kube-controller-manager runs with the cluster's ca.crt as its --root-ca-file; then run 'systemctl restart kubelet' on %s, "+
				"and restart the pods that read the CA only once", a.Fix.Node),
		}
	}
	finding := engine.Finding{
		Code: codes.TokenRefused,
		What: display.Message("the API server refuses the tokens of these pods (Unauthorized), as after a change of sa.key: %s", pods),
		Cure: display.Message("run 'systemctl restart kubelet' on %s, which gives its pods new tokens; then restart the pods that read their token only once", a.Fix.Node),
	}
	if a.Kind == PodWithSecret {
		finding.Cure = display.Message("have the token signed again, and restart the pod: '%s; %s'",
			a.Fix.kubectl("delete", "secret", a.Fix.Object, "--ignore-not-found"), a.Fix.kubectl("delete", "pod", a.Fix.Pod))
	}
	return finding
}

func (a Attempt) pluginCure() string {
	if a.Fix.Object == "" {
		return display.Message("restart the pod of the network plug-in on %s, which writes that file; '%s' lists the pods there",
			a.Fix.Node, command("kubectl", "get", "pods", "-A", "--field-selector", "spec.nodeName="+a.Fix.Node))
	}
	return display.Message("restart the pod of the network plug-in, which writes that file: '%s'", a.Fix.kubectl("delete", "pod", a.Fix.Object))
}

func (a Attempt) kubeletCure(nodes string) string {
	switch a.Answer {
	case Unauthorized:
		return display.Message("on %s, let authentication.x509.clientCAFile in /var/lib/kubelet/config.yaml name the cluster's ca.crt, and run 'systemctl restart kubelet'", nodes)
	case Forbidden:
		return display.Message("give the API server the right to use kubelets: '%s'",
			command("kubectl", "create", "clusterrolebinding", "apiserver-kubelet-api-admin", "--clusterrole", "system:kubelet-api-admin", "--user", a.Fix.User))
	case NoCertificate:
		return display.Message("approve the requests of %s for serving certificates: 'kubectl get csr' lists them, and 'kubectl certificate approve NAME' approves one", nodes)
	}
	return display.Message("kube-apiserver verifies kubelets with --kubelet-certificate-authority, so each needs a serving certificate from that CA; on %s, "+
		"set serverTLSBootstrap: true in /var/lib/kubelet/config.yaml and run 'systemctl restart kubelet'; then approve the request that 'kubectl get csr' lists", nodes)
}

func (a Attempt) aggregatedCure(api string) string {
	pods := a.Fix.kubectl("get", "endpoints", a.Fix.Object) + ` -o "jsonpath={..targetRef.name}"`
	restart := a.Fix.kubectl("delete", "pod") + " $(" + pods + ")"
	if a.Answer == Unauthorized {
		return display.Message("it does not accept front-proxy-client.crt; restart its pods, so that they read the front proxy's CA again: '%s'", restart)
	}
	return display.Message("give it a valid certificate for %s from the CA in the caBundle of the APIService %s, or correct that caBundle; then restart its pods: '%s'",
		a.Fix.Object+"."+a.Fix.Namespace+".svc", api, restart)
}

// kubectl returns a command for the namespace of the fix.
func (f Fix) kubectl(args ...string) string {
	return command(append([]string{"kubectl", "-n", f.Namespace}, args...)...)
}

func command(words ...string) string { return display.Line(string(advice.Join(words...))) }
