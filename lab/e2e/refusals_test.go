//go:build e2e

package e2e_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// refusedConnections returns the situations in which all certificates are valid, and somebody is refused all the same.
func refusedConnections() []situation {
	list := []situation{{
		name:    "outside-name-not-in-the-certificate",
		reports: []string{"kubernetes/kubernetes#48680"},
		arrange: func(t *testing.T, p *person) {
			name := fmt.Sprintf("api-%d.example", time.Now().Unix()) // An earlier round may have added its name.
			require.Zero(t, p.types(t, "sed -i 's/^    server: .*/&\\n    tls-server-name: "+name+"/' .kube/config").code)
		},
		cause: "is not valid for api-",
		act:   runsAdvice("certbook run renew"),
	}, {
		name: "kubeconfig-of-a-node",
		arrange: func(t *testing.T, p *person) {
			text := shell(t, lab.Nodes[0], "kubectl --kubeconfig /etc/kubernetes/kubelet.conf config view --raw --flatten")
			require.NoError(t, os.WriteFile(filepath.Join(p.home, ".kube", "config"), []byte(text), 0o600))
		},
		cause: "logs in as system:node:",
		act: func(t *testing.T, p *person, first reply) {
			require.NotRegexp(t, `on m\d: add a context`, first.words(), "the file is on the person's machine")
			typesAdvice("certbook kubeconfig")(t, p, first)
		},
	}, {
		name:            "binding-of-admin.conf-deleted",
		reports:         []string{"kubernetes/kubeadm#3308"},
		needsSuperAdmin: true,
		arrange: func(t *testing.T, p *person) {
			require.Zero(t, p.types(t, "kubectl delete clusterrolebinding kubeadm:cluster-admins --wait=false").code)
		},
		cause: "kubeadm:cluster-admins is gone",
		act:   pastes("kubectl --kubeconfig /etc/kubernetes/super-admin.conf"),
	}, {
		name:    "kubelet-trusts-another-ca",
		arrange: func(t *testing.T, _ *person) { setClientCA(t, pki+"front-proxy-ca.crt") },
		cause:   "clientCAFile",
		act:     func(t *testing.T, _ *person, _ reply) { setClientCA(t, pki+"ca.crt") },
	}, {
		name:      "pods-keep-old-tokens",
		reports:   []string{"kubernetes/kubernetes#61583"},
		needsLife: true,
		arrange: func(t *testing.T, _ *person) {
			key := shell(t, lab.Nodes[0], "openssl genrsa -traditional 2048 2>/dev/null")
			for _, n := range lab.Nodes {
				_, err := lab.Pipe(t.Context(), n, strings.NewReader(key), "sh", "-ec", "cd "+pki+"; cat >sa.key; openssl pkey -in sa.key -pubout >sa.pub")
				require.NoError(t, err)
			}
			reboot(t, lab.Nodes...)
			requireAllReport(t)
		},
		cause: "refuses the tokens of these pods",
		act:   replacesTokens,
	}, {
		name:      "aggregated-api-has-another-ca",
		needsLife: true,
		arrange: func(t *testing.T, _ *person) {
			patchAggregated(t, fmt.Sprintf(`{"insecureSkipTLSVerify":false,"caBundle":%q}`, shell(t, lab.Nodes[0], "base64 -w0 "+pki+"ca.crt")))
		},
		cause: "aggregated API v1.life.certbook (x509",
		act: func(t *testing.T, _ *person, _ reply) {
			patchAggregated(t, `{"insecureSkipTLSVerify":true,"caBundle":null}`)
		},
	}}
	for i := range list {
		list[i].who, list[i].isRefusal = onThisMachine, true
	}
	return list
}

// otherCAInClusterInfo keeps nodes from joining. Its repair must not warn of the pods, whose CA stays as it is.
func otherCAInClusterInfo() situation {
	return situation{
		name:      "cluster-info-has-another-ca",
		reports:   []string{"kubernetes/kubernetes#131080"},
		needsLife: true,
		who:       onThisMachine,
		arrange: func(t *testing.T, _ *person) {
			shell(t, lab.Nodes[0], `export KUBECONFIG=/etc/kubernetes/admin.conf; other=$(base64 -w0 `+pki+`front-proxy-ca.crt)
kubectl -n kube-public get configmap cluster-info -o json | sed "s|\(certificate-authority-data: \)[A-Za-z0-9+/=]*|\1$other|" | kubectl replace -f -`)
		},
	}
}

