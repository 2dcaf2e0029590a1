package renew

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/actions/replaced"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// printing stands for a kubeadm that prints the kubeconfig in NEW.
const printing = `#!/bin/sh
[ "$1" != version ] || { echo v1.34.3; exit; }
cat NEW/kubeconfig
`

const admin, kubeletConf, rotated = "/etc/kubernetes/admin.conf", "/etc/kubernetes/kubelet.conf", "/var/lib/kubelet/pki/kubelet-client-current.pem"

// TestGenKubeconfig only replaces a file with a right one.
func TestGenKubeconfig(t *testing.T) {
	const soon = 3*nodetest.Day + time.Hour
	now := time.Now()
	for name, c := range map[string]struct {
		kubeconfig string        // the argument name
		left       time.Duration // until the old certificate expires; 0 for no file
		cn, group  string        // of the new one
		foreign    bool          // the new one is signed by another CA
		from, err  string
	}{
		"missing":         {kubeconfig: "admin", cn: "kubernetes-admin", group: "kubeadm:cluster-admins", from: "missing"},
		"due":             {kubeconfig: "admin", left: soon, cn: "kubernetes-admin", from: "due (3d left)"},
		"valid":           {kubeconfig: "admin", left: 90 * nodetest.Day},
		"another user":    {kubeconfig: "admin", cn: "root", group: "kubeadm:cluster-admins", from: "missing", err: "the subject is different"},
		"another group":   {kubeconfig: "admin", cn: "kubernetes-admin", group: "system:masters", from: "missing", err: "the organization is now system:masters"},
		"another CA":      {kubeconfig: "admin", cn: "kubernetes-admin", group: "kubeadm:cluster-admins", foreign: true, from: "missing", err: "nothing was replaced: "},
		"kubelet":         {kubeconfig: "kubelet", left: soon, cn: "system:node:m1", group: "system:nodes", from: "due (3d left)"},
		"another node":    {kubeconfig: "kubelet", left: soon, cn: "system:node:m2", group: "system:nodes", from: "due (3d left)", err: "the subject is different"},
		"kubelet, but ok": {kubeconfig: "kubelet", left: 365 * nodetest.Day},
	} {
		t.Run(name, func(t *testing.T) {
			file := "/etc/kubernetes/" + c.kubeconfig + ".conf"
			h, at := masterWith(t, printing, now, func(n *nodetest.FakeNode, ca nodetest.Pair) {
				issue := func(ca nodetest.Pair, cn, group string, end time.Duration) nodetest.Pair {
					template := kubetest.Leaf(t, cn)
					if group != "" {
						template.Subject.Organization = []string{group}
					}
					template.NotBefore, template.NotAfter = now.Add(end-365*nodetest.Day), now.Add(end)
					return nodetest.Pair(kubetest.Issue(t, kubetest.Signer(ca), template))
				}
				signer := ca
				if c.foreign {
					signer = nodetest.Issue(t, nil, "kubernetes", now.Add(-time.Hour), now.Add(900*nodetest.Day))
				}
				n.Put("/new/kubeconfig", []byte(nodetest.Kubeconfig(t, ca, issue(signer, c.cn, c.group, 365*nodetest.Day), "new", c.cn)))
				switch {
				case c.left == 0:
					n.Delete(file)
				case file == kubeletConf:
					p := issue(ca, "system:node:m1", "system:nodes", c.left)
					n.Put(rotated, append(p.CertPEM(), p.KeyPEM(t)...))
				default:
					n.Put(file, []byte(nodetest.Kubeconfig(t, ca, issue(ca, "kubernetes-admin", "", c.left), "old", "kubernetes-admin")))
				}
			})
			before, _ := os.ReadFile(at(file))
			a := &GenKubeconfig{Name: c.kubeconfig, Before: schema.Duration(30 * nodetest.Day), Rotate: true, workspace: engine.Workspace{Run: "run", Step: "step"}}
			if c.from == "" {
				nodetest.RequireClean(t, a, h)
				return
			}
			res, err := a.Check(t.Context(), h)
			require.NoError(t, err)
			require.Len(t, res.Changes, 1)
			require.Equal(t, c.from, res.Changes[0].From)
			if c.err != "" {
				require.ErrorContains(t, a.Apply(t.Context(), h), c.err)
			} else {
				nodetest.RunStep(t, a, h)
				server := "https://172.30.0.11:6443"
				if c.kubeconfig == "admin" && c.left != 0 {
					server = "https://old:6443"
				}
				require.Contains(t, nodetest.Text(t, at(file)), server, "the old file's, or that of kubelet.conf")
			}
			require.NoDirExists(t, at(a.workspace.Scratch()), "it had private keys")
			require.NoError(t, a.Revert(t.Context(), h))
			after, _ := os.ReadFile(at(file))
			require.Equal(t, string(before), string(after))
		})
	}
}

