//go:build full

package renewal_test

import (
	"os/exec"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestCheckReportsASANThatTheInventoryAsksFor(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	s.Ends(0, "run", "--yes")
	nodetest.Put(t, s.Inventory, nodetest.Text(t, s.Inventory)+"vars: {add_sans: [API.example]}\n", 0o600)
	status := func() int {
		code, _, _ := clitest.Certbook(t, "status", "--run-dir", s.Runs)
		return code
	}
	const finding = "apiserver.crt is not valid for api.example"

	check := s.Ends(3, "check")
	require.Contains(t, check, finding)
	require.Contains(t, check, "certbook run -i ")
	gate := s.Dir + "/gate.yaml"
	nodetest.Put(t, gate, "version: 1\nname: gate\ninsert: [{at: before_run, steps: [{id: later, action: postpone, with: {reason: not yet}}]}]\n", 0o600)
	require.Contains(t, s.Ends(3, "run", "--unattended", "-f", gate), finding)
	require.Equal(t, 3, status())
	require.NotContains(t, s.Ends(0, "plan"), finding, "the plan adds it")

	s.Ends(0, "repair", "--yes", "--run-dir", s.Runs)
	names, err := exec.CommandContext(t.Context(), "openssl", "x509", "-noout", "-text", "-in", s.Dir+"/m3/etc/kubernetes/pki/apiserver.crt").Output()
	require.NoError(t, err)
	require.Contains(t, string(names), "DNS:api.example")
	require.Zero(t, status())
	s.Ends(0, "check")
}

func TestSANForEtcdIsNotAskedOfTheAPIServer(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	s.Ends(0, "run", "--yes")
	run := s.Ends(0, "run", "--yes", "--set", "names=[etcd-server]", "--set", "add_sans=[etcd.example]")
	require.NotContains(t, run, "is not valid for etcd.example")
}
