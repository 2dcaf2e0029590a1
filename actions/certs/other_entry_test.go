package certs

import (
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/actions/kube"
)

func TestEntryThatIsSuggestedForAnUnmanagedCertificate(t *testing.T) {
	const entry = "{hosts: m1, file: /site/a.crt, key: /site/a.key, ca: ca"
	readBy := func(readers ...string) func(*kube.Layout, *kube.Found) {
		return func(_ *kube.Layout, f *kube.Found) { f.Consumers = readers }
	}
	for name, tc := range map[string]struct {
		change func(*kube.Layout, *kube.Found)
		want   string
	}{
		"nothing reads it":           {readBy(), entry + "}"},
		"a static pod reads it":      {readBy("proxy"), entry + ", container: proxy}"},
		"a renewal restarts its pod": {readBy(kube.APIServer), entry + "}"},
		"its reader is unknown":      {readBy("agent"), entry + "}"},
		"the kubelet reads it":       {readBy("proxy", "kubelet"), entry + ", restart: kubelet}"},

		"another CA has signed it": {func(_ *kube.Layout, f *kube.Found) { f.CA = "" }, ""},
		"it is a CA itself":        {func(_ *kube.Layout, f *kube.Found) { f.Chain[0].IsCA = true }, ""},
		"its CA is external":       {func(l *kube.Layout, _ *kube.Found) { l.ExternalCAs = []string{"ca"} }, ""},
		"a worker has no key of a CA": {
			func(l *kube.Layout, _ *kube.Found) { l.ExternalCAs, l.Worker = []string{"ca"}, true }, entry + "}",
		},
		"a kubeconfig has its own key": {
			func(_ *kube.Layout, f *kube.Found) { f.Kind = kube.KindKubeconfig }, "{hosts: m1, file: /site/a.crt, ca: ca}",
		},
	} {
		layout := kube.Layout{Pods: kube.Pods{Manifests: []kube.Manifest{{Component: "proxy"}, {Component: kube.APIServer}}}}
		found := kube.Found{Cert: kube.Cert{Path: "/site/a.crt", CA: "ca", Kind: kube.KindPKI}, Chain: []*x509.Certificate{{}}}
		tc.change(&layout, &found)
		assert.Equal(t, tc.want, (&CheckExpiry{host: "m1"}).entryFor(layout, found), name)
	}
}

func TestUsualPlaceOfAPrivateKey(t *testing.T) {
	const dir = "/etc/kubernetes/pki/"
	layout := kube.Survey([]kube.File{{Path: dir + "beside.key"}, {Path: dir + "both.pem", Size: 2000}})
	assert.Equal(t, dir+"a.key", keyBeside(layout, dir+"a.crt"))
	assert.Equal(t, dir+"a-key.pem", keyBeside(layout, dir+"a.pem"))
	assert.Equal(t, dir+"beside.key", keyBeside(layout, dir+"beside.pem"))
	assert.Empty(t, keyBeside(layout, dir+"both.pem"), "the file is longer than its certificates")
}