// TestGenKubeconfigFailingRequests: whichever request fails, the step has either finished, or a
// rollback restores the old file.
func TestGenKubeconfigFailingRequests(t *testing.T) {
	now := time.Now()
	for kubeconfig, subject := range map[string]pkix.Name{
		"admin":   {CommonName: "kubernetes-admin", Organization: []string{"kubeadm:cluster-admins"}},
		"kubelet": {CommonName: "system:node:m1", Organization: []string{"system:nodes"}},
	} {
		nodetest.EachFailure(t, func(failing func(engine.Host) engine.Host) error {
			h, at := masterWith(t, printing, now, func(n *nodetest.FakeNode, ca nodetest.Pair) {
				issue := func(end time.Duration) nodetest.Pair {
					template := kubetest.Leaf(t, subject.CommonName)
					template.Subject, template.NotBefore, template.NotAfter = subject, now.Add(-time.Hour), now.Add(end)
					return nodetest.Pair(kubetest.Issue(t, kubetest.Signer(ca), template))
				}
				old := issue(3 * nodetest.Day)
				n.Put(admin, []byte(nodetest.Kubeconfig(t, ca, old, "old", "u")))
				n.Put(rotated, append(old.CertPEM(), old.KeyPEM(t)...))
				n.Put("/new/kubeconfig", []byte(nodetest.Kubeconfig(t, ca, issue(365*nodetest.Day), "new", "u")))
			})
			files := func() string {
				return nodetest.Text(t, at(admin)) + nodetest.Text(t, at(kubeletConf)) + nodetest.Text(t, at(rotated))
			}
			before := files()
			a := &GenKubeconfig{Name: kubeconfig, Before: schema.Duration(30 * nodetest.Day), Rotate: true, workspace: engine.Workspace{Run: "run", Step: "step"}}
			err := a.Apply(t.Context(), failing(h))
			if err == nil {
				res, err := a.Check(t.Context(), h)
				require.NoError(t, err)
				require.Empty(t, res.Changes)
				require.NoDirExists(t, at(a.workspace.Scratch()), "it had private keys")
				return nil
			}
			require.NoError(t, a.Revert(t.Context(), h))
			require.Equal(t, before, files(), "%s: %v", kubeconfig, err)
			return err
		})
	}
}

// TestGenKubeconfigRepoints makes a kubelet.conf with its own certificate refer to the one that
// the kubelet rotates, without a new certificate. An expired one is not restored.
func TestGenKubeconfigRepoints(t *testing.T) {
	now := time.Now()
	h, at := masterWith(t, "#!/bin/sh\nexit 1\n", now, func(n *nodetest.FakeNode, ca nodetest.Pair) {
		old := nodetest.IssueFor(t, &ca, "system:node:m1", now.Add(-9*nodetest.Day), now.Add(-nodetest.Day), x509.ExtKeyUsageClientAuth)
		n.Put(kubeletConf, []byte(nodetest.Kubeconfig(t, ca, old, "k", "u")))
	})
	a := &GenKubeconfig{Name: "kubelet", Before: schema.Duration(30 * nodetest.Day), Rotate: true, workspace: engine.Workspace{Run: "run", Step: "step"}}
	nodetest.RunStep(t, a, h)
	require.Contains(t, nodetest.Text(t, at(kubeletConf)), "client-certificate: "+rotated)
	pems, err := filepath.Glob(filepath.Dir(at(rotated)) + "/*.pem")
	require.NoError(t, err)
	require.Len(t, pems, 2, "the link and its target")
	require.ErrorIs(t, a.Revert(t.Context(), h), replaced.ErrNotRestored)
}

// TestGenKubeconfigArguments finds mistakes before connecting to any host.
func TestGenKubeconfigArguments(t *testing.T) {
	for want, a := range map[string]GenKubeconfig{
		"":                                       {Name: "admin", Path: "/root/.kube/config", Server: "https://10.0.0.1:6443"},
		`name: "../x" is not a name`:             {Name: "../x"},
		`path: "x.conf" is not an absolute path`: {Name: "admin", Path: "x.conf"},
		`client_name: the common name is required for "ci"`: {Name: "ci"},
		`server: "https://a b" is not a URL`:                {Name: "admin", Server: "https://a b"},
	} {
		if want == "" {
			require.NoError(t, a.Validate())
		} else {
			require.EqualError(t, a.Validate(), want)
		}
	}
	require.NoError(t, (&GenKubeconfig{Name: "ci", ClientName: "ci-bot"}).Validate())
	require.NoError(t, (&GenKubeconfig{Name: "kubelet"}).Validate())
}
