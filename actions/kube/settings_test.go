package kube

import (
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

func TestKubeconfigsThatClientsRefuse(t *testing.T) {
	const embedCA = "set-cluster kubernetes --certificate-authority=" + pkiDir + "ca.crt --embed-certs"
	const currentContext = "current-context: system:kube-scheduler@kubernetes\n"
	addToCluster := func(h *host, line string) { h.edit(t, schedulerConf, "    server: ", "    "+line+"\n    server: ") }
	addToUser := func(h *host, line string) { h.edit(t, schedulerConf, "  user:\n", "  user:\n    "+line+"\n") }
	referToCA := func(h *host, ca kubetest.Signer) {
		h.setCopyOfCA(t, schedulerConf, "certificate-authority: trusted.crt")
		h.put("/etc/kubernetes/trusted.crt", ca.PEM())
	}
	corp := kubetest.NewCA(t, "Corp CA")
	for name, c := range map[string]struct {
		change    func(h *host)
		what, fix string // both are "" if clients accept the file
	}{
		"no current context": {func(h *host) { h.edit(t, schedulerConf, currentContext, "") },
			"has no current-context", "use-context system:kube-scheduler@kubernetes"},
		"plain HTTP": {func(h *host) { h.edit(t, schedulerConf, "https://", "http://") },
			"is no https URL", "set-cluster kubernetes --server=https://172.30.0.10:6443"},
		"no server": {func(h *host) { h.edit(t, schedulerConf, ownServer, "''") },
			"is no https URL", "--server=https://172.30.0.10:6443"},
		"a server without a scheme": {change: func(h *host) { h.edit(t, schedulerConf, "https://", "") }},
		"two CAs": {func(h *host) { addToCluster(h, "certificate-authority: pki/ca.crt") },
			"both certificate-authority-data and certificate-authority,", embedCA},
		"an embedded CA, and no verification": {func(h *host) { addToCluster(h, "insecure-skip-tls-verify: true") },
			"both certificate-authority and insecure-skip-tls-verify", embedCA},
		"the file of a CA, and no verification": {func(h *host) { referToCA(h, h.ca); addToCluster(h, "insecure-skip-tls-verify: true") },
			"both certificate-authority and insecure-skip-tls-verify", embedCA},
		"only no verification": {change: func(h *host) { h.setCopyOfCA(t, schedulerConf, "insecure-skip-tls-verify: true") }},
		"two certificates": {func(h *host) { addToUser(h, "client-certificate: /a.crt") },
			"both client-certificate-data and client-certificate,", "unset users.system:kube-scheduler.client-certificate"},
		"two keys": {func(h *host) { addToUser(h, "client-key: /a.key") },
			"both client-key-data and client-key,", "unset users.system:kube-scheduler.client-key"},
		"the file of a foreign CA": {func(h *host) { referToCA(h, corp) }, "refers to trusted.crt, which lacks the CA", embedCA},
		"the file of the CA":       {change: func(h *host) { referToCA(h, h.ca) }},
		"the file of the CA's key under another name": {change: func(h *host) {
			referToCA(h, signedAgain(t, h.ca, func(c *x509.Certificate) { c.RawSubject, c.Subject.CommonName = nil, "renamed" }))
		}},
		"the file of the signer of another served certificate": {change: func(h *host) {
			referToCA(h, corp)
			h.flag(apiManifest, "--tls-sni-cert-key=/srv/sni.crt,/srv/sni.key")
			h.put("/srv/sni.crt", kubetest.Issue(t, corp, kubetest.Leaf(t, "api")).PEM())
		}},
		"a damaged file, which Examine reports": {change: func(h *host) { h.write(schedulerConf, "x") }},
	} {
		t.Run(name, func(t *testing.T) {
			h := newSoundHost(t)
			c.change(h)
			wrong := WrongSettings(h.examined())
			if c.what == "" {
				require.Empty(t, wrong)
				return
			}
			require.Len(t, wrong, 1)
			require.Contains(t, wrong[0].What, c.what)
			require.Contains(t, wrong[0].Fix.String(), "kubectl --kubeconfig "+schedulerConf+" config ")
			require.Contains(t, wrong[0].Fix.String(), c.fix)
		})
	}
}

func TestAKubeconfigWithoutContextsIsLeftAlone(t *testing.T) {
	files := filesOf(map[string]string{schedulerConf: "clusters: [{name: c, cluster: {server: 'http://x'}}]\nusers: [{name: u, user: {token: x}}]"})
	require.Empty(t, WrongSettings(Survey(files), nil), "no file has an https server that could be advised")
}

func TestAFlagThatDistrustsTheKubeletsOwnCertificate(t *testing.T) {
	h := newSoundHost(t)
	h.flag(apiManifest, "--kubelet-certificate-authority="+pkiDir+"ca.crt")
	wrong := WrongSettings(h.examined())
	require.Len(t, wrong, 1)
	require.Contains(t, wrong[0].Fix.String(), "set serverTLSBootstrap: true in "+kubeletConfig)

	h.put(kubeletServing, kubetest.Issue(t, h.ca, kubetest.Leaf(t, "m1")).PEM())
	require.Empty(t, WrongSettings(h.examined()), "the CA in the flag has signed this one")
}

func TestAFlagIsReportedOnceForAllCertificatesThatItDistrusts(t *testing.T) {
	h := newSoundHost(t)
	h.edit(t, etcdManifest, "--trusted-ca-file="+pkiDir+"etcd/ca.crt", "--trusted-ca-file="+pkiDir+"ca.crt")
	wrong := WrongSettings(h.examined())
	require.Len(t, wrong, 1)
	require.Contains(t, wrong[0].What, "--trusted-ca-file of etcd is "+pkiDir+"ca.crt")
}
