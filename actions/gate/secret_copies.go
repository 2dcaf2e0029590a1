package gate

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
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

// searchTime limits the search of all namespaces, which a tenant can fill with Secrets.
const searchTime = 30 * time.Second

// secretCopies finds copies of etcd's client certificates in the cluster's Secrets that
// expire within before. No renewal updates them: that is up to whoever created them. With an
// error it returns those that it has found. doubtful has the names of the Secrets that are no findings.
func secretCopies(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, now time.Time, before time.Duration) (list []engine.Finding, doubtful []string, err error) {
	cas := kube.ChainOf(found, "etcd-ca")
	secrets, err := searchSecrets(ctx, p, layout, func(secret kubeapi.Holder) bool { return len(copiesIn(secret, cas)) > 0 })
	for _, secret := range secrets {
		for _, c := range copiesIn(secret, cas) {
			what, cure := c.Due(now, before)
			isAbandoned := now.Sub(c.Leaf.NotAfter) > before
			switch {
			case what == "":
			case isAbandoned, !isOfAdministrator(c):
				doubtful = append(doubtful, secret.ID())
			default:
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
	return list, slices.Compact(doubtful), err
}

// searchSecrets returns the Secrets that keep accepts. If it cannot search all, it still searches those of kube-system.
func searchSecrets(ctx context.Context, p engine.Probe, layout kube.Layout, keep func(kubeapi.Holder) bool) ([]kubeapi.Holder, error) {
	api, _ := layout.Pods.Component(kube.APIServer)
	client := kubeapi.Client{Host: p, Kubeconfig: kubeapi.AdminConf, Server: api.Server()}
	limited, cancel := context.WithTimeoutCause(ctx, searchTime, fmt.Errorf("the search of all namespaces has not ended within %v", searchTime))
	defer cancel()
	secrets, err := client.FindFirstCertificates(limited, kube.SecretsPath(), keep)
	if err == nil {
		return secrets, nil
	}
	isNew := func(secret kubeapi.Holder) bool {
		return keep(secret) && !slices.ContainsFunc(secrets, func(known kubeapi.Holder) bool { return known.ID() == secret.ID() })
	}
	ofSystem, _ := client.FindFirstCertificates(ctx, systemSecretsPath(), isNew) // The first error already says that some are missing.
	return append(secrets, ofSystem...), err
}

func systemSecretsPath() string {
	return strings.Replace(kube.SecretsPath(), "/secrets", "/namespaces/kube-system/secrets", 1)
}

// isOfAdministrator reports whether no tenant can have made a copy. etcd shows the certificates with which it serves to
// everybody who reaches its port.
func isOfAdministrator(c kube.SecretCopy) bool {
	isOnlyForClients := slices.Equal(c.Leaf.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth})
	return c.Namespace == "kube-system" || isOnlyForClients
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
