//go:build linux && full

package sequences

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var allDamages = flag.Bool("all-damages", false, "try all combinations of damage, and not only the first")

// damages are combinations of damage on several masters, each of which Certbook can repair by itself.
var damages = []struct{ name, commands string }{
	{"foreign CA, keyless peer, sa.pub", "prepend m2 pki/ca.crt; lose m3 pki/etcd/ca.key; lose m3 pki/etcd/peer.crt; lose m1 pki/sa.pub"},
	{"foreign CA, peer", "prepend m2 pki/ca.crt; lose m3 pki/etcd/peer.crt"},
	{"two peers", "lose m2,m3 pki/etcd/peer.crt"},
	{"three peers", "lose m1,m2,m3 pki/etcd/peer.crt"},
	{"other front proxy CA, sa.key, peer", "forge m1 pki/front-proxy-ca.crt; lose m1 pki/sa.key; lose m3 pki/etcd/peer.crt"},
	{"sa.key, peer key", "lose m1 pki/sa.key; lose m3 pki/etcd/peer.key"},
	{"other front proxy CA, etcd server", "forge m1 pki/front-proxy-ca.crt; cut m2 pki/etcd/server.crt"},
	{"other etcd CA, keyless client", "forge m2 pki/etcd/ca.crt; lose m1 pki/etcd/ca.key; lose m1 pki/etcd/healthcheck-client.crt"},
	{"each lacks another key", "lose m1 pki/ca.key; lose m2 pki/sa.key; lose m3 pki/front-proxy-ca.key; lose m3 pki/front-proxy-client.crt"},
	{"etcd CA, peer", "lose m1 pki/etcd/ca.crt; forge m2 pki/etcd/peer.crt"},
	{"API servers, scheduler", "forge m3 pki/apiserver.crt; cut m2 pki/apiserver-etcd-client.crt; lose m1 scheduler.conf"},
	{"two CAs, kubeconfig", "cut m1 pki/ca.crt; forge m3 pki/ca.crt; lose m2 admin.conf"},
	{"two keyless peers", "lose m2,m3 pki/etcd/ca.key; cut m2,m3 pki/etcd/peer.crt"},
	{"etcd CA everywhere, later peer", "lose m1,m2,m3 pki/etcd/ca.crt; lose m3 pki/etcd/peer.crt"},
	{"rotation, keyless client", "run rotate-ca cas=[ca]; lose m2 pki/ca.key; cut m2 pki/apiserver-kubelet-client.crt"},
	{"rotation, keyless peer", "run rotate-ca cas=[etcd-ca]; lose m2 pki/etcd/ca.key; cut m2 pki/etcd/peer.crt"},
}

func TestSeveralDamages(t *testing.T) {
	t.Parallel()
	list := damages[:1]
	if *allDamages {
		list = damages
	}
	for _, damage := range list {
		t.Run(damage.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			for command := range strings.SplitSeq(damage.commands, ";") {
				c.do(command)
			}
			c.requireSameFirstStep()
			require.False(t, c.followAdvice().needsPerson)
			check := c.ask("check", "-i", c.box.Inventory())
			require.Zero(t, check.exit, check.output)
			status := c.ask("status")
			require.Zero(t, status.exit, status.output)
		})
	}
}

// sameSpelling removes from a command what does not change its meaning here: the default playbook, the order of
// the flags, and the overlay that makes the tests wait less.
func sameSpelling(command string) []string {
	var words []string
	fields := strings.Fields(command)
	for i, word := range fields {
		isOverlay := word == "-f" || i > 0 && fields[i-1] == "-f"
		if word != "renew" && !isOverlay {
			words = append(words, word)
		}
	}
	return words
}

