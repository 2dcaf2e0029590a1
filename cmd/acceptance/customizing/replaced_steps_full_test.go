//go:build full

package customizing_test

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestRunWithoutEachStep lets openssl judge a renewal in which one step is turned off, or does nothing.
func TestRunWithoutEachStep(t *testing.T) {
	t.Parallel()
	exitCodes := map[string]int{"renew": 3, "kubelet_server": 3, "restart": 1} // Their work is missed.
	for playbook, needed := range indispensable {
		_, ids := stepsOf(t, playbook)
		for _, id := range slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(needed, id) }) {
			for name, change := range map[string]string{"off": turnedOff, "replaced": replaced} {
				t.Run(playbook+"/"+id+"/"+name, func(t *testing.T) {
					s := clitest.NewSandbox(t, 9*24*time.Hour, func(root string) { require.NoError(t, os.Mkdir(root+"/root", 0o700)) })
					overlay := clitest.Overlay(t, fmt.Sprintf("- {id: %s, %s}", id, change))
					if id == "restart" {
						overlay = append(overlay, clitest.Overlay(t, "- {id: verify, retry: null}")...)
					}
					s.Ends(exitCodes[id], append([]string{"run", playbook, "--yes", "--limit", "m1"}, overlay...)...)
					isRenewed := clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), s.PKI("m1", "apiserver.crt"), 300)
					require.Equal(t, id != "renew" && id != "restart", isRenewed)
				})
			}
		}
	}
}

func TestRenewalByAScript(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	nodetest.Put(t, s.Site, `{version: 1, steps: [
  {id: renew, action: run-command, with: {argv: [kubeadm, certs, renew, all], undo: ["true"]}}]}`, 0o600)
	before := s.Files(t)
	require.NotContains(t, s.Exits(t, 0, "certbook", "plan", "-i", s.Inventory, "-f", s.Site), "Needs attention")
	out := s.Exits(t, 0, "certbook", "run", "--yes", "-i", s.Inventory, "--limit", "m1", "-f", s.Site)
	require.Regexp(t, `renewed +11 certificates, valid until`, out)
	require.Regexp(t, `restarted +kubelet, kube-controller-manager, kube-scheduler`, out)
	require.Contains(t, out, "kubeconfigs copied from the old admin.conf expire")
	require.Contains(t, s.Exits(t, 3, "certbook", "status"), "renewed 11 certificates")
	rollBack(t, s, before)
}

func TestSummaryOmitsWhatALaterStepHasFixed(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	for _, home := range []string{"/root", "/home/ops"} {
		nodetest.Put(t, s.Dir+"/m1"+home+"/.kube/config", nodetest.Text(t, s.Dir+"/m1/etc/kubernetes/admin.conf"), 0o600)
	}
	nodetest.Put(t, s.Site, `{version: 1, name: mine, plays: [{name: mine, hosts: m1, steps: [
  {id: admin, action: renew-certs, with: {names: [admin.conf]}},
  {id: look, action: check-expiry, with: {final: true}},
  {id: copy, action: copy-file, with: {src: /etc/kubernetes/admin.conf, dest: /root/.kube/config}},
  {id: rest, action: renew-certs},
  {id: kubelet, action: renew-kubelet-server}]}]}`, 0o600)
	s.Exits(t, -1, "certbook-cut", "kill", "step-started m1/kubelet", "run", s.Site, "--yes", "-i", s.Inventory, "--limit", "m1")
	s.Exits(t, 3, "certbook", "resume", "--yes") // The copy of ops is left.
	logs := s.Runs().Logs()
	s.Exits(t, 0, "certbook", "rollback", "--yes", logs[len(logs)-1])

	s.Exits(t, 3, "certbook", "run", s.Site, "--yes", "-i", s.Inventory, "--limit", "m1")
	report := s.Exits(t, 0, "certbook", "report", "-o", "markdown")
	require.Regexp(t, `/home/ops/.kube/config\W+has a copy of admin.conf`, report)
	require.NotRegexp(t, `/root/.kube/config\W+has a copy of admin.conf`, report)
}
