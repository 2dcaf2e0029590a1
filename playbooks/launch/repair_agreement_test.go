package launch

import (
	"os"
	"path/filepath"
	"testing"

	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

func TestAgreementCoversOnlyWhatWasShown(t *testing.T) {
	shown := proposal{documents: map[string]string{"site.yaml": "1"}}
	shown.Advice = advice.Run(advice.Restore, "from=m1")
	shown.Cost = advice.Cost{Hosts: []string{"m1", "m2"}, Restarts: []string{"kubelet"}, Keys: []string{"ca"}, API: advice.OutageNone}
	covers := func(change func(*proposal)) bool {
		next := shown
		change(&next)
		return agreement{shown}.covers(next)
	}
	require.True(t, covers(func(p *proposal) { p.Cost = advice.Cost{Hosts: []string{"m2"}} }))
	for name, change := range map[string]func(*proposal){
		"playbook": func(p *proposal) { p.Advice.Playbook = advice.Extend },
		"variable": func(p *proposal) { p.Advice.Set = "from=m2" },
		"flags":    func(p *proposal) { p.Advice.Flags = "-f other.yaml" },
		"overlay":  func(p *proposal) { p.documents = map[string]string{"site.yaml": "2"} },
		"host":     func(p *proposal) { p.Cost.Hosts = []string{"m3"} },
		"restart":  func(p *proposal) { p.Cost.Restarts = []string{"etcd"} },
		"key":      func(p *proposal) { p.Cost.Keys = []string{"sa"} },
		"outage":   func(p *proposal) { p.Cost.API = advice.OutageBrief },
		"run":      func(p *proposal) { p.Cost.CleansUp = "7" },
	} {
		require.False(t, covers(change), name)
	}
}

func TestUnplannedStepNamesAllThatItMayRestart(t *testing.T) {
	overlay := filepath.Join(t.TempDir(), "site.yaml")
	require.NoError(t, os.WriteFile(overlay, []byte(`version: 1
name: site
vars:
  other_certificates:
    - {file: /etc/registry/tls.pem, ca: ca, restart: registry}
    - {file: /etc/haproxy/tls.pem, ca: ca, reload: haproxy}
insert:
  - at: after_host
    steps: [{id: agent, action: restart-service, with: {name: agent}}]
`), 0o600))
	mayRestart := func(set ...string) []string {
		documents := Documents{Root: t.TempDir(), Overlays: []string{overlay}, Set: set}
		job, err := New(Options{Documents: documents, RunDir: t.TempDir()}).Load(t.Context(), advice.Renew)
		require.NoError(t, err)
		p, err := (&repair{site: job, Repaired: &Repaired{Check: &Result{}}}).propose(t.Context(), advice.Step{Advice: advice.Run(advice.Renew)})
		require.NoError(t, err)
		return p.Cost.Restarts
	}
	require.Subset(t, mayRestart(), []string{"registry", "agent", "etcd", "kube-apiserver", "kubelet"})
	require.NotContains(t, mayRestart(), "haproxy", "it is only reloaded")
	require.NotContains(t, mayRestart("restart=none"), "etcd")
}
