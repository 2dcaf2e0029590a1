package certs

import (
	"context"
	"fmt"
	"path"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

const schedulerConf = "/etc/kubernetes/scheduler.conf"

// replace gives a file a new content a minute later. If run is not "", it saves the old one as that run would.
func (m *master) replace(run, file string, data []byte) {
	m.Advance(time.Minute)
	m.now = m.now.Add(time.Minute)
	if old, _ := m.File(file); run != "" {
		dir := path.Join(engine.ReplacedDir, run, "renew")
		m.PutFile(dir+file, hosttest.FakeFile{Data: old.Data, ModTime: old.ModTime})
		m.Put(path.Join(dir, engine.ReplacedList), fmt.Appendf(nil, "%d\told\tnew\t%s\n", m.now.UnixNano(), file))
	}
	m.Put(file, data)
}

func (m *master) kubeconfigFor(days int) []byte {
	return []byte(nodetest.Kubeconfig(m.t, m.ca, m.issue("client", days), "kubernetes", "client"))
}

// startScheduler restarts the scheduler with a certificate that has some days left, and returns its end.
func (m *master) startScheduler(days int) time.Time {
	m.replace("", schedulerConf, m.kubeconfigFor(days))
	m.Start("kube-scheduler", "kube-scheduler-m1", "kube-system", "0123456789abcdef0123456789abcdef")
	return m.now.AddDate(0, 0, days)
}

func (m *master) held() []Held { return findHeld(m.t.Context(), m, m.layout(), m.now) }

func TestProcessHoldsTheCertificateFromItsStart(t *testing.T) {
	m := newMaster(t)
	require.Empty(t, m.held())
	m.replace("run-1", schedulerConf, m.kubeconfigFor(1))
	end := m.startScheduler(9)
	require.Empty(t, m.held())

	for _, run := range []string{"run-2", "run-3"} {
		m.replace(run, schedulerConf, m.kubeconfigFor(365))
		held := m.held()
		require.Len(t, held, 1, run)
		require.Equal(t, "kube-scheduler", held[0].Component)
		require.False(t, held[0].IsUnknown)
		require.WithinDuration(t, end, held[0].End, 2*time.Minute)
	}
	m.startScheduler(365)
	require.Empty(t, m.held())
}

func TestNothingIsHeldOfAFileThatIsReloadedOrRestored(t *testing.T) {
	m := newMaster(t)
	m.replace("run-1", pkiDir+"apiserver.crt", m.issue("kube-apiserver", 365).CertPEM())
	m.replace("run-2", pkiDir+"etcd/peer.crt", m.issue("m1", 365).CertPEM())
	original, _ := m.File(schedulerConf)
	m.replace("run-3", schedulerConf, m.kubeconfigFor(365))
	m.replace("run-4", schedulerConf, original.Data)
	require.Empty(t, m.held())
}

func TestEndOfAHeldCertificateThatNoRunHasSaved(t *testing.T) {
	for validity, latest := range map[int]int{7: 365, 3650: 3650} {
		m := newMaster(t)
		m.startScheduler(9)
		m.replace("", schedulerConf, m.kubeconfigFor(validity))
		held := m.held()
		require.Len(t, held, 1)
		require.True(t, held[0].IsUnknown)
		require.WithinDuration(t, m.now.AddDate(0, 0, latest), held[0].End, time.Hour)

		readsLog := func(c engine.Command) bool { return c.Purpose == "read the log of kube-scheduler" }
		m.HandleFunc(readsLog, func(context.Context, engine.Command) (engine.Output, error) {
			return engine.Output{Stdout: []byte(m.now.Format(time.RFC3339) + " stderr F Unauthorized\n")}, nil
		})
		require.Equal(t, m.now, m.held()[0].End, "the API server rejects it")
	}
}

func TestOnlyAKubeletWithoutRotationHoldsItsCertificate(t *testing.T) {
	const kubeletConf = "/etc/kubernetes/kubelet.conf"
	m := newMaster(t)
	m.replace("", kubeletConf, m.kubeconfigFor(9))
	m.replace("", "/var/lib/kubelet/other", nil)
	nodetest.Systemd(m.Fake, kubeletUnit)
	m.replace("run-1", kubeletConf, m.kubeconfigFor(365))
	require.Empty(t, m.held())

	layout := m.layout()
	layout.Kubelet.RotationOff = true
	held := findHeld(t.Context(), m, layout, m.now)
	require.Len(t, held, 1)
	require.WithinDuration(t, m.now.AddDate(0, 0, 9), held[0].End, time.Hour)
}
