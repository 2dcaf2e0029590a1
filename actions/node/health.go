package node

import (
	"certbook/actions/kube/certificate"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// AwaitHealthy waits until a component's health URLs return 200. After a restart they must
// do so twice in a row: an API server that has just started may be healthy once, and then
// restart its informers.
func AwaitHealthy(ctx context.Context, p engine.Probe, layout kube.Layout, m kube.Manifest, restarted bool) error {
	urls := m.HealthURLs()
	if len(urls) == 0 {
		return nil
	}
	good, ca := 0, Authorities(layout, m)
	err := Poll(ctx, PollInterval, func(ctx context.Context) (bool, string, error) {
		problem := HealthProblem(ctx, p, ca, urls...)
		if problem == "" {
			good++
		} else {
			good = 0
		}
		return good >= 2 || good == 1 && !restarted, problem, nil
	})
	return LostQuorum(ctx, p, m, err)
}

// HealthProblem returns the problem of the first health URL that does not report success, or
// "". If there are any CAs, the server's certificate must be signed by one of them.
func HealthProblem(ctx context.Context, p engine.Probe, ca []*x509.Certificate, urls ...string) string {
	for _, url := range urls {
		if problem := unhealthy(ctx, p, ca, url); problem != "" {
			return problem
		}
	}
	return ""
}

// Authorities returns the CAs to verify a component's server, because any user of the host
// could listen on its port while it restarts. There are none if the component generates its
// own certificate, or has one from another CA.
func Authorities(layout kube.Layout, m kube.Manifest) []*x509.Certificate {
	if m.Component != kube.APIServer || len(m.Serves()) == 0 {
		return nil
	}
	ca := kube.ChainOf(kube.Inventory(layout, nil), "ca")
	for _, e := range m.Serves() {
		chain, err := layout.Chain(e.Path)
		if err != nil || certificate.SignedBy(chain[0], ca) == nil {
			return nil
		}
	}
	return ca
}

func unhealthy(ctx context.Context, p engine.Probe, ca []*x509.Certificate, url string) string {
	r, err := p.Get(ctx, url)
	switch {
	case err != nil:
		return fmt.Sprintf("%s: %v", url, err)
	case len(ca) > 0 && len(r.Chain) > 0 && !certificate.IsServerOf(r.Chain, ca):
		return display.Message("%s: the server's certificate is not signed by the cluster's CA; check which process uses the port (ss -ltnp)", url)
	case r.Status == 401 || r.Status == 403:
		return unhealthyToAdmin(ctx, p, url)
	case r.Status != 200:
		return fmt.Sprintf("%s: status %d: %s", url, r.Status, FirstWords(r.Body))
	case strings.Contains(string(r.Body), `"health":"false"`):
		return fmt.Sprintf("%s: %s", url, FirstWords(r.Body))
	}
	return ""
}

// unhealthyToAdmin checks an API server that rejects anonymous requests, because they are
// disabled or because it has just started and not loaded its RBAC rules yet. If admin.conf
// does not work either, it is considered healthy because it responds.
func unhealthyToAdmin(ctx context.Context, p engine.Probe, url string) string {
	server, path := strings.TrimSuffix(url, "/readyz"), "/readyz"
	if server == url {
		server, path = strings.TrimSuffix(url, "/livez"), "/livez"
	}
	if server == url || p.Path("/") != "/" {
		return ""
	}
	_, err := p.Query(ctx, Kubectl(p, kube.ConfigDir+"/admin.conf", server, "get", path, nil))
	var exit *engine.ExitError
	if errors.As(err, &exit) && strings.Contains(exit.Stderr, "check failed") {
		return fmt.Sprintf("%s: %s", url, FirstWords([]byte(exit.Stderr)))
	}
	return ""
}

// FirstWords returns the beginning of some output on one line, for a message.
func FirstWords(b []byte) string {
	words := strings.Fields(string(b))
	if len(words) > 30 {
		words = append(words[:30], "...")
	}
	return strings.Join(words, " ")
}
