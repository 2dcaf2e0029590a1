package restart

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
)

func TestRunningDependents(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/usr/bin/systemctl"), `#!/bin/sh
case $* in
show*proxy) echo RequiredBy=vip.service stopped.service multi-user.target ;;
show*vip.service) echo BoundBy=route.service ;;
show*route.service) echo ConsistsOf=vip.service ;;
is-active*stopped.service) exit 3 ;;
esac
`, 0o755)
	require.Equal(t, []string{"vip.service", "route.service"},
		(&RestartService{Name: "proxy"}).runningDependents(t.Context(), h))
}
