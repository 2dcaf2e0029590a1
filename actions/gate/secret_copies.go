package gate

import (
	"context"
	"crypto/x509"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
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
	client := kubeapi.Client{Host: p, Kubeconfig: kubeapi.AdminConf, Server: api.Server()}
	hasCopy := func(secret kubeapi.Holder) bool { return len(copiesIn(secret, cas)) > 0 }
	secrets, err := client.FindFirstCertificates(ctx, kube.SecretsPath(), hasCopy)
	var list []engine.Finding
	for _, secret := range secrets {
		for _, c := range copiesIn(secret, cas) {
			if what, cure := c.Due(now, before); what != "" {
				list = append(list, engine.Finding{What: what, Cure: cure})
			}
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

// copiesIn returns the certificates in a Secret that one of some CAs has signed.
func copiesIn(secret kubeapi.Holder, cas []*x509.Certificate) (copies []kube.SecretCopy) {
	if !objectName().MatchString(secret.Namespace) || !objectName().MatchString(secret.Name) {
		return nil
	}
	for _, block := range secret.Blocks {
		if !certificate.IsAuthority(block.Cert) && certificate.SignedBy(block.Cert, cas) != nil {
			copies = append(copies, kube.SecretCopy{Namespace: secret.Namespace, Secret: secret.Name, Leaf: block.Cert})
		}
	}
	return copies
}
