//go:build full

package contract_test

import (
	"os"
	"testing"

	"certbook/engine/host/hosttest"
)

func TestContractAsRoot(t *testing.T) {
	t.Parallel()
	needsRoot(t)
	runWrittenCases(t, true)
}

func TestEveryPairInEveryState(t *testing.T) {
	t.Parallel()
	needsRoot(t)
	for _, writer := range writers {
		runCases(t, writer.action, writer.pairsInEveryState(t))
	}
}

func needsRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		hosttest.Lacks(t, "this test needs root, to give files to other users")
	}
}

// pairsInEveryState returns the cases without options, and those with each pair of them.
func (w writer) pairsInEveryState(t *testing.T) (cases []testCase) {
	t.Helper()
	for _, st := range states {
		cases = append(cases, w.caseFor(t, st))
		for i, first := range w.takes {
			for _, second := range w.takes[i+1:] {
				cases = append(cases, w.caseFor(t, st, first, second))
			}
		}
	}
	return cases
}

func TestContract(t *testing.T) {
	t.Parallel()
	runWrittenCases(t, false)
}
