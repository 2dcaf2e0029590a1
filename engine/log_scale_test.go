package engine_test

import (
	"strconv"
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// foldLongOperation folds the logs of a run that is rolled back and then resumed. Each step has a play of its own.
func foldLongOperation(t *testing.T, steps int) {
	replay := engine.Replay{Registry: engine.Registry{"look": {Logged: true}}}
	eachStep := func(run string, kinds ...engine.Kind) {
		for i := range steps {
			id := strconv.Itoa(i)
			isHarmless := i%3 == 0
			for _, kind := range kinds {
				replay.Add(engine.Event{Kind: kind, Run: run, Host: "m1", Play: id, Step: id, Action: "look", Void: isHarmless})
			}
		}
	}
	replay.Add(engine.Event{Kind: engine.RunStarted, Run: "first", Hosts: []string{"m1"}})
	eachStep("first", engine.StepIntent, engine.StepChanged)
	eachStep("first", engine.StepReverted)
	replay.Add(engine.Event{Kind: engine.RunStarted, Run: "second", Hosts: []string{"m1"}, Origin: &engine.Origin{Resumes: "first"}})
	eachStep("second", engine.StepIntent, engine.StepOK, engine.HostFinished)
	require.Len(t, replay.Report().Steps["m1"], steps)
}

// TestLongLogsAreBounded folds the same number of steps as many short logs and as one long log.
func TestLongLogsAreBounded(t *testing.T) {
	const shortSteps, shortLogs, allowedRatio = 200, 100, 4
	var ratios []float64
	for range 5 { // Other processes can spoil a measurement, so one good one is enough.
		began := time.Now()
		for range shortLogs {
			foldLongOperation(t, shortSteps)
		}
		short := time.Since(began)

		began = time.Now()
		foldLongOperation(t, shortLogs*shortSteps)
		ratio := float64(time.Since(began)) / float64(short)
		if ratio < allowedRatio {
			return
		}
		ratios = append(ratios, ratio)
	}
	t.Errorf("a step of the long log takes %.1f times as long as one of a short log", ratios)
}
