//go:build e2e

package e2e_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// situation is a state in which people come to Certbook. situations_test.go has the list.
type situation struct {
	name    string
	reports []string // These public reports describe it, as OWNER/REPOSITORY#NUMBER.

	needsThreeMasters bool
	needsWorker       bool
	needsLife         bool
	needsSuperAdmin   bool // kubeadm writes that file since 1.29.
	isRefusal         bool // All certificates are valid, so only a check that tries the connections finds the cause.
	isShort           bool // It also runs with -short.
	needsReset        bool // The next situation cannot use the repaired cluster.

	// who returns the person who repairs. By default that is ops on the only master, or somebody with an inventory.
	who func(t *testing.T) *person

	// arrange brings a healthy cluster into the situation.
	arrange func(t *testing.T, p *person)

	// If only a person can remove the cause, the first repair must name it with these words. act then does what that
	// repair has advised.
	cause string
	act   func(t *testing.T, p *person, first reply)

	mostRows int // The repair of a single master leaves at most so many rows on the terminal.
}

// repairLayouts returns an old and small cluster, a new one with three masters, and those with life. With -short, it returns the
// cheapest one, which the next scenario needs too.
func repairLayouts() []cluster.Options {
	defaultVersion := cluster.Versions()[0]
	if testing.Short() {
		return []cluster.Options{{Version: defaultVersion, Masters: 1}}
	}
	return append([]cluster.Options{{Version: cluster.QuickOldVersion, Masters: 1, Worker: true}, {Version: defaultVersion, Masters: 3, Worker: true}}, lifeLayouts()...)
}

func (s situation) fits(layout cluster.Options) bool {
	lacksNodes := s.needsThreeMasters && layout.Masters < 3 || s.needsWorker && !layout.Worker
	lacksFeature := s.needsLife && !layout.Life || s.needsSuperAdmin && layout.Version == cluster.QuickOldVersion
	isForOtherLabs := layout.Life && !s.needsLife && !s.isRefusal
	return !lacksNodes && !lacksFeature && !isForOtherLabs
}

// The ways in which a situation can end well.
const (
	repaired  = "repaired by one command"
	named     = "named within 30 s, and then repaired"
	namedLate = "named later, and then repaired" // This is only counted, because a busy machine is enough to cause it.
)

// TestRepair lets a person type 'certbook repair' in each situation, and counts how they end. A situation takes over the
// cluster that the previous one has repaired.
//
//	make e2e-all RUN=TestRepair/1.20/swap
//
// The terminal has 80 columns. Afterwards all nodes must be ready, and kubectl judges the connections: the person's
// own, 'kubectl logs' on each node, and with --life a pod's request and the aggregated API. A check must end with 0
// exactly if they work. The situations in refusals_test.go break one of them while all certificates stay valid. Those
// that need pods run on labs of their own (RUN=TestRepair/life).
func TestRepair(t *testing.T) {
	for _, layout := range repairLayouts() {
		name := layout.Version
		if layout.Life {
			name += "-life"
		}
		t.Run(name, func(t *testing.T) {
			fitting := slices.DeleteFunc(situations(), func(s situation) bool { return !s.fits(layout) })
			tally := newTally(t, nodesOf(layout), len(fitting))
			isUsable := false
			hasLab := true // It is false once the lab could not be started.
			for _, s := range fitting {
				if !hasLab || testing.Short() && !s.isShort {
					continue
				}
				tally.Run(s.name, func(t *testing.T) string {
					t.Cleanup(func() { isUsable = !t.Failed() && !s.needsReset })
					if !isUsable {
						hasLab = false
						on(t, layout)
						hasLab = true
					}
					return s.try(t)
				})
			}
		})
	}
}

// try returns how the situation ends, and fails the test if that is not well.
func (s situation) try(t *testing.T) (ending string) {
	t.Logf("reports: %s", strings.Join(s.reports, ", "))
	p := s.person(t)
	p.copyAdminConf(t)
	s.arrange(t, p)
	if s.isRefusal {
		requireCheckAgrees(t, p, false)
	}

	first := p.types(t, p.repair)
	last, ending := first, repaired
	if first.code != 0 {
		require.NotEmpty(t, s.cause, "one repair must be enough")
		require.Contains(t, first.words(), s.cause)
		require.NotContains(t, first.words(), "revert failed")
		if s.isRefusal {
			require.NotContains(t, first.words(), "the repair waits")
		}
		took := min(first.took, sinceNewFiles(t))
		figures(t, "the cause was named %.0f s after the command, or after the new files", took.Seconds())
		s.act(t, p, first)
		last, ending = p.types(t, p.repair), named
		if took > 30*time.Second {
			ending = namedLate
		}
	}
	require.Zero(t, last.code)
	require.Zero(t, p.types(t, "kubectl get nodes --request-timeout=20s").code, "the person's kubectl must work")
	requireAllReport(t)
	requireCheckAgrees(t, p, true)
	if s.mostRows > 0 && len(lab.Nodes) == 1 {
		require.LessOrEqual(t, first.rows(), s.mostRows)
	}
	figures(t, "%s; the first repair took %.0f s and left %d rows", ending, first.took.Seconds(), first.rows())
	return ending
}

// sinceNewFiles returns how long ago the first master's API server got its certificate. A repair starts nothing
// before that, so no component has had more time to fail.
func sinceNewFiles(t *testing.T) time.Duration {
	seconds, err := strconv.ParseInt(strings.TrimSpace(shell(t, lab.Nodes[0], "stat -c %Z "+pki+"apiserver.crt")), 10, 64)
	require.NoError(t, err)
	return time.Since(time.Unix(seconds, 0))
}

func (s situation) person(t *testing.T) *person {
	switch {
	case s.who != nil:
		return s.who(t)
	case len(lab.Nodes) == 1:
		return onNode(t, lab.Nodes[0], "ops")
	}
	return onThisMachine(t)
}

// requireAllReport proves that all nodes are ready. A node keeps that status for a while after its kubelet has ended,
// so each kubelet and both leaders must also renew their leases.
func requireAllReport(t *testing.T) {
	t.Helper()
	since := time.Now()
	holders := []string{"kube-controller-manager", "kube-scheduler"}
	for _, n := range everyNode() {
		holders = append(holders, n.Name)
	}
	eventually(t, func() error {
		const namesAndTimes = `jsonpath={range .items[*]}{.metadata.name} {.spec.renewTime}{"\n"}{end}`
		out, err := lab.Kubectl(t.Context(), "get", "leases", "-A", "-o", namesAndTimes, "--request-timeout=5s")
		if err != nil {
			return err
		}
		for line := range strings.Lines(out) {
			name, text, _ := strings.Cut(strings.TrimSpace(line), " ")
			if renewed, err := time.Parse(time.RFC3339, text); err == nil && renewed.After(since) {
				holders = slices.DeleteFunc(holders, func(holder string) bool { return holder == name })
			}
		}
		if len(holders) > 0 {
			return fmt.Errorf("these have not renewed their leases: %q", holders)
		}
		return nil
	})
	eventually(t, func() error { return lab.Healthy(t.Context()) })
}

// afterwards runs a script on a node when the test has ended.
func afterwards(t *testing.T, n cluster.Node, script string) {
	t.Cleanup(func() {
		_, err := lab.Shell(context.WithoutCancel(t.Context()), n, script)
		require.NoError(t, err)
	})
}
