package fleet

import "testing"

func TestClusterWithOlderDamageIsNoCanary(t *testing.T) {
	w := newWorld([]Wave{{}, {Parallel: 3, MaxFailures: 3}}, "dev", "a b c")
	w.answers["verify dev"] = []Outcome{Attention}
	w.answers["verify a"] = []Outcome{Attention}
	w.answers["verify b"] = []Outcome{Unhealthy}
	w.expect(t, Halted, "run dev, verify dev, run a, verify a, run b, verify b")
}
