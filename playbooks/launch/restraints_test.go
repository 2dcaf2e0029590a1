package launch

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestRepairNamesTheSettingInItsWay follows the advice, as TestEveryDamage does. No step may fail, or be of no use.
func TestRepairNamesTheSettingInItsWay(t *testing.T) {
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	own := newIssuer(t)
	healthy := siteSetting{}.filesOf(own, 300*day)
	lose := func(file string) func(*memoryHost) { return func(h *memoryHost) { h.Delete(file) } }
	outdateProcess := func(h *memoryHost) { h.Put(configDir+"scheduler.conf", h.healthy[configDir+"scheduler.conf"]) }
	renewedFor := func(left time.Duration, files ...string) func(*memoryHost) {
		return func(h *memoryHost) {
			old := damage{source: siteSetting{}.filesOf(own, left), withPair: true}
			for _, file := range files {
				old.apply(h, file)
			}
		}
	}
	for _, c := range []struct {
		overlay, host string
		damage        func(*memoryHost)
		want          string
	}{
		{"vars: {names: [apiserver]}", "m2", lose(configDir + "scheduler.conf"), "'names=[all]', renew"},
		{"vars: {restart: none}", "m2", lose(configDir + "scheduler.conf"), "restart=auto, renew"},
		{"vars: {restart: none}", "m2", outdateProcess, "restart=auto, renew"},
		{"vars: {restart: none}", "m2", lose(pkiDir + "ca.crt"), "restart=auto, restore-ca"},
		{"vars: {restart: none}", "m2", renewedFor(20*day, configDir+"scheduler.conf"), "restart=auto, renew"},
		{"vars: {names: [apiserver]}", "m2", renewedFor(-day, pkiDir+"apiserver.crt", pkiDir+"etcd/peer.crt"), "'names=[all]', renew m2"},
		{"vars: {renew_kubelet_server: false}", "w1", lose(kubeletDir + "kubelet.key"), "renew_kubelet_server=true, kubelets"},
		{"steps: [{id: kubelet_conf, off: our tool makes it}]", "m2", lose(configDir + "kubelet.conf"), "person"},
	} {
		t.Run(c.overlay, func(t *testing.T) {
			overlay := filepath.Join(t.TempDir(), "site.yaml")
			require.NoError(t, os.WriteFile(overlay, []byte("version: 1\nname: site\n"+c.overlay+"\n"), 0o644))
			trial := newTrial(t, siteSetting{}, c.host, healthy)
			trial.cluster.opt.Overlays = []string{overlay}
			c.damage(trial.hosts[c.host])
			require.Contains(t, trial.repair()[0].Advice.Text, overlay+":3:")
			require.Equal(t, c.want, trial.repairUntilDone())
		})
	}
}

func TestRepairNamesDirectoryThatIsBrokenLink(t *testing.T) {
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	trial := newTrial(t, siteSetting{}, "m2", siteSetting{}.filesOf(newIssuer(t), 300*day))
	m2 := trial.hosts["m2"]
	m2.PutFile(pkiDir+"etcd", hosttest.FakeFile{Link: "/mnt/gone/etcd"})
	require.Contains(t, trial.repair()[0].Advice.Text, "'mv "+pkiDir+"etcd ")
	require.Empty(t, trial.history)
}
