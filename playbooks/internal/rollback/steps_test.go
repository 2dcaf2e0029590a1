package rollback

import (
	"testing"

	"certbook/engine"
	"certbook/engine/history"

	"github.com/stretchr/testify/require"
)

func TestWhatThePlaybookRollbackCovers(t *testing.T) {
	covers := Covered(&engine.Plan{Hosts: map[string]engine.PlannedHost{"quiet": {Vars: map[string]any{"restart": "none"}}}})
	for _, c := range []struct {
		host, action, subject string
		want                  bool
	}{
		{"m1", "renew-certs", "apiserver", true},
		{"m1", "write-file", "/etc/motd", true},
		{"m1", "run-command", "true", false},
		{"m1", "a-plug-in", "", false},
		{"m1", "kube-object", "secret/a", false},
		{"m1", "publish-sans", "kubeadm-config", false},
		{"m1", "restart-service", "kubelet.service", true},
		{"m1", "restart-service", "haproxy", false},
		{"quiet", "restart-service", "haproxy", true},
		{"m1", "renew-other-certs", "haproxy", false},
		{"quiet", "reload-other-certs", "haproxy", true},
		{"m1", "restart-container", "kube-apiserver", true},
		{"m1", "restart-container", "kube-vip", false},
	} {
		step := engine.Applied{Host: c.host, Action: c.action, Attempts: []engine.Attempt{{Changes: []engine.Change{{Subject: c.subject}}}}}
		require.Equal(t, c.want, covers(step), "%+v", c)
	}
}

func TestHostsInScope(t *testing.T) {
	past := &history.Rollback{
		Hosts: []string{"bastion", "e1", "m1"},
		Actions: map[string][]string{
			"bastion": {"copy-file", "kube-object", "repair-run", "undo-run", "a-plug-in"},
			"e1":      {"renew-etcd-certs"},
			"m1":      {"renew-certs"},
		},
	}
	require.Equal(t, []string{"m1"}, hostsInScope(past, engine.ScopeNode))
	require.Equal(t, []string{"e1"}, etcdHosts(past))
}
