package renew

import (
	"bytes"
	"context"
	"crypto/x509"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"certbook/actions/internal/hostio/credentials"
	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/steps/sans"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// A renewal copies the names from the old certificate, and the server from the old kubeconfig. This file finds them
// elsewhere if the old file is lost, misplaced or another master's: on the host, in the cluster's configuration, and
// on the other masters.

// readOtherMasters returns a function that surveys the other masters when it is first called. Most renewals never
// call it.
func readOtherMasters(ctx context.Context, p engine.Probe) func() []kube.Layout {
	return sync.OnceValue(func() (layouts []kube.Layout) {
		for _, master := range credentials.OtherMasters(ctx, p) {
			if layout, err := node.Survey(ctx, master); err == nil {
				layouts = append(layouts, layout)
			}
		}
		return layouts
	})
}

// isOfAnotherMaster reports whether the certificate has the name of another master's node in place of this one's.
func (t *target) isOfAnotherMaster(facts hostFacts) bool {
	hasNameOf := func(master kube.Layout) bool { return slices.Contains(t.Leaf().DNSNames, master.Node.Name) }
	return t.Fault == kube.OtherAddress && !hasNameOf(facts.layout) && slices.ContainsFunc(facts.otherMasters(), hasNameOf)
}

// isMisplaced reports whether a certificate that does not work was never meant for its file, as when somebody has copied
// another file over it. found has all certificates of the host.
func isMisplaced(f kube.Found, found []kube.Found, layout kube.Layout) bool {
	if f.Fault == "" || f.Kind != kube.KindPKI || f.External {
		return false
	}
	leaf := f.Leaf()
	hasSubjectOfAnother := slices.ContainsFunc(kube.AllIssued(), func(other kube.Issued) bool {
		usual, _ := layout.Usual(other.Name, kube.Version{}, nil)
		// etcd's certificates have the node's name as their subject. That proves nothing, since other tools give it to all.
		isNamedAfterNode := other.Reader == kube.Etcd
		return other.Name != f.Name && !isNamedAfterNode && usual.Subject.CommonName == leaf.Subject.CommonName
	})
	hasCAOfAnother := f.Fault == kube.OtherSigner && slices.ContainsFunc(kube.AllIssued(), func(other kube.Issued) bool {
		return other.CA != f.CA && kube.Leads(f.Chain, kube.ChainOf(found, other.CA))
	})
	isRoot := leaf.IsCA && bytes.Equal(leaf.RawIssuer, leaf.RawSubject) // 'openssl req -x509' also makes such a certificate.
	isServerWithoutNames := len(layout.Lacks(f)) > 0 && len(certificate.SANs(leaf)) == 0
	return hasSubjectOfAnother || hasCAOfAnother || isRoot || isServerWithoutNames
}

// reconstruct designs a certificate without an old one. It gets what kubeadm would give it, and the names of its
// predecessors. If none of those is left, it gets the names that the other masters have besides their own.
func (t *target) reconstruct(ctx context.Context, p engine.Probe, facts hostFacts, ca []*x509.Certificate) (warnings []string) {
	var hasAllNames bool
	if t.want, hasAllNames = facts.layout.Usual(t.Name, facts.version, nil); hasAllNames {
		return nil
	}
	if stored, err := node.QueryCluster(ctx, p, facts.layout, kube.ConfigurationPath); err == nil {
		t.want, hasAllNames = facts.layout.Usual(t.Name, facts.version, stored[0])
	}
	t.want.KeyUsage = issue.KubeadmUsage
	hasModel := t.takeNames(t.predecessors(ctx, p, facts), ca) || t.takeNames(t.counterparts(facts), ca)
	if hasAllNames || hasModel {
		return nil
	}
	return []string{display.Message("%s gets the names in this host's files, %s; if it had more (certSANs), they are unknown, "+
		"because neither an earlier certificate nor the cluster's configuration can be read", t.Path, strings.Join(certificate.SANs(t.want), ", "))}
}

// takeNames gives the successor the names of those models that are serving certificates of the CA, and reports whether
// there was one. Other models are not trusted, because they may come from any process that listens on the port.
func (t *target) takeNames(models, ca []*x509.Certificate) (taken bool) {
	for _, model := range models {
		if certificate.SignedBy(model, ca) != nil && slices.Contains(model.ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
			t.want.DNSNames = append(t.want.DNSNames, model.DNSNames...)
			t.want.IPAddresses = append(t.want.IPAddresses, model.IPAddresses...)
			taken = true
		}
	}
	withoutDuplicates := issue.LikeKubeadm(t.want)
	t.want.DNSNames, t.want.IPAddresses = withoutDuplicates.DNSNames, withoutDuplicates.IPAddresses
	return taken
}

// predecessors returns the earlier certificates of a lost file that can still be found. It leaves out the one that is in
// the file now, which is another master's.
func (t *target) predecessors(ctx context.Context, p engine.Probe, facts hostFacts) []*x509.Certificate {
	found := []*x509.Certificate{t.lastSaved(ctx, p, facts.layout), t.stillServed(ctx, p, facts.layout)}
	return slices.DeleteFunc(found, func(c *x509.Certificate) bool { return c == nil || c.Equal(t.Leaf()) })
}

// counterparts returns the same certificate of the other masters, each without the name and the address of its host.
// A master whose own certificate does not fit it is left out.
func (t *target) counterparts(facts hostFacts) (found []*x509.Certificate) {
	for _, master := range facts.otherMasters() {
		if same := kube.Find(kube.Inventory(master, nil), t.Name); same.Leaf() != nil && len(master.Lacks(same)) == 0 {
			found = append(found, sans.Change{Remove: master.OwnNames()}.Apply(same.Leaf()))
		}
	}
	return found
}

// serverFor returns the API server for a kubeconfig. If a master has lost admin.conf, its other files may only name
// its own API server, so the address of the load balancer is taken from another master.
func serverFor(file string, facts hostFacts) string {
	const adminConf = kube.ConfigDir + "/admin.conf"
	isForPeople := strings.HasSuffix(file, "admin.conf")
	if isForPeople && facts.layout.Servers[file] == "" && facts.layout.Servers[adminConf] == "" {
		for _, master := range facts.otherMasters() {
			if master.ControlPlaneEndpoint() != "" {
				return master.Servers[adminConf]
			}
		}
	}
	return facts.layout.ServerFor(file)
}

// lostBalancer warns if a lost admin.conf gets the master's own address. Only the API knows then whether the cluster
// has a load balancer, and it cannot be asked without that file.
func (t *target) lostBalancer(layout kube.Layout) (warnings []string) {
	api, _ := layout.Pods.Component(kube.APIServer)
	isGuessed := t.Name == "admin.conf" && layout.Servers[t.Path] == "" && t.server == api.Server()
	if !isGuessed {
		return nil
	}
	return []string{display.Message("%s was lost, and now names this master's own address, %s; if 'kubectl -n kube-public describe configmap cluster-info' "+
		"shows another server, such as a load balancer, put that into this file, and into a new kubelet.conf", t.Path, t.server)}
}

// lastSaved returns the last certificate that a run has replaced in the target's file, or else one that somebody has
// moved aside, or nil.
func (t *target) lastSaved(ctx context.Context, p engine.Probe, layout kube.Layout) *x509.Certificate {
	// The ID of a run begins with its time, so the newest file comes last.
	files, _ := p.ReadFiles(ctx, path.Join(engine.Workspace{Run: "*", Step: "*"}.Replaced(), t.Path))
	if len(files) == 0 {
		files, _ = p.ReadFiles(ctx, layout.MovedCopies(t.Path)...)
	}
	for _, f := range slices.Backward(files) {
		if chain, err := certificate.ParseChain(f.Data); err == nil {
			return chain[0]
		}
	}
	return nil
}

// servedTimeout is how long a process may take to show its certificate.
const servedTimeout = 5 * time.Second

// stillServed returns the certificate that a process serves for the target's file, or nil.
func (t *target) stillServed(ctx context.Context, p engine.Probe, layout kube.Layout) *x509.Certificate {
	ctx, cancel := context.WithTimeout(ctx, servedTimeout)
	defer cancel()
	for _, m := range layout.Pods.Manifests {
		for _, endpoint := range m.Serves() {
			if endpoint.Path != t.Path {
				continue
			}
			if leaf, err := node.ServedLeaf(ctx, p, endpoint.Address); err == nil {
				return leaf
			}
		}
	}
	return nil
}
