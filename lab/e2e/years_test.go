//go:build e2e

package e2e_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// These scenarios are about CAs whose ten years are over, or that a master has lost.

func everyNode() []cluster.Node { return slices.Concat(lab.Nodes, lab.Workers, lab.Etcd) }

// etcdMembers returns the nodes on which etcd runs.
func etcdMembers() []cluster.Node {
	if lab.ExternalEtcd {
		return lab.Etcd
	}
	return lab.Nodes
}

// onCALab is on for these scenarios, and returns the arguments of an extension.
func onCALab(t *testing.T, opt cluster.Options) []string {
	t.Helper()
	if testing.Short() {
		t.Skip("it needs a lab of its own: make e2e-all; cmd/acceptance does it with real kubeadm")
	}
	on(t, opt)
	return []string{"extend-ca", "--set", "exchange=" + t.TempDir()}
}

// endCAs gives every holder certificates of the CAs that end at a time, and restarts everything.
func endCAs(t *testing.T, end time.Time) {
	t.Helper()
	for _, name := range []string{"etcd/ca", "front-proxy-ca", "ca"} {
		signer := lab.Nodes[0]
		if name == "etcd/ca" && lab.ExternalEtcd {
			signer = lab.Etcd[0]
		}
		both := []byte(shell(t, signer, "cat "+pki+name+".crt "+pki+name+".key"))
		pair, err := tls.X509KeyPair(both, both)
		require.NoError(t, err)
		pair.Leaf.NotBefore, pair.Leaf.NotAfter = end.AddDate(-10, 0, 0), end
		der, err := x509.CreateCertificate(rand.Reader, pair.Leaf, pair.Leaf, pair.Leaf.PublicKey, pair.PrivateKey)
		require.NoError(t, err)
		text := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		for _, n := range everyNode() {
			shell(t, n, fmt.Sprintf("f=%s.crt; [ ! -e $f ] || echo %s | base64 -d >$f", pki+name, text))
			if name == "ca" && !slices.Contains(lab.Etcd, n) {
				shell(t, n, "sed -i 's|certificate-authority-data: .*|certificate-authority-data: "+text+"|' /etc/kubernetes/*.conf")
			}
		}
	}
	require.NoError(t, lab.RestartAll(t.Context(), everyNode()...))
}

// requireExtended proves that all nodes, their kubeconfigs and cluster-info have one CA for ten years.
func requireExtended(t *testing.T) {
	t.Helper()
	for _, name := range []string{"etcd/ca", "front-proxy-ca", "ca"} {
		first := onDisk(t, lab.Nodes[0], pki+name+".crt")
		require.Greater(t, time.Until(first.NotAfter), 3649*24*time.Hour)
		for _, n := range slices.Concat(lab.Nodes, map[string][]cluster.Node{"ca": lab.Workers, "etcd/ca": lab.Etcd}[name]) {
			require.True(t, first.Equal(onDisk(t, n, pki+name+".crt")), "%s of %s", name, n.Host)
		}
	}
	ca := strings.TrimSpace(shell(t, lab.Nodes[0], "base64 -w0 "+pki+"ca.crt"))
	for _, n := range slices.Concat(lab.Nodes, lab.Workers) {
		require.Equal(t, ca, strings.TrimSpace(shell(t, n, "sed -n 's/.*certificate-authority-data: //p' /etc/kubernetes/*.conf | sort -u")), n.Host)
	}
	info, err := lab.Kubectl(t.Context(), "get", "configmap", "-n", "kube-public", "cluster-info", "-o", "jsonpath={.data.kubeconfig}")
	require.NoError(t, err)
	require.Contains(t, info, ca)
	requireServesDisk(t)
	requireMembersServeDisk(t)
	requireWorks(t)
}

// holdCA starts a workload whose pods mount the CA, and returns a function that tells its generation.
func holdCA(t *testing.T, kind, namespace string) func() string {
	t.Helper()
	apply(t, fmt.Sprintf(`{"apiVersion":"apps/v1","kind":%q,"metadata":{"name":"holder","namespace":%q},"spec":{"selector":{"matchLabels":{"holder":%[1]q}},
"template":{"metadata":{"labels":{"holder":%[1]q}},"spec":{"hostNetwork":true,"terminationGracePeriodSeconds":1,"containers":[{"name":"c","image":%[3]q,"imagePullPolicy":"Never"}]}}}}`, kind, namespace, lab.Image("pause")))
	_, err := lab.Kubectl(t.Context(), "rollout", "status", "-n", namespace, kind+"/holder", "--timeout=3m")
	require.NoError(t, err)
	return func() string {
		out, err := lab.Kubectl(t.Context(), "get", "-n", namespace, kind+"/holder", "-o", "jsonpath={.metadata.generation}")
		require.NoError(t, err)
		return strings.TrimSpace(out)
	}
}

