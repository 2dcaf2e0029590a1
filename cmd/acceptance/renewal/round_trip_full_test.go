//go:build full

package renewal_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"
)

// TestLostFileComesBackOnManyClusters is TestLostFileComesBack for eight more sites. Three round trips cover each kind of file.
func TestLostFileComesBackOnManyClusters(t *testing.T) {
	t.Parallel()
	for seed := uint64(3); seed < 11; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			idleSandbox(t, seed).roundTrips(3)
		})
	}
}

func TestLostFileComesBackWithRealKubeadm(t *testing.T) {
	t.Parallel()
	for _, version := range kubeadm.Versions() {
		for seed := uint64(1); seed <= 3; seed++ {
			t.Run(fmt.Sprint(version, "/", seed), func(t *testing.T) {
				t.Parallel()
				s := &site{T: t, random: rand.New(rand.NewPCG(seed, 0))}
				options := kubeadm.Options{Version: version, ECDSA: seed%2 == 0}
				var trees []kubeadm.Tree
				for i := range 3 {
					options.Node, options.Address = fmt.Sprint("node-", i), fmt.Sprint("192.0.2.1", i)
					trees = append(trees, clitest.OnLoopback(t, kubeadm.Layout(t, options)))
					options.Shared = &trees[0]
					s.roots = append(s.roots, trees[i].Root)
				}
				machine := masters(t, trees...)
				s.flags = append(machine.Flags, "--run-dir", machine.RunDir)
				s.roundTrips(6)
			})
		}
	}
}
