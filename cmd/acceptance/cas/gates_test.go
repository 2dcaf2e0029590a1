//go:build full

package cas_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// gatesAtBeforeHost writes an overlay whose gates are closed on the host in the variable frozen.
func gatesAtBeforeHost(t *testing.T, steps string) string {
	t.Helper()
	overlay := filepath.Join(t.TempDir(), "gates.yaml")
	nodetest.Put(t, overlay, "{version: 1, vars: {frozen: none}, insert: [{at: before_host, steps: ["+steps+"]}]}", 0o600)
	return overlay
}

const postponeIfFrozen = `{id: hold, action: postpone, when: host.name == vars.frozen, with: {reason: not today}}`

func TestGateOfAHostHoldsItsCAs(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string]string{
		"window": `{id: hold, action: maintenance-window, when: host.name == vars.frozen, with: {zone: UTC, freezes: [{from: 2020-01-01, to: 2099-01-01}]}}`,
		"assert": `{id: hold, action: assert, with: {that: "${change.node != vars.frozen}", attention: true}}`,
		"lookup": `{id: ask, action: run-command, with: {argv: [echo, "${host.name}"], read_only: true}},
			{id: hold, action: postpone, when: trim(steps.ask.stdout) == vars.frozen, with: {reason: not today}}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
			before := s.KubernetesFiles()
			run := []string{"run", "extend-ca", "--yes", "--set", "ca_validity=9000d", "-f", gatesAtBeforeHost(t, steps)}

			s.Ends(clitest.AttentionCode, append(run, "--set", "frozen=m2")...)
			require.True(t, maps.Equal(before, s.KubernetesFiles()), "no file has changed")

			s.Ends(0, run...)
			require.NotEqual(t, before, s.KubernetesFiles())
		})
	}
}

// expire replaces the first certificate in a file of m1 with one that has expired, and keeps the rest of the file.
func expire(t *testing.T, s clitest.Sandbox, file string) {
	t.Helper()
	ca, err := tls.LoadX509KeyPair(s.PKI("m1", "ca.crt"), s.PKI("m1", "ca.key"))
	require.NoError(t, err)
	path, err := filepath.EvalSymlinks(filepath.Join(s.Dir, "m1", file))
	require.NoError(t, err)
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	block, rest := pem.Decode(data)
	leaf, err := x509.ParseCertificate(block.Bytes)
	require.NoError(t, err)
	leaf.NotAfter = time.Now().Add(-time.Minute)
	block.Bytes, err = x509.CreateCertificate(rand.Reader, leaf, ca.Leaf, leaf.PublicKey, ca.PrivateKey)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, append(pem.EncodeToMemory(block), rest...), 0o600))
}

func TestGateOfAMasterKnowsThatItIsDown(t *testing.T) {
	t.Parallel()
	const holdUnlessDown = `{id: hold, action: postpone, when: host.name == vars.frozen && not change.down, with: {reason: not today}}`
	for _, file := range []string{"etc/kubernetes/pki/apiserver.crt", "var/lib/kubelet/pki/kubelet-client-current.pem"} {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
			afterRun := filepath.Join(t.TempDir(), "after.yaml")
			nodetest.Put(t, afterRun, `{version: 1, insert: [{at: after_run, steps: [
				{id: note, action: write-file, when: not change.down, with: {dest: /noted, text: done}}]}]}`, 0o600)
			options := []string{"--yes", "--set", "ca_validity=9000d", "-f", gatesAtBeforeHost(t, holdUnlessDown), "-f", afterRun, "--set", "frozen=m1"}

			before := s.KubernetesFiles()
			s.Ends(clitest.AttentionCode, append([]string{"run", "extend-ca"}, options...)...)
			require.True(t, maps.Equal(before, s.KubernetesFiles()), "the gate of a healthy node holds the CAs")

			_, builtIn, _ := clitest.Certbook(t, "playbooks", "extend-ca")
			renamed := filepath.Join(t.TempDir(), "copy.yaml")
			nodetest.Put(t, renamed, strings.ReplaceAll(builtIn, "own_cas", "my_cas"), 0o600)
			expire(t, s, file)
			s.Ends(0, append([]string{"run", renamed}, options...)...)
			require.FileExists(t, filepath.Join(s.Dir, "m1/noted"), "the node works again after the run")
		})
	}
}

func TestPlanOfAnExtensionNamesTheKubeconfigs(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	admin, err := os.ReadFile(filepath.Join(s.Dir, "m1/etc/kubernetes/admin.conf"))
	require.NoError(t, err)
	nodetest.Put(t, filepath.Join(s.Dir, "m1/root/.kube/config"), string(admin), 0o600)

	require.Contains(t, s.Ends(0, "plan", "extend-ca", "--set", "ca_validity=9000d"), "/root/.kube/config")
}

func TestHeldExtensionKeepsTheFindingsOfACheck(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	s.Ends(clitest.AttentionCode, "check", "--run-dir", s.Runs)

	overlay := gatesAtBeforeHost(t, postponeIfFrozen)
	s.Ends(clitest.AttentionCode, "run", "extend-ca", "--yes", "--set", "ca_validity=9000d", "-f", overlay, "--set", "frozen=m1")
	_, status, _ := clitest.Certbook(t, "status", "--run-dir", s.Runs)
	require.Contains(t, status, "the kubelet does not renew it by itself")
}

func TestGateOfAHostHoldsNewKeys(t *testing.T) {
	t.Parallel()
	for _, playbook := range []string{"rotate-ca", "rotate-sa-key"} {
		t.Run(playbook, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
			s.Ends(clitest.AttentionCode, "run", playbook, "--yes", "-f", gatesAtBeforeHost(t, postponeIfFrozen), "--set", "frozen=m1")
			require.NoDirExists(t, filepath.Join(s.Dir, "m1/var/lib/certbook/rotation"))
		})
	}
}

func TestGateOfAHostHoldsTheSourceOfARestoredCA(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	for _, master := range clitest.SandboxMasters {
		require.NoError(t, os.Remove(s.PKI(master, "sa.pub")))
	}
	before := s.KubernetesFiles()
	out := s.Ends(clitest.AttentionCode, "run", "restore-ca", "--yes", "-f", gatesAtBeforeHost(t, postponeIfFrozen), "--set", "frozen=m1")
	require.True(t, maps.Equal(before, s.KubernetesFiles()), out)
}

func TestGateOfAWorkerHoldsItsCA(t *testing.T) {
	t.Parallel()
	m1, _, _ := clitest.MastersOfTwoClusters(t)
	s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "w1": clitest.Worker(t, m1, "w1", time.Now().Add(30*time.Minute))})
	before := s.files(t)
	code, stdout, stderr := clitest.Certbook(t, append([]string{
		"run", "extend-ca", "--yes", "--run-dir", s.RunDir, "-f", gatesAtBeforeHost(t, postponeIfFrozen),
		"--set", "frozen=w1", "--set", "ca_validity=9000d", "--set", "restart=none", "--set", "verify_served=false",
	}, s.Flags...)...)
	require.Equal(t, clitest.AttentionCode, code, stdout+stderr)
	require.True(t, reflect.DeepEqual(before["w1"], s.files(t)["w1"]), stdout)
	require.NotEqual(t, before["m1"], s.files(t)["m1"])
}
