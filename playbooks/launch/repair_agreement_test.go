package launch

import (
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
