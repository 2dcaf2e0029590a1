//go:build full

package light_test

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestPeersJudgeASample tries damage from public bug reports, and a seeded sample of the rest.
func TestPeersJudgeASample(t *testing.T) {
	reported := []string{
		"apiserver,subjectAltName-without=" + serviceAddress,
		"apiserver-kubelet-client,extKeyUsage=serverAuth",
		"front-proxy-client,signature=sha1",
		"cluster-info,certificate-authority-data=other",
	}
	const sampled = 4
	all := allDamage(t)
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] }) // #nosec G404
	rest := slices.DeleteFunc(all[sampled:], func(d damage) bool { return !slices.Contains(reported, d.name) })
	prove(t, 1, slices.Concat(all[:sampled], rest))
}
