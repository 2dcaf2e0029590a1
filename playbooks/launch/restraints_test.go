package launch

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRepairNamesTheSettingInItsWay follows the advice, as TestEveryDamage does. No step may fail, or be of no use.
func TestRepairNamesTheSettingInItsWay(t *testing.T) {
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	healthy := siteSetting{}.filesOf(newIssuer(t), 300*day)
	lose := func(file string) func(*memoryHost) { return func(h *memoryHost) { h.Delete(file) } }
	outdateProcess := func(h *memoryHost) { h.Put(configDir+"scheduler.conf", h.healthy[configDir+"scheduler.conf"]) }
	for _, c := range []struct {
		overlay, host string
		damage        func(*memoryHost)
		want          string
	}{
		{"vars: {names: [apiserver]}", "m2", lose(configDir + "scheduler.conf"), "'names=[all]', renew"},
		{"vars: {restart: none}", "m2", lose(configDir + "scheduler.conf"), "restart=auto, renew"},
		{"vars: {restart: none}", "m2", outdateProcess, "restart=auto, renew"},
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
