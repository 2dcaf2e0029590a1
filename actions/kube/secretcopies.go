package kube

import (
	"crypto/x509"
	"net/url"
	"strings"
	"time"

	"certbook/actions/kube/input"
	"certbook/schema/display"
)

// SecretsPath returns the API path of Secrets that may contain a copy of a client certificate for
// etcd, as used by Calico, Cilium or Prometheus: those of any other type than these, of which a
// cluster may have many. The response contains private keys, and may have more pages.
func SecretsPath() string {
	other := []string{
		"helm.sh/release.v1", "bootstrap.kubernetes.io/token", "kubernetes.io/service-account-token",
		"kubernetes.io/dockercfg", "kubernetes.io/dockerconfigjson", "kubernetes.io/basic-auth", "kubernetes.io/ssh-auth",
	}
	return "/api/v1/secrets?limit=500&fieldSelector=" + url.QueryEscape("type!="+strings.Join(other, ",type!="))
}

// SecretCopy is a certificate in a Secret that is signed by etcd's CA.
type SecretCopy struct {
	Namespace, Secret string
	Leaf              *x509.Certificate
}

// Due reports that the copy expires within before, with a fix. Both are "" if it does not.
func (c SecretCopy) Due(now time.Time, before time.Duration) (what, cure string) {
	if c.Leaf.NotAfter.Sub(now) > before {
		return "", ""
	}
	client := input.Clip(display.Line(c.Leaf.Subject.CommonName))
	what = display.Message("Secret %s/%s has a client certificate for etcd (%s) that expires on %s, and a renewal does not update it",
		c.Namespace, c.Secret, client, c.Leaf.NotAfter.UTC().Format(time.DateOnly))
	if now.After(c.Leaf.NotAfter) {
		what = display.Message("Secret %s/%s has a client certificate for etcd (%s) that expired on %s, and a renewal does not update it",
			c.Namespace, c.Secret, client, c.Leaf.NotAfter.UTC().Format(time.DateOnly))
	}
	cure = display.Message("copy the renewed certificate and key from /etc/kubernetes/pki to it ('kubectl -n %s edit secret %s'), "+
		"and restart the pods that use it", c.Namespace, c.Secret)
	return what, cure
}
