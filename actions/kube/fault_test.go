package kube

import (
	"crypto/ed25519"
	"crypto/x509"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

// faultsOf returns the faults that Examine finds, by the name of the certificate.
func faultsOf(h *host) map[string]Fault {
	faults := map[string]Fault{}
	_, found := h.examined()
	for _, f := range found {
		if f.Fault != "" {
			faults[f.Name] = f.Fault
		}
	}
	return faults
}

// issueIntermediate returns a CA that another one has signed.
func issueIntermediate(t *testing.T, parent kubetest.Signer, name string) kubetest.Signer {
	ca := kubetest.NewCA(t, name)
	return kubetest.Sign(t, ca.Cert, &parent, ca.Key)
}

func TestExamineBlamesTheRightCertificate(t *testing.T) {
	const proxy, etcdClientPair = pkiDir + "front-proxy-client", pkiDir + "apiserver-etcd-client"
	type faults = map[string]Fault
	proxyLeaf := func() *x509.Certificate { return kubetest.Leaf(t, "front-proxy-client") }
	onlyForServers := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }
	for name, c := range map[string]struct {
		damage func(h *host)
		want   faults
		reason string
	}{
		"nothing is wrong": {func(*host) {}, faults{}, ""},
		"another signer": {func(h *host) {
			h.pair(proxy, kubetest.Issue(t, h.ca, proxyLeaf()))
		}, faults{"front-proxy-client": OtherSigner}, "is not signed by the CA in " + pkiDir + "front-proxy-ca.crt"},
		"another signer that the verifier trusts": {func(h *host) {
			h.pair(proxy, kubetest.Issue(t, h.ca, proxyLeaf()))
			h.edit(t, apiManifest, "front-proxy-ca.crt", "ca.crt")
		}, faults{}, ""},
		"a replaced CA, and the verifier is elsewhere": {func(h *host) {
			h.drop(etcdManifest)
			h.pair(etcdClientPair, kubetest.Issue(t, kubetest.NewCA(t, "etcd-ca"), kubetest.Leaf(t, "client")))
		}, faults{"apiserver-etcd-client": OtherSigner}, "is not signed by"},
		"an unknown CA, and the verifier is elsewhere": {func(h *host) {
			h.drop(etcdManifest)
			h.pair(etcdClientPair, kubetest.Issue(t, kubetest.NewCA(t, "Corp CA"), kubetest.Leaf(t, "client")))
		}, faults{}, ""},
		"the CA is unreadable": {func(h *host) { h.write(pkiDir+"front-proxy-ca.crt", "x") }, faults{}, ""},
		"the CA is external":   {func(h *host) { h.drop(pkiDir + "front-proxy-ca.key") }, faults{}, ""},
		"the key is missing": {func(h *host) { h.drop(proxy + ".key") },
			faults{"front-proxy-client": OtherKey}, "the private key " + proxy + ".key is missing"},
		"a client's certificate is only for servers": {func(h *host) {
			leaf := proxyLeaf()
			onlyForServers(leaf)
			h.pair(proxy, kubetest.Issue(t, h.proxyCA, leaf))
		}, faults{"front-proxy-client": NotAccepted}, "it lacks the extended key usage clientAuth"},
		"the CA is only for servers": {func(h *host) {
			h.pair(pkiDir+"front-proxy-ca", signedAgain(t, h.proxyCA, onlyForServers))
		}, faults{"front-proxy-client": ForbiddenByCA}, "its extended key usages are only serverAuth"},
		"the CA may not sign": {func(h *host) {
			h.pair(pkiDir+"front-proxy-ca", signedAgain(t, h.proxyCA, func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageDigitalSignature }))
		}, faults{"front-proxy-client": ForbiddenByCA}, "it lacks CA:TRUE or the key usage keyCertSign"},
		"the CA forbids a name": {func(h *host) {
			leaf := proxyLeaf()
			leaf.DNSNames = []string{"proxy.example.org"}
			h.pair(proxy, kubetest.Issue(t, h.proxyCA, leaf))
			h.pair(pkiDir+"front-proxy-ca", signedAgain(t, h.proxyCA, func(c *x509.Certificate) { c.ExcludedDNSDomains = []string{"example.org"} }))
		}, faults{"front-proxy-client": ForbiddenByCA}, "proxy.example.org"},
		"an intermediate CA in its file is only for servers": {func(h *host) {
			middle := kubetest.NewCA(t, "middle")
			onlyForServers(middle.Cert)
			middle = kubetest.Sign(t, middle.Cert, &h.proxyCA, middle.Key)
			h.put(proxy+".crt", slices.Concat(kubetest.Issue(t, middle, proxyLeaf()).PEM(), middle.PEM()))
		}, faults{"front-proxy-client": NotAccepted}, "incompatible key usage"},
		"a wrong certificate that nothing serves": {func(h *host) {
			h.edit(t, apiManifest, "--tls-cert-file="+pkiDir+"apiserver.crt", "--tls-cert-file=/srv/own.crt")
			h.pair(pkiDir+"apiserver", kubetest.Issue(t, h.etcdCA, kubetest.Leaf(t, "x")))
		}, faults{}, ""},
		"a foreign CA in a kubeconfig": {func(h *host) {
			h.setCopyOfCA(t, schedulerConf, embedding(h.etcdCA))
		}, faults{"scheduler.conf": OtherCA, "scheduler.conf/ca": OtherCA}, "is not the one in"},
		"a damaged CA in a kubeconfig": {func(h *host) {
			h.setCopyOfCA(t, schedulerConf, "certificate-authority-data: '!'")
		}, faults{"scheduler.conf": OtherCA}, "cannot be read"},
		"a foreign CA in kubelet.conf": {func(h *host) {
			h.setCopyOfCA(t, kubeletConf, embedding(h.etcdCA))
		}, faults{"kubelet.conf/ca": OtherCA}, "is not the one in"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newSoundHost(t)
			c.damage(h)
			require.Equal(t, c.want, faultsOf(h))
			_, found := h.examined()
			for name := range c.want {
				require.Contains(t, Find(found, name).Reason, c.reason)
			}
		})
	}
}

