package connection

import (
	"crypto/x509"
	"slices"
	"time"

	"certbook/actions/internal/model/trust"
	"certbook/schema/display"
)

// A webhook belongs to an add-on, and a tenant may run its pods. So its problems are warnings, and no findings.

// maxWebhookChain is how many certificates of a chain are looked at. Each may cost a signature check for every other one.
const maxWebhookChain = 8

// OfWebhook verifies the chain of a webhook as the API server does. problem says why that refuses it, or soon will.
// The reply only says whether the chain could be judged.
func OfWebhook(raw [][]byte, caBundle []byte, name string, now time.Time) (_ Reply, problem string) {
	chain, err := x509.ParseCertificates(slices.Concat(raw[:min(len(raw), maxWebhookChain)]...))
	if err != nil {
		return Untried(err.Error()), ""
	}
	leaf, reply := chain[0], Reply{Answer: Accepted}
	options := x509.VerifyOptions{DNSName: name, CurrentTime: now, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM(caBundle)
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if len(caBundle) == 0 { // The API server then trusts the public CAs in its own image.
		options.Roots.AddCert(leaf)
		reply = Untried(display.Message("it has no caBundle, so only its name and its dates were checked"))
	}

	verified, err := leaf.Verify(options)
	hasOnlyCommonName := len(leaf.DNSNames) == 0 && leaf.Subject.CommonName == name
	onlyOldServersAccept := hasOnlyCommonName || leaf.SignatureAlgorithm == x509.SHA1WithRSA
	switch {
	case now.After(leaf.NotAfter):
		return reply, display.Message("its certificate expired on %s", minute(leaf.NotAfter))
	case err != nil && onlyOldServersAccept:
		return Untried(display.Message("only old versions of Kubernetes accept its certificate: %v", err)), ""
	case err != nil:
		return reply, display.Message("the API server refuses its certificate (%s)", trust.Clip(err.Error()))
	}
	if first := firstToExpire(verified); expiresSoon(first, now) {
		return reply, display.Message("its certificate works only until %s", minute(first.NotAfter))
	}
	return reply, ""
}

func minute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// firstToExpire returns the certificate that ends the chain which lasts longest.
func firstToExpire(chains [][]*x509.Certificate) *x509.Certificate {
	byEnd := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	var firsts []*x509.Certificate
	for _, chain := range chains {
		firsts = append(firsts, slices.MinFunc(chain, byEnd))
	}
	return slices.MaxFunc(firsts, byEnd)
}

// expiresSoon spares certificates that rotate by themselves, because those are replaced before their last tenth.
func expiresSoon(c *x509.Certificate, now time.Time) bool {
	return c.NotAfter.Sub(now) < min(30*24*time.Hour, c.NotAfter.Sub(c.NotBefore)/10)
}

// WebhookProblem is a webhook with a problem from [OfWebhook]. Its names come from the cluster.
type WebhookProblem struct {
	Name, Owner, Server string
	IsIgnored           bool // Its failurePolicy is Ignore.
	Problem             string
}

// WebhookWarnings returns at most so many warnings, and one that counts the rest. Webhooks that only differ in
// their names share one.
func WebhookWarnings(problems []WebhookProblem, most int) (warnings []string) {
	var groups []WebhookProblem
	names := map[WebhookProblem][]string{}
	for _, p := range problems {
		name := trust.Clip(p.Name)
		p.Name = ""
		if names[p] == nil {
			groups = append(groups, p)
		}
		names[p] = append(names[p], name)
	}
	for _, g := range groups[:min(len(groups), most)] {
		effect := display.Message("with failurePolicy Fail, the requests that it should judge then fail (failed calling webhook)")
		if g.IsIgnored {
			effect = display.Message("with failurePolicy Ignore, the requests that it should judge then pass unchecked")
		}
		warnings = append(warnings, display.Message("webhook %s of %s, at %s: %s; %s; give it a new certificate in the way of its add-on, and restart it",
			display.Names(names[g], mostNames), trust.Clip(g.Owner), trust.Clip(g.Server), g.Problem, effect))
	}
	if more := len(groups) - most; more > 0 {
		warnings = append(warnings, display.Message("%d more webhooks have such a problem", more))
	}
	return warnings
}
