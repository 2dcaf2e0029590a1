//go:build e2e

package e2e_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestAsWanted changes names and validity, and renews without kubeadm. openssl and kubectl are the judges.
func TestAsWanted(t *testing.T) {
	if testing.Short() {
		t.Skip("make e2e-all")
	}
	for _, version := range []string{"1.34.3", "1.20.3"} {
		t.Run(version, func(t *testing.T) {
			on(t, cluster.Options{Version: version, Masters: 1, Disposable: true})
			_ = t.Run("names", changeNames) && t.Run("validity", changeValidity) && t.Run("without kubeadm", renewWithoutKubeadm)
		})
	}
}

// requireName has openssl and kubectl connect under a name, and looks for it in kubeadm-config.
func requireName(t *testing.T, name, check string, want bool) {
	t.Helper()
	for _, n := range lab.Nodes {
		out, err := lab.Shell(t.Context(), n, fmt.Sprintf("openssl s_client -connect %s:6443 -CAfile %sca.crt -verify_return_error %s %s </dev/null", n.Address, pki, check, name))
		require.Equal(t, want, err == nil, "%s: %v\n%s", name, err, out)
	}
	eventually(t, func() error { return lab.Healthy(t.Context()) }) // the load balancer, after a restart
	out, err := lab.Kubectl(t.Context(), "--tls-server-name", name, "get", "nodes")
	require.Equal(t, want, err == nil, "%s: %v\n%s", name, err, out)
	config, err := lab.Kubectl(t.Context(), "-n", "kube-system", "get", "configmap", "kubeadm-config", "-o", "jsonpath={.data.ClusterConfiguration}")
	require.NoError(t, err)
	if want {
		require.Contains(t, config, "- "+name+"\n")
	} else {
		require.NotContains(t, config, name)
	}
}

func changeNames(t *testing.T) {
	const add, remove = "add_sans=[api.example, 192.0.2.7]", "remove_sans=[api.example]"
	m, before := lab.Nodes[0], serials(t)
	for set, code := range map[string]int{"add_sans=[api example]": 2, "remove_sans=[" + m.Name + "]": 1, "validity=20d": 2} {
		got, stdout, stderr, _ := call(t, "run", "-i", lab.Path("inventory.yaml"), "--yes", "--run-dir", runDir, "--set", set)
		require.Equal(t, code, got, stdout+stderr)
		require.Equal(t, before, serials(t))
	}

	figures(t, "two names: %.0f s", succeeds(t, "--set", add).took.Seconds())
	requireName(t, "api.example", "-verify_hostname", true)
	requireName(t, "192.0.2.7", "-verify_ip", true)
	require.Contains(t, onDisk(t, m, pki+"apiserver.crt").DNSNames, m.Name)
	requireUnchanged(t, succeeds(t, "--set", add))

	removal := succeeds(t, "--set", remove)
	requireName(t, "api.example", "-verify_hostname", false)
	code, stdout, stderr, _ := call(t, "rollback", removal.Run, "--yes", "--run-dir", runDir)
	require.Zero(t, code, stdout+stderr)
	requireName(t, "api.example", "-verify_hostname", true)
}

// requireDays has openssl say that the served certificates are valid for so many days, and kubectl use the
// new admin.conf.
func requireDays(t *testing.T, days int) {
	t.Helper()
	for _, n := range lab.Nodes {
		for _, file := range ports {
			shell(t, n, fmt.Sprintf("openssl x509 -in %[1]s -checkend %[2]d && ! openssl x509 -in %[1]s -checkend %[3]d", pki+file, (days-1)*86400, (days+1)*86400))
		}
		eventually(t, func() error {
			_, err := lab.Shell(t.Context(), n, "kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes")
			return err
		})
	}
}

func changeValidity(t *testing.T) {
	before := serials(t)
	figures(t, "five years: %.0f s", succeeds(t, "--set", "validity=1825d").took.Seconds())
	requireServed(t, before)
	requireDays(t, 1825)
	requireUnchanged(t, succeeds(t, "--set", "validity=1825d"))
}

func renewWithoutKubeadm(t *testing.T) {
	for _, n := range lab.Nodes {
		shell(t, n, `printf '#!/bin/sh\nexit 127\n' >/usr/local/sbin/kubeadm && chmod +x /usr/local/sbin/kubeadm`) // before the real one, which may be read-only
		defer shell(t, n, "rm /usr/local/sbin/kubeadm")
	}
	before := serials(t)
	refused := play(t, "--set", "force=true")
	require.Equal(t, 1, refused.code, refused.stderr)
	require.Contains(t, refused.stderr, "--set signer=certbook")
	figures(t, "without kubeadm: %.0f s", succeeds(t, "--set", "force=true", "--set", "signer=certbook").took.Seconds())
	requireServed(t, before)
	requireDays(t, 365)
	requireWorks(t)
}