func TestExamineComparesCertificatesWithTheirKeys(t *testing.T) {
	h := newSoundHost(t)
	l := Survey(h.files)
	found := Inventory(l, nil)
	api := Find(found, "apiserver")
	for name, c := range map[string]struct {
		certificate string
		public      []byte
		want        string
	}{
		"its own key":       {"apiserver", api.Leaf().RawSubjectPublicKeyInfo, ""},
		"an unreadable key": {"apiserver", nil, pkiDir + "apiserver.key has no readable private key"},
		"another key":       {"apiserver", h.ca.SPKI(), "what uses them will not start again"},
		"a CA's other key":  {"ca", h.etcdCA.SPKI(), "no certificate can be signed with them"},
	} {
		public := map[string][]byte{Find(found, c.certificate).KeyFile: c.public}
		got := Find(Examine(l, found, public), c.certificate)
		require.Equal(t, c.want == "", got.Sound(), name)
		require.Contains(t, got.Reason, c.want, name)
	}
}

func TestWhichCopiesOfTheCAAreAccepted(t *testing.T) {
	const outdated, foreign = "the CA in " + kubeletConf + " ends before the one in " + pkiDir + "ca.crt",
		"the CA in " + kubeletConf + " is not the one in " + pkiDir + "ca.crt"
	endingLater := func(years int) func(*x509.Certificate) {
		return func(c *x509.Certificate) { c.NotAfter = c.NotAfter.AddDate(years, 0, 0) }
	}
	onlyForClients := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }
	corp := kubetest.NewCA(t, "Corp CA")
	for name, c := range map[string]struct {
		copyOn func(h *host) string
		want   string
	}{
		"the CA among others":      {func(h *host) string { return embedding(corp, h.ca) }, ""},
		"from before an extension": {func(h *host) string { return embedding(signedAgain(t, h.ca, endingLater(-1))) }, outdated},
		"from after an extension":  {func(h *host) string { return embedding(signedAgain(t, h.ca, endingLater(1))) }, ""},
		"with a constraint":        {func(h *host) string { return embedding(signedAgain(t, h.ca, onlyForClients)) }, foreign},
		"signed again, and the API server's certificate is lost": {func(h *host) string {
			h.drop(pkiDir + "apiserver.crt")
			return embedding(signedAgain(t, h.ca, endingLater(1)))
		}, ""},
		"an older CA of the same name": {func(*host) string { return embedding(kubetest.NewCAUntil(t, "kubernetes", kubetest.Noon)) }, foreign},
		"the signer of a certificate for another name": {func(h *host) string {
			h.flag(apiManifest, "--tls-sni-cert-key=/srv/sni.crt,/srv/sni.key")
			h.put("/srv/sni.crt", kubetest.Issue(t, corp, kubetest.Leaf(t, "api")).PEM())
			return embedding(corp)
		}, ""},
		"the signer of a wrong certificate of the API server": {func(h *host) string {
			h.pair(pkiDir+"apiserver", kubetest.Issue(t, corp, kubetest.Leaf(t, "api")))
			return embedding(corp)
		}, foreign},
		"the root that the API server's chain leads to": {func(h *host) string {
			intermediate := kubetest.Sign(t, h.ca.Cert, &corp, h.ca.Key)
			h.put(pkiDir+"ca.crt", intermediate.PEM())
			h.put(pkiDir+"apiserver.crt", slices.Concat(h.data(pkiDir+"apiserver.crt"), intermediate.PEM()))
			return embedding(corp)
		}, ""},
		"the second CA of a rotation, without the API server's certificate": {func(h *host) string {
			h.drop(pkiDir + "apiserver.crt")
			h.put(pkiDir+"ca.crt", slices.Concat(h.ca.PEM(), corp.PEM()))
			return embedding(corp)
		}, ""},
		"any CA, if the original is damaged": {func(h *host) string {
			h.write(pkiDir+"ca.crt", "x")
			return embedding(corp)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := newSoundHost(t)
			h.setCopyOfCA(t, kubeletConf, c.copyOn(h))
			_, found := h.examined()
			require.Equal(t, c.want, Find(found, "kubelet.conf/ca").Reason)
		})
	}
}

