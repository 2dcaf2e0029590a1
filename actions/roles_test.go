package actions_test

import (
	"maps"
	"slices"
	"testing"

	"certbook/actions"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestRoles pins the roles, because logs of earlier releases name the actions, and are read by these roles.
func TestRoles(t *testing.T) {
	byRole := map[engine.Role][]string{}
	var takeOthers []string
	for _, name := range slices.Sorted(maps.Keys(actions.Registry(actions.Context{}))) {
		if role := actions.RoleOf(name); role != engine.RoleNone {
			byRole[role] = append(byRole[role], name)
		}
		if actions.TakesOtherCertificates(name) {
			takeOthers = append(takeOthers, name)
		}
	}
	require.Equal(t, map[engine.Role][]string{
		engine.RoleGuardsHealth:  {"health-gate"},
		engine.RoleAwaitsNodes:   {"check-cluster"},
		engine.RoleRenewsDue:     {"renew-certs", "renew-other-certs"},
		engine.RoleRenewsEtcd:    {"renew-etcd-certs"},
		engine.RoleParksManifest: {"restart-container"},
		engine.RolePublishesCA:   {"publish-ca", "publish-rotation"},
		engine.RolePlansRotation: {"plan-rotation"},
		engine.RoleStoresKeys:    {"make-keys", "rotate-files"},
		engine.RoleRenewsKubelet: {"renew-kubelet-server"},
		engine.RoleUndoesRun:     {"undo-run"},
	}, byRole)
	require.Equal(t, []string{"check-expiry", "find-work", "reissue-certs", "require-kubelet-trust", "rotate-files"}, takeOthers)
	require.Equal(t, engine.RoleNone, actions.RoleOf("a-plug-in"))
	require.False(t, actions.TakesOtherCertificates("a-plug-in"))
}
