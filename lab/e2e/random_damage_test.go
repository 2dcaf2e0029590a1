//go:build e2e

package e2e_test

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

var (
	firstSeed = flag.Int("first-seed", 0, "the seed of the first round of TestRandomDamage or TestRandomOddities; by default 1")
	seeds     = flag.Int("seeds", 0, "how many rounds each of them has; by default 30 with three masters, and 10 with one")
)

// TestRandomDamage damages random files of random nodes in random ways, and requires that one 'certbook repair' mends
// all of them. Only a dangling link may need a person first. A round takes over the cluster that the previous one has repaired.
//
//	go test -tags e2e -timeout 0 -v ./lab/e2e -run TestRandomDamage/1.34 -first-seed 51 -seeds 10
//
// Files expire, are not valid yet, are removed, emptied, truncated or filled with zeros, become dangling links, or come
// from another node. A round may also remove a directory, let everything expire, hide the kubelets' logs, and reboot
// nodes. After the repair openssl judges the files, all nodes must be ready, 'kubectl logs' must work on each, and no
// CA or shared key may have changed. With --life, the round then breaks one connection, as TestRepair does.
func TestRandomDamage(t *testing.T) {
	for _, layout := range damageLayouts() {
		t.Run(layout.Version, func(t *testing.T) {
			first, count := cmp.Or(*firstSeed, layout.usualSeed), cmp.Or(*seeds, layout.usualRounds)
			tally := newTally(t, fmt.Sprintf("%s, seeds %d to %d", nodesOf(layout.Options), first, first+count-1), count)
			isUsable := false
			for seed := first; seed < first+count; seed++ {
				tally.Run(strconv.Itoa(seed), func(t *testing.T) string {
					t.Cleanup(func() { isUsable = !t.Failed() })
					if !isUsable {
						on(t, layout.Options)
					}
					r := rand.New(rand.NewPCG(uint64(seed), 0))
					ending := tryDamage(t, r)
					if lab.Life {
						breakConnection(t, r)
					}
					return ending
				})
			}
		})
	}
}

// damageLayout is a lab, and the usual rounds on it.
type damageLayout struct {
	cluster.Options
	usualSeed   int
	usualRounds int
}

// damageLayouts returns a new cluster and an old one. With -short, it returns the lab of the scenarios before and after it.
func damageLayouts() []damageLayout {
	defaultVersion := cluster.Versions()[0]
	if testing.Short() {
		const severeSeed = 3 // It damages eight files, hides the kubelet's log, and reboots the master.
		return []damageLayout{{cluster.Options{Version: defaultVersion, Masters: 1}, severeSeed, 1}}
	}
	return []damageLayout{
		{cluster.Options{Version: defaultVersion, Masters: 3, Life: true}, 1, 30},
		{cluster.Options{Version: cluster.QuickOldVersion, Masters: 1}, 1, 10},
	}
}

// tryDamage damages files, and has them repaired. It returns how that has ended.
func tryDamage(t *testing.T, r *rand.Rand) (ending string) {
	p := onThisMachine(t)
	p.copyAdminConf(t)
	shared := sharedKeys(t)
	drawn := drawRound(r)
	drawn.arrange(t, p)

	repair, ending := p.types(t, p.repair), "fixed by one repair"
	if repair.code != 0 && drawn.moveLinksAway(t, repair) {
		repair, ending = p.types(t, p.repair), "mended after links were moved away as advised"
	}
	require.Zero(t, repair.code)

	require.Zero(t, p.types(t, "kubectl get nodes --request-timeout=20s").code, "the person's kubectl must work")
	require.Equal(t, shared, sharedKeys(t), "no CA or shared key may change")
	for _, n := range everyNode() {
		requireSoundFiles(t, n)
	}
	requireAllReport(t)
	for _, n := range everyNode() {
		requireLogs(t, n)
	}
	figures(t, "mended in %.0f s", repair.took.Seconds())
	requireCheckAgrees(t, p, true)
	return ending
}

// sharedFiles are the files that all masters have in common. The first of each pair is public.
var sharedFiles = []string{"ca.crt", "ca.key", "etcd/ca.crt", "etcd/ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.pub", "sa.key"}

// sharedKeys returns the hashes of the CAs and of the key for service accounts on all nodes. It leaves out the two
// keys that no component reads, because a master that has lost them cannot be told from one that is not meant to have them.
// Instead it has the hashes of all copies of those that exist, each once.
func sharedKeys(t *testing.T) []string {
	var sums []string
	for _, n := range everyNode() {
		for line := range strings.Lines(shell(t, n, "cd "+pki+"; sha256sum "+strings.Join(sharedFiles, " ")+" 2>/dev/null || :")) {
			if !strings.HasSuffix(line, "etcd/ca.key\n") && !strings.HasSuffix(line, "front-proxy-ca.key\n") {
				line = n.Host + " " + line
			}
			sums = append(sums, line)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(sums)))
}

// requireSoundFiles lets openssl judge the certificates and keys of a node.
func requireSoundFiles(t *testing.T, n cluster.Node) {
	t.Helper()
	_, err := lab.Run(t.Context(), n, "sh", "-euc", judgeFilesScript, "judge", n.Name, n.Address)
	require.NoError(t, err, n.Host)
}

// requireLogs proves that every API server reaches the kubelet of a node, and that this kubelet runs the node's pods.
func requireLogs(t *testing.T, n cluster.Node) {
	t.Helper()
	pod := []string{"-n", "kube-system", "kube-scheduler-" + n.Name}
	if slices.Contains(lab.Workers, n) {
		pod = []string{cluster.Client}
	}
	for _, master := range lab.Nodes {
		eventually(t, func() error {
			_, err := lab.Kubectl(t.Context(), slices.Concat([]string{"logs", "--tail=1", "--request-timeout=5s", fmt.Sprintf("--server=https://%s:6443", master.Address)}, pod)...)
			return err
		})
	}
}
