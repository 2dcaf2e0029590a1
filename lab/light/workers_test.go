//go:build full

package light_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// withWorkers has a worker that is a directory with the master's own kubelet files, and one that is switched off.
const withWorkers = `version: 1
hosts:
  m1: {connection: local}
  w1: {connection: local, root: /root/w1}
  w2: {address: 127.0.0.1, ssh: {port: 1}}
groups:
  masters: {hosts: [m1]}
  workers: {hosts: [w1, w2]}
`

func TestCheckReadsWorkers(t *testing.T) {
	m := startMaster(t)
	m.Write(t, "/root/inventory.yaml", []byte(withWorkers))
	m.Must(t, "mkdir w1 && tar -cC / etc/kubernetes/kubelet.conf etc/kubernetes/pki/ca.crt var/lib/kubelet | tar -xC w1")
	m.Must(t, `cd w1/var/lib/kubelet/pki && ln -sf kubelet-client-2*.pem kubelet-client-current.pem`)
	m.Must(t, "cd w1/var/lib/kubelet && rm -f pki/kubelet.crt pki/kubelet.key && sed -i s/node-a/node-w/ kubeadm-flags.env")
	file := "/root/w1" + m.CertFile("kubelet.conf")[len(m.Root):]
	old := m.Certificate(t, "kubelet.conf")
	signForWorker := func(end time.Time) {
		own := *old
		own.Subject.CommonName, own.RawSubject, own.NotAfter = "system:node:node-w", nil, end
		signed := sign(t, &own, m.Certificate(t, "ca"), old.PublicKey, m.Key(t, "ca"))
		m.Write(t, file, bytes.Replace(m.Read(t, m.CertFile("kubelet.conf")[len(m.Root):]), encode(old), encode(signed), 1))
	}
	signForWorker(old.NotAfter)
	const certbook = "CERTBOOK_SANDBOX=/root/w1 certbook "
	const check, timer = certbook + "check -i inventory.yaml --limit '!w2'", certbook + "run --unattended -i inventory.yaml --limit '!w2'"
	all := m.Run(t, certbook+"check -i inventory.yaml")
	require.Equal(t, 3, all.Code, all.Stdout+all.Stderr)
	require.Contains(t, all.Stdout, "workers, not checked: w2")
	require.Contains(t, all.Stdout, "--limit '!w2'")
	require.Contains(t, m.Must(t, check), "2 hosts: all ")
	m.Must(t, timer)

	signForWorker(time.Now().Add(2*time.Hour + 30*time.Minute))
	m.Must(t, "sed -i 's/rotateCertificates: true/rotateCertificates: false/' w1/var/lib/kubelet/config.yaml")
	// The certificate is not in the last tenth of its short life, so it is not due, and the timer does not fail.
	for _, command := range []string{check, timer, timer + " --set force=true --set 'names=[admin.conf]'"} {
		out := m.Run(t, command)
		require.Equal(t, 3, out.Code, "%s\n%s%s", command, out.Stdout, out.Stderr)
		require.Contains(t, out.Stdout+out.Stderr, "disables rotation", command)
		t.Log(out.Stdout + out.Stderr)
	}
	require.Contains(t, m.Run(t, check).Stdout, "the first expires in 2 hours")
	m.Must(t, certbook+"check -i inventory.yaml --limit masters")
}