// requireSameFirstStep starts a plain renewal. If that fails, the run, check and status must advise the same.
func (c *cluster) requireSameFirstStep() {
	c.Helper()
	c.do("run renew")
	run := c.last()
	if run.exit == 0 || run.exit == 3 {
		return
	}
	check, status := c.checkOutput(), c.ask("status").output
	c.Cleanup(func() {
		if c.Failed() {
			c.Logf("check:\n%s\nrun:\n%s\nstatus:\n%s", check, run.output+run.errors, status)
		}
	})
	require.NotContains(c, check+status+run.output, "owner of its CA")
	want := sameSpelling(firstAdvice(check))
	require.NotEmpty(c, want)
	require.ElementsMatch(c, want, sameSpelling(firstAdvice(run.output+run.errors)), "the summary of the run")
	require.ElementsMatch(c, want, sameSpelling(firstAdvice(run.errors)), "the error of the run")
	require.ElementsMatch(c, want, sameSpelling(firstAdvice(status)), "status")
}

// A master without its peer certificate is out of etcd. The others must not be restarted, and it must be repairable.
func TestLostPeerCertificate(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.do("lose m2 pki/etcd/peer.crt")
	check := c.ask("check", "-i", c.box.Inventory(), "--all").output
	require.Contains(t, check, "etcd/peer.crt: no such file")
	require.Contains(t, check, "1. repair m2 first, because no working master may be restarted while another one is down:")

	run := c.ask("run", "-i", c.box.Inventory(), "--yes") // It has the retries of the shipped playbook.
	require.Equal(t, 1, run.exit)
	require.Contains(t, run.errors, "the certificates of m2 keep etcd or the API server down there")
	require.NotContains(t, run.errors, "attempt 1 of")
	require.Contains(t, run.errors, "\nnext: or instead, repair m2 first, because ")

	repair := c.paste(firstAdvice(run.errors))
	require.Zero(t, repair.exit, repair.errors)
	require.Contains(t, repair.output, "etcd-peer")
	require.Empty(t, c.judge.Refusals())
}

// No single repaired member of etcd would find a quorum, so a renewal must not begin and then wait for one.
func TestAllPeerCertificatesLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.do("lose m1,m2,m3 pki/etcd/peer.crt")
	c.do("run renew")
	run := c.last()
	require.Equal(t, 1, run.exit, run.errors)
	require.False(t, run.op.Changed())
	require.Contains(t, run.errors, "quorum: etcd has no quorum")
	require.Regexp(t, `^run recover `, firstAdvice(run.errors))
}

// A site may keep a CA's key on one master on purpose, and a repair of the others leaves it there.
func TestKeyStaysOnItsMaster(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.do("lose m2,m3 pki/front-proxy-ca.key")
	c.do("cut m2 pki/front-proxy-client.crt")
	c.do("lose m3 pki/front-proxy-ca.crt")
	require.Equal(t, ending{pastes: 1}, c.followAdvice())
	for _, master := range masters[1:] {
		require.NoFileExists(t, filepath.Join(c.root(master), "etc/kubernetes/pki/front-proxy-ca.key"))
	}
}

// A run is not advised to be resumed once more if only a person can remove the cause.
func TestResumeIsNotAdvisedForEver(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	overlay := filepath.Join(c.home, "picky.yaml")
	require.NoError(t, os.WriteFile(overlay, []byte(`version: 1
insert:
  - at: before_host
    steps:
      - {id: picky, action: assert, with: {that: '${host.name != "m2"}', message: m2 is in use}}
`), 0o600))
	c.do("run renew force=true names=[front-proxy-client] restart=none verify_served=false --overlay=" + overlay)
	require.Equal(t, 5, c.last().exit, c.last().errors)
	advised := firstAdvice(c.checkOutput())
	require.Equal(t, "resume "+c.last().run, advised)
	require.NotZero(t, c.paste(advised).exit)

	const byHand = "resuming has failed at step picky on m2: m2 is in use; fix that by hand, and only then try again with 'certbook resume "
	checked := c.checkOutput()
	require.Contains(t, checked, byHand)
	require.NotContains(t, firstAdvice(checked), "resume")
	require.Regexp(t, `m2: picky: m2 is in use\n +next +fix the problem, then finish the run`, c.ask("status").output)
}
