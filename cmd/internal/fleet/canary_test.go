package fleet

import (
	"testing"
	"time"
)

func TestClusterWithOlderDamageIsNoCanary(t *testing.T) {
	w := newWorld([]Wave{{}, {Parallel: 3, MaxFailures: 3}}, "dev", "a b c")
	w.answers["verify dev"] = []Outcome{Attention}
	w.answers["verify a"] = []Outcome{Attention}
	w.answers["verify b"] = []Outcome{Unhealthy}
	w.expect(t, Halted, "run dev, verify dev, run a, verify a, run b, verify b")
}

func TestCanaryIsRolledBackWhileALaterWaveSoaks(t *testing.T) {
	w := newWorld([]Wave{{}, {Soak: time.Hour}, {}}, "dev", "staging", "prod")
	for w.Members[1].Outcome != Healthy {
		d := w.Next(w.now)
		for _, task := range d.Start {
			w.Record(task, w.answer(task), w.now)
		}
		if d.Start == nil {
			w.now = d.Wake
		}
	}
	w.NoteRollback("dev")
	w.expect(t, Halted, "")
	w.Continue()
	w.expect(t, Complete, "run dev, verify dev, run prod")
}
