// Package counts records how many cases of a scenario pass, and prints the result as one line with the commit:
//
//	TestRandomDamage/1.34.3 (3 masters, 1 worker, seeds 1 to 30) at 1a2b3c4: 29 of 30 passed
//
// The table of counts in docs/development/lab.md is made from such lines, which are in published.txt. So each of its rows
// comes from one run of one build.
package counts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Scenario says what is counted.
type Scenario struct {
	Setting string // what is needed to repeat the run, such as "seeds 1 to 30"
	Cases   int    // how many cases a whole run has
	Commit  string // what [Commit] returned when the program was built
	File    string // The line is also appended to this file, unless it is "".
}

// Tally runs the cases of a scenario, and counts them.
type Tally struct {
	parent   *testing.T
	scenario Scenario

	mutex   sync.Mutex
	ran     int
	passed  int
	endings map[string]int // of the cases that have passed
}

// New returns a tally for the subtests of t. It prints its line when t and all of them have ended.
func New(t *testing.T, scenario Scenario) *Tally {
	tally := &Tally{parent: t, scenario: scenario, endings: map[string]int{}}
	t.Cleanup(func() {
		line := tally.line(t.Name())
		if scenario.File != "" {
			require.NoError(t, line.keep(scenario.File))
		}
		t.Log("\n" + line.String())
	})
	return tally
}

// Run runs a case once, as a subtest, and returns what [testing.T.Run] returns. If cases can pass in several ways, try
// returns in which way this one did. A case that is skipped, or that -run leaves out, has not run.
func (tally *Tally) Run(name string, try func(t *testing.T) (ending string)) bool {
	return tally.parent.Run(name, func(t *testing.T) {
		var ending string
		t.Cleanup(func() { // This runs after the case's own cleanups, which can still fail it.
			if t.Failed() || !t.Skipped() {
				tally.add(!t.Failed(), ending)
			}
		})
		ending = try(t)
	})
}

func (tally *Tally) add(hasPassed bool, ending string) {
	tally.mutex.Lock()
	defer tally.mutex.Unlock()
	tally.ran++
	if hasPassed {
		tally.passed++
	}
	if hasPassed && ending != "" {
		tally.endings[ending]++
	}
}

func (tally *Tally) line(test string) Line {
	var endings strings.Builder
	for _, ending := range slices.Sorted(maps.Keys(tally.endings)) {
		fmt.Fprintf(&endings, "; %d %s", tally.endings[ending], ending)
	}
	line := Line{
		Scenario: fmt.Sprintf("%s (%s)", test, tally.scenario.Setting),
		Commit:   tally.scenario.Commit,
		Passed:   tally.passed,
		Ran:      tally.ran,
		Endings:  endings.String(),
	}
	if tally.ran < tally.scenario.Cases {
		line.Marks = fmt.Sprintf(" [partial: a whole run has %d cases]", tally.scenario.Cases)
	}
	return line
}