func TestLeadsFollowsIntermediateCAs(t *testing.T) {
	root := kubetest.NewCA(t, "root")
	upper := issueIntermediate(t, root, "upper")
	lower := issueIntermediate(t, upper, "lower")
	leaf := kubetest.Issue(t, lower, kubetest.Leaf(t, "leaf"))
	client := kubetest.Issue(t, root, kubetest.Leaf(t, "client"))
	signedByClient := kubetest.Issue(t, client, kubetest.Leaf(t, "leaf"))
	for name, c := range map[string]struct {
		chain, cas []*x509.Certificate
		want       bool
	}{
		"no certificate":                     {nil, chainOf(root), false},
		"signed by the CA":                   {chainOf(upper), chainOf(root), true},
		"through two intermediates":          {chainOf(leaf, lower, upper), chainOf(root), true},
		"in another order":                   {chainOf(leaf, upper, lower), chainOf(root), true},
		"an intermediate is missing":         {chainOf(leaf, upper), chainOf(root), false},
		"the intermediate is no CA":          {chainOf(signedByClient, client), chainOf(root), false},
		"another CA of the same name":        {chainOf(upper, root), chainOf(kubetest.NewCA(t, "root")), false},
		"a CA with a key of an unknown type": {chainOf(upper), []*x509.Certificate{{RawSubject: root.Cert.RawSubject}}, true},
		"the same, with another name":        {chainOf(leaf), []*x509.Certificate{{RawSubject: root.Cert.RawSubject}}, false},
		"a CA with an Ed25519 key of the same name": {
			chainOf(upper), []*x509.Certificate{{RawSubject: root.Cert.RawSubject, PublicKey: make(ed25519.PublicKey, ed25519.PublicKeySize)}}, false},
	} {
		require.Equal(t, c.want, Leads(c.chain, c.cas), name)
	}
}
