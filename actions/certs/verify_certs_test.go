package certs

import (
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

func verify() *VerifyCerts {
	return &VerifyCerts{Enabled: true, Processes: true, Fail: true, Components: []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}}
}

func TestVerifyCerts(t *testing.T) {
	n, ca := nodetest.Serving(t)
	res, err := verify().Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Done, 6, "four ports, two processes without one")
	require.Contains(t, res.Done, engine.Change{Subject: "kube-scheduler", To: "started after the files that it reads were written", Why: inUse})
	var reads []string
	for _, p := range res.Outputs.(Proofs).Uses {
		require.Equal(t, "current", p.State)
		if p.Since != "" {
			reads = append(reads, p.Component+" "+p.Path)
		}
	}
	require.Subset(t, reads, []string{"kube-scheduler /etc/kubernetes/scheduler.conf", "kube-controller-manager /etc/kubernetes/controller-manager.conf"})

	now, err := n.Now(t.Context())
	require.NoError(t, err)
	other := nodetest.Issue(t, &ca, "kube-apiserver", now, now.Add(nodetest.Day))
	n.Serve("172.30.0.11:6443", func() ([][]byte, error) { return [][]byte{other.Cert.Raw}, nil })
	n.Serve("172.30.0.11:2380", func() ([][]byte, error) { return nil, nil })
	n.RenewFiles("scheduler.conf")
	_, err = verify().Check(t.Context(), n)
	require.ErrorContains(t, err, "kube-apiserver: 172.30.0.11:6443 serves another certificate (sha256 ")
	require.ErrorContains(t, err, "than /etc/kubernetes/pki/apiserver.crt")
	require.ErrorContains(t, err, "etcd: 172.30.0.11:2380 served no certificate")
	require.ErrorContains(t, err, "/etc/kubernetes/scheduler.conf was written at ")
	require.ErrorContains(t, err, "it still uses the old one")
	require.NotContains(t, err.Error(), "controller-manager")
	require.Empty(t, n.Calls("Exec"))
}

// TestVerifyCertsStates distinguishes old certificates that still work from those that are
// no longer accepted.
func TestVerifyCertsStates(t *testing.T) {
	n, ca := nodetest.Serving(t)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	ended := nodetest.Issue(t, &ca, "kube-apiserver", now.Add(-nodetest.Day), now.Add(-time.Hour))
	n.Serve("172.30.0.11:6443", func() ([][]byte, error) { return [][]byte{ended.Cert.Raw}, nil })
	before := nodetest.Issue(t, &ca, "m1", now.Add(-nodetest.Day), now.Add(time.Hour))
	n.Serve("172.30.0.11:2380", func() ([][]byte, error) { return [][]byte{before.Cert.Raw}, nil })
	n.RenewFiles("scheduler.conf", "controller-manager.conf")
	n.Logs = map[string]string{
		"kube-scheduler":          now.Add(30*time.Second).Format(time.RFC3339Nano) + " stderr F error retrieving resource lock: Unauthorized\n",
		"kube-controller-manager": now.Add(-time.Hour).Format(time.RFC3339Nano) + " stderr F error retrieving resource lock: Unauthorized\n",
	}
	a := verify()
	_, err = a.Check(t.Context(), n)
	require.ErrorContains(t, err, "it still uses the old one, which the API server rejects")
	a.Fail = false
	res, err := a.Check(t.Context(), n)
	require.NoError(t, err)
	out := res.Outputs.(Proofs)
	states := map[string]string{}
	for _, u := range out.Uses {
		states[u.Path] = u.State
	}
	require.Equal(t, "refused", states["/etc/kubernetes/pki/apiserver.crt"])
	require.Equal(t, "stale", states["/etc/kubernetes/pki/etcd/peer.crt"])
	require.Equal(t, "refused", states["/etc/kubernetes/scheduler.conf"])
	require.Equal(t, "stale", states["/etc/kubernetes/controller-manager.conf"])
	require.Equal(t, []int{2, 2}, []int{out.Stale, out.Refused})
	require.Len(t, res.Warnings, 4)
}