// setClientCA lets the kubelet of the first master accept the clients of one CA.
func setClientCA(t *testing.T, file string) {
	shell(t, lab.Nodes[0], "sed -i 's|clientCAFile: .*|clientCAFile: "+file+"|' /var/lib/kubelet/config.yaml; systemctl restart kubelet")
	requireAllReport(t)
}

func patchAggregated(t *testing.T, spec string) {
	_, err := lab.Kubectl(t.Context(), "patch", "apiservice", "v1.life.certbook", "--type", "merge", "--patch", `{"spec":`+spec+`}`)
	require.NoError(t, err)
}

// typesAdvice returns a person's act of pasting the advised command with this beginning into their own terminal.
func typesAdvice(beginning string) func(*testing.T, *person, reply) {
	return func(t *testing.T, p *person, first reply) {
		require.Zero(t, p.types(t, first.advice(t, beginning)).code)
	}
}

// replacesTokens follows the advice for refused tokens. That depends on whether they are in Secrets, as before 1.21.
func replacesTokens(t *testing.T, p *person, first reply) {
	if strings.Contains(first.words(), "systemctl restart kubelet") {
		shell(t, lab.Workers[0], first.advice(t, "systemctl"))
	}
	if strings.Contains(first.words(), "signed again") {
		typesAdvice("kubectl get secrets")(t, p, first)
		typesAdvice("kubectl -n kube-system rollout restart")(t, p, first)
		require.Zero(t, p.types(t, "kubectl rollout restart deployments").code) // These are the other pods that use the API.
	}
	eventually(t, func() error { return p.tryConnections(t) })
	within(t, patience, func() error { // The kubelet gives one pod after the other its token.
		if check := p.types(t, p.check()); check.code != 0 {
			return errors.New(check.screen)
		}
		return nil
	})
}

// breakConnection is the second half of a round of the generator. It takes one of the situations that fit the lab.
func breakConnection(t *testing.T, r *rand.Rand) {
	s := pick(r, slices.DeleteFunc(refusedConnections(), func(s situation) bool { return !s.fits(lab.Options) }))
	t.Logf("then: %s", s.name)
	s.try(t)
}

// tryConnections lets kubectl judge the person's kubeconfig, the kubelets, a pod's requests and the aggregated API. Only a
// lab with life has the last two.
func (p *person) tryConnections(t *testing.T) error {
	// Older versions let a node list the nodes, but none lets it list the namespaces.
	if kubectl := p.types(t, "kubectl get namespaces --request-timeout=20s"); kubectl.code != 0 {
		return errors.New(kubectl.screen)
	}
	for _, n := range everyNode() {
		request := []string{"logs", "--tail=1", "-n", "kube-system", "kube-scheduler-" + n.Name}
		if slices.Contains(lab.Workers, n) { // It may have no pod. This request takes the same way as one for a log.
			request = []string{"get", "--raw", "/api/v1/nodes/" + n.Name + "/proxy/healthz"}
		}
		if _, err := lab.Kubectl(t.Context(), append(request, "--request-timeout=10s")...); err != nil {
			return err
		}
	}
	if lab.Life {
		return lab.Alive(t.Context())
	}
	return nil
}

// check returns the command with which the person checks the cluster.
func (p *person) check() string { return strings.Replace(p.repair, "repair --yes", "check", 1) }

// requireCheckAgrees waits until the connections work, or until one does not. The check must then end with 0 exactly if they do.
func requireCheckAgrees(t *testing.T, p *person, works bool) {
	t.Helper()
	eventually(t, func() error {
		if err := p.tryConnections(t); (err == nil) != works {
			return errors.Join(fmt.Errorf("want connections that work: %t", works), err)
		}
		return nil
	})
	require.Equal(t, works, p.types(t, p.check()).code == 0, "the check must agree with kubectl")
}

// lifeLayouts returns the labs for the situations that need pods. Those of 1.20 have their tokens in Secrets.
func lifeLayouts() []cluster.Options {
	return []cluster.Options{{Version: cluster.QuickOldVersion, Masters: 1, Life: true}, {Version: cluster.Versions()[0], Masters: 1, Life: true}}
}