// TestExtendCAUnderLoad extends the CAs while clients work, and waits until the old ones have ended.
func TestExtendCAUnderLoad(t *testing.T) { shapes(t, extendUnderLoad) }

func extendUnderLoad(t *testing.T) {
	extend := []string{"extend-ca", "--set", "exchange=" + t.TempDir()}
	// The old CAs must outlast the run for the masters and the later run for the worker.
	// How long these take depends on the machine, because the clients share its processors with the nodes.
	ends := time.Now().Add(12 * time.Minute)
	endCAs(t, ends)
	leading(t)
	system, other := holdCA(t, "DaemonSet", "kube-system"), holdCA(t, "Deployment", "default")
	balanced, quorum := probe(t, "balanced", lab.Balancer(), credentials(t, lab.Path("admin.conf")), time.Second/lifeRate, false), watchQuorum(t)
	during := watchLife(t, lab.Path("admin.conf"))

	r := play(t, append(extend, "--limit", "masters")...)
	require.Equal(t, attention, r.code, r.stderr)
	require.Contains(t, r.findings(), "these nodes do not get the CA from this run: "+lab.Workers[0].Name)
	require.Contains(t, r.findings(), "default/holder-")
	require.Equal(t, []string{"2", "1"}, []string{system(), other()})
	processes := containers(t)
	rest := succeeds(t, append(extend, "--set", "roll_namespaces=[kube-system, default]")...)
	require.Equal(t, []string{"2", "2"}, []string{system(), other()})
	require.Equal(t, processes, containers(t))
	balanced.end()
	quorum.end()
	require.Less(t, time.Now(), ends, "the old CAs must outlast the runs, and the watch of etcd")
	during.end(t, lab.Path("admin.conf"))
	during.requireNoRefusal(t)
	figures(t, "%s", during)
	figures(t, "extend-ca %.1f s for the masters, %.1f s for the worker; load balancer: %d requests, %d failed, %d retried", r.took.Seconds(), rest.took.Seconds(), balanced.requests, len(balanced.failed), len(balanced.retried))
	require.Empty(t, balanced.failed)
	require.GreaterOrEqual(t, quorum.least, 2, "etcd was without quorum")

	time.Sleep(time.Until(ends.Add(time.Second)))
	for _, n := range lab.Nodes { // all its clients must connect again, and so must it to etcd
		restartProcess(t, n, "kube-apiserver")
		eventually(t, func() error { return lab.Healthy(t.Context()) })
	}
	requireExtended(t)
	eventually(t, func() error { return lab.Alive(t.Context()) })
	requireUnchanged(t, succeeds(t, extend...))
}

// TestRestoreCA has a master that has lost its certificates directory, and has made itself a new one.
func TestRestoreCA(t *testing.T) {
	onCALab(t, cluster.Options{Worker: true})
	odd := lab.Nodes[2]
	shell(t, odd, fmt.Sprintf("find %s -type f -delete; kubeadm init phase certs all --kubernetes-version v%s --apiserver-advertise-address %s --control-plane-endpoint %s", pki, lab.Version, odd.Address, lab.Balancer()))
	require.NoError(t, lab.RestartAll(t.Context(), odd))
	restore := []string{"restore-ca", "--set", "from=" + lab.Nodes[0].Host, "--set", "adopt=[" + odd.Host + "]"}
	figures(t, "restore-ca %.1f s", succeeds(t, restore...).took.Seconds())
	const sums = "cd " + pki + " && sha256sum ca.* etcd/ca.* front-proxy-ca.* sa.*"
	require.Equal(t, shell(t, lab.Nodes[0], sums), shell(t, odd, sums))
	requireServesDisk(t)
	requireWorks(t)
	requireUnchanged(t, succeeds(t, restore...))
}

// TestExtendCAExpired brings back clusters whose CAs and certificates have all ended, with one command.
func TestExtendCAExpired(t *testing.T) {
	for _, shape := range []struct {
		name string
		cluster.Options
	}{
		{"three masters", cluster.Options{Worker: true}},
		{"external etcd", cluster.Options{Masters: 1, ExternalEtcd: true}},
		{"oldest", cluster.Options{Masters: 1, Version: slices.Min(cluster.Versions())}},
	} {
		t.Run(shape.name, func(t *testing.T) {
			extend := onCALab(t, shape.Options)
			require.NoError(t, lab.Expire(t.Context(), -time.Minute, slices.Concat(lab.Nodes, lab.Workers)...))
			require.NoError(t, lab.ExpireEtcd(t.Context(), -time.Minute))
			endCAs(t, time.Now().Add(-time.Minute))
			figures(t, "extend-ca %.1f s", succeeds(t, extend...).took.Seconds())
			requireExtended(t)
			requireUnchanged(t, succeeds(t, extend...))
		})
	}
}