// TestVerifyCertsByVersion does not treat client certificates of the API server as proven,
// because a handshake cannot show them.
func TestVerifyCertsByVersion(t *testing.T) {
	n, ca := nodetest.Serving(t)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	clients := []string{"/etc/kubernetes/pki/apiserver-etcd-client.crt", "/etc/kubernetes/pki/apiserver-kubelet-client.crt", "/etc/kubernetes/pki/front-proxy-client.crt"}
	look := func() (engine.Result, map[string]string) {
		res, err := verify().Check(t.Context(), n)
		require.NoError(t, err)
		states := map[string]string{}
		for _, u := range res.Outputs.(Proofs).Uses {
			states[u.Path] = u.State
		}
		return res, states
	}
	_, states := look()
	for _, c := range clients {
		require.Equal(t, "current", states[c], "the process is younger than %s", c)
	}
	n.Advance(time.Minute)
	for _, c := range append(clients, "/etc/kubernetes/pki/apiserver.crt") {
		n.Put(c, nodetest.Issue(t, &ca, "x", now, now.Add(nodetest.Day)).CertPEM())
	}
	res, states := look()
	for _, c := range clients {
		require.Equal(t, "by-version", states[c])
		require.Contains(t, res.Done, engine.Change{Subject: "kube-apiserver", To: "reloads " + c + " by itself in this version, which a handshake cannot show"})
	}
	require.Equal(t, "current", states["/etc/kubernetes/pki/apiserver.crt"], "a handshake shows it")
}

// TestVerifyCertsHandshakeDecides trusts the served certificate, not the file's time, if it
// is unknown how the process reads the file.
func TestVerifyCertsHandshakeDecides(t *testing.T) {
	n, ca := nodetest.Serving(t)
	n.Edit(t, "kube-apiserver", ":v1.34.3", "")
	n.Advance(time.Minute)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	renewed := nodetest.Issue(t, &ca, "kube-apiserver", now, now.Add(nodetest.Day))
	n.Put("/etc/kubernetes/pki/apiserver.crt", renewed.CertPEM())
	n.Put("/etc/kubernetes/pki/apiserver.key", renewed.KeyPEM(t))
	_, err = verify().Check(t.Context(), n)
	require.NoError(t, err)
	n.Serve("172.30.0.11:6443", func() ([][]byte, error) { return [][]byte{ca.Cert.Raw}, nil })
	_, err = verify().Check(t.Context(), n)
	require.ErrorContains(t, err, "172.30.0.11:6443 serves another certificate")
}

// TestVerifyCertsWithoutRuntime reports the ports even if the container runtime does not answer.
func TestVerifyCertsWithoutRuntime(t *testing.T) {
	n, _ := nodetest.Serving(t)
	n.Serve("172.30.0.11:6443", func() ([][]byte, error) { return nil, nil })
	n.Put("/var/lib/kubelet/config.yaml", []byte("containerRuntimeEndpoint: tcp://127.0.0.1:1\n"))
	_, err := verify().Check(t.Context(), n)
	require.ErrorContains(t, err, "kube-apiserver: 172.30.0.11:6443 served no certificate")
	require.ErrorContains(t, err, "container runtime: ")

	n, _ = nodetest.Serving(t)
	n.Tools = nil
	res, err := verify().Check(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, res.Warnings, "/proc shows the processes")
	n.Containers = nil // They still answer.
	res, err = verify().Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Warnings, 1)
	require.Contains(t, res.Warnings[0], "not proven that the processes were started after")
	tells := verify()
	tells.Fail = false
	for _, endpoint := range []string{"/run/containerd/containerd.sock", "tcp://127.0.0.1:1"} { // no tool, no runtime
		n.Put("/var/lib/kubelet/config.yaml", []byte("containerRuntimeEndpoint: "+endpoint+"\n"))
		res, err = tells.Check(t.Context(), n)
		require.NoError(t, err)
		require.Len(t, res.Findings, 1, "this must be reported")
		require.Contains(t, res.Findings[0].What, "not proven that the processes were started after")
	}
	off := verify()
	off.Enabled = false
	res, err = off.Check(t.Context(), hosttest.NewFake())
	require.NoError(t, err)
	require.Len(t, res.Warnings, 1)
}

// TestOtherStaticPod reports a load balancer that has read the old admin.conf, and fails no renewal.
func TestOtherStaticPod(t *testing.T) {
	n, _ := nodetest.Serving(t)
	n.Put("/etc/kubernetes/manifests/vip.yaml", []byte(`{kind: Pod, apiVersion: v1, metadata: {name: kube-vip, namespace: kube-system},
  spec: {containers: [{name: kube-vip}], volumes: [{name: c, hostPath: {path: /etc/kubernetes/admin.conf}}]}}`))
	n.Start("kube-vip", "kube-vip-m1", "kube-system", "0123456789abcdef0123456789abcdef")
	res, err := verify().Check(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, res.Findings)

	n.RenewFiles("admin.conf")
	res, err = verify().Check(t.Context(), n)
	require.NoError(t, err)
	require.Equal(t, 1, res.Outputs.(Proofs).Stale)
	require.Regexp(t, "^kube-vip: .*admin.conf was written", res.Findings[0].What)
}
