//go:build full

package renewal_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"certbook/actions/kube/kubeconfig"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// generateKubeconfig runs a playbook with a single gen-kubeconfig step.
func generateKubeconfig(t *testing.T, m clitest.Machine, with string) (code int, stderr string) {
	t.Helper()
	book := filepath.Join(t.TempDir(), "book.yaml")
	require.NoError(t, os.WriteFile(book, []byte("version: 1\nname: gen\nplays:\n- name: gen\n  hosts: masters\n  on_failure: rollback\n  steps:\n  - {id: gen, action: gen-kubeconfig, with: "+with+"}\n"), 0o600))
	args := append([]string{"run", book, "--yes", "--run-dir", m.RunDir}, m.Flags...)
	code, _, stderr = clitest.Certbook(t, args...)
	return code, stderr
}

// TestGenKubeconfigAnyClient creates a kubeconfig for a custom client with each version of
// kubeadm, and checks that a second run does not create another one.
func TestGenKubeconfigAnyClient(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1.19.16", "1.34.3", "1.37.2"} {
		t.Run(version, func(t *testing.T) {
			m := clitest.Local(t, clitest.DueMaster(t, version).Copy(t))
			const with = "{name: ops, client_name: jane, organizations: [ops, audit]}"
			code, stderr := generateKubeconfig(t, m, with)
			require.Zero(t, code, stderr)
			file := m.Tree.Path("/etc/kubernetes/ops.conf")
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			config, err := kubeconfig.ParseKubeconfig(text)
			require.NoError(t, err)
			_, user, err := config.Current()
			require.NoError(t, err)
			leaf, err := user.Leaf()
			require.NoError(t, err)
			require.Equal(t, "jane", leaf.Subject.CommonName)
			require.ElementsMatch(t, []string{"ops", "audit"}, leaf.Subject.Organization)
			require.NoError(t, leaf.CheckSignatureFrom(m.Tree.Certificate(t, "ca")))
			info, err := os.Stat(file)
			require.NoError(t, err)
			require.EqualValues(t, 0o600, info.Mode().Perm())

			code, stderr = generateKubeconfig(t, m, with)
			require.Zero(t, code, stderr)
			again, err := os.ReadFile(file)
			require.NoError(t, err)
			require.Equal(t, text, again)
		})
	}
}

// TestGenKubeconfigFails checks that the old file is unchanged if kubeadm fails, or writes
// nothing and reports success.
func TestGenKubeconfigFails(t *testing.T) {
	fresh := clitest.DueMaster(t, "1.34.3")
	for name, program := range map[string]string{
		"exit status": "#!/bin/sh\n[ \"$1\" = version ] && exec %s \"$@\"\necho 'kubeadm: no space left' >&2\nexit 1\n",
		"nothing":     "#!/bin/sh\n[ \"$1\" = version ] && exec %s \"$@\"\nexit 0\n",
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			replaceKubeadm(t, m, program)
			before := clitest.Snapshot(t, m.Tree)
			code, stderr := generateKubeconfig(t, m, "{name: scheduler, force: true}")
			require.Equal(t, 1, code, stderr)
			require.Contains(t, stderr, "gen: ")
			require.Equal(t, before, clitest.Snapshot(t, m.Tree))
		})
	}
}

// replaceKubeadm replaces kubeadm with a script; %s in it is the path of the real one.
func replaceKubeadm(t *testing.T, m clitest.Machine, script string) {
	t.Helper()
	file := m.Tree.Path("/usr/local/bin/kubeadm")
	require.NoError(t, os.Remove(file))
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, script, m.Tree.Binary), 0o755))
}
