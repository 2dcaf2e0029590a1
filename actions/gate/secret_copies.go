package gate

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/base64"
	"slices"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// maxCopies is how many copies get a finding of their own. All findings of a step must fit into one
// line of the log.
const maxCopies = 1000

// secretCopies finds copies of etcd's client certificates in the cluster's Secrets that
// expire within before. No renewal updates them: that is up to whoever created them. With an
// error it returns those of the pages before.
func secretCopies(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, now time.Time, before time.Duration) ([]engine.Finding, error) {
	api, _ := layout.Pods.Component(kube.APIServer)
	cas := kube.ChainOf(found, "etcd-ca")
	copies, err := kubeapi.FollowPages(kube.SecretsPath(), func(page []byte) ([]kube.SecretCopy, error) { return parseCopies(page, cas) }, func(path string) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, node.ClusterTimeout)
		defer cancel()
		get := kubeapi.Client{Host: p, Kubeconfig: kubeapi.AdminConf, Server: api.Server()}.Request("get", path, nil)
		look := engine.Script("look for copies of etcd's client certificate in Secrets", certificatesOnly, get.Argv...)
		look.Env = get.Env
		out, err := p.Query(ctx, look)
		return out.Stdout, err
	})
	var list []engine.Finding
	for _, c := range copies {
		if what, cure := c.Due(now, before); what != "" {
			list = append(list, engine.Finding{What: what, Cure: cure})
		}
	}
	if more := len(list) - maxCopies; more > 0 {
		list = append(list[:maxCopies], engine.Finding{
			What: display.Message("%d more client certificates for etcd in Secrets expire soon", more),
			Cure: display.Message("update those that are named; the next run names the others"),
		})
	}
	return list, err
}

// objectName matches the names of Secrets and namespaces, which are safe in a command.
var objectName = lazy.Regexp(`^[a-z0-9][-.a-z0-9]{0,252}$`)

// parseCopies returns the certificates of these CAs in what certificatesOnly prints.
func parseCopies(page []byte, cas []*x509.Certificate) (list []kube.SecretCopy, err error) {
	var filtered struct {
		Items []struct{ Namespace, Name, PEM string }
	}
	err = input.DecodeJSON("response of the API server", page, &filtered)
	for _, item := range filtered.Items {
		text, _ := base64.StdEncoding.DecodeString(item.PEM) // whatever is damaged is no certificate
		der, _ := base64.StdEncoding.AppendDecode(nil, bytes.Join(bytes.Fields(bytes.TrimRight(text, "-")), nil))
		if !slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return bytes.Contains(der, ca.RawSubject) }) {
			continue // as nearly all are of other issuers, they are not parsed
		}
		leaf, bad := x509.ParseCertificate(der)
		isIssuedByCA := bad == nil && !certificate.IsAuthority(leaf) && certificate.SignedBy(leaf, cas) != nil
		hasValidNames := objectName().MatchString(item.Namespace) && objectName().MatchString(item.Name)
		if isIssuedByCA && hasValidNames {
			list = append(list, kube.SecretCopy{Namespace: item.Namespace, Secret: item.Name, Leaf: leaf})
		}
	}
	return list, err
}
