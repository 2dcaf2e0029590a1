package node

import (
	"context"
	"time"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// memoryTimeout is the timeout for reading in-memory certificates from processes. Those
// that do not answer in time are skipped.
const memoryTimeout = 5 * time.Second

// InMemory returns the in-memory certificates of components, by TLS handshakes with all of
// them at once. Components that do not answer are skipped.
func InMemory(ctx context.Context, p engine.Probe, layout kube.Layout, components ...string) []kube.Found {
	ctx, cancel := context.WithTimeout(ctx, memoryTimeout)
	defer cancel()
	answers := make([]*kube.Found, len(components))
	var ask []func() error
	for i, component := range components {
		m, _ := layout.Pods.Component(component)
		at, ok := m.Memory()
		if !ok {
			continue
		}
		ask = append(ask, func() error {
			served, err := p.Handshake(ctx, at.Address, at.ServerName)
			if f, ok := at.Found(served); err == nil && ok {
				answers[i] = &f
			}
			return nil
		})
	}
	_ = Parallel(ask...) // these functions return no errors
	var found []kube.Found
	for _, f := range answers {
		if f != nil {
			found = append(found, *f)
		}
	}
	return found
}

// MemoryWarnings warns of in-memory certificates that expire within before.
func MemoryWarnings(memory []kube.Found, now time.Time, before time.Duration) []string {
	var list []string
	for _, f := range memory {
		if _, notAfter := f.Validity(); notAfter.Sub(now) > before {
			continue
		}
		why := display.Message("a renewal restarts it; also restart metrics-server and other aggregated API servers: " +
			"their loopback certificates expire too")
		if f.Harmless {
			why = display.Message("this only matters to clients that verify it, such as a metrics scraper; a restart generates a new one")
		}
		list = append(list, display.Message("the in-memory certificate of %s %s: %s", f.Consumers[0], f.Expiry(), why))
	}
	return list
}
