package node

import (
	"os"
	"testing"
	"time"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

func TestFirstTool(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/usr/bin/certbook-one"), "#!/bin/sh\n", 0o755)
	nodetest.Put(t, at("/usr/bin/certbook-two"), "#!/bin/sh\n", 0o755)
	for want, names := range map[string][]string{
		"certbook-two": {"certbook-none", "certbook-two", "certbook-one"},
		"":             {"certbook-none"},
	} {
		got, err := firstTool(t.Context(), h, names...)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestShowUnit(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/usr/bin/systemctl"), `#!/bin/sh
for unit; do :; done
[ "$unit" = kubelet ] || exit 3
read -r up rest </proc/uptime
printf 'LoadState=loaded\nActiveState=active\nExecMainStartTimestampMonotonic=%s000000\n' "${up%.*}"
`, 0o755)
	u, err := ShowUnit(t.Context(), h, "kubelet")
	require.NoError(t, err)
	require.Equal(t, "active", u.Active)
	require.WithinDuration(t, time.Now(), u.Started, 10*time.Second, "it has just begun")
	_, err = ShowUnit(t.Context(), h, "etcd")
	require.ErrorContains(t, err, "exit status 3")
}

func TestShowUnitOnRHEL7(t *testing.T) {
	h, at := nodetest.TempHost(t)
	standIn, err := os.ReadFile("../../lab/oldest/standins/systemctl")
	require.NoError(t, err)
	nodetest.Put(t, at("/usr/local/bin/systemctl"), string(standIn), 0o755)
	nodetest.Put(t, at("/usr/bin/systemctl"), `#!/bin/sh
printf '%s\n' LoadState=loaded ActiveState=active InvocationID=ab ExecMainStartTimestampMonotonic=1000
`, 0o755)
	u, err := ShowUnit(t.Context(), h, "kubelet")
	require.NoError(t, err)
	require.Equal(t, "active", u.Active)
	require.Equal(t, "1000", u.Invocation, "the time of the start takes the place of its ID")
}

// TestRejected reads the kubelet's logs of static pods.
func TestRejected(t *testing.T) {
	h, at := nodetest.TempHost(t)
	now := time.Now()
	const pods = "/var/log/pods/kube-system_"
	for name, when := range map[string]time.Time{"kube-scheduler-m1_0/kube-scheduler/7": now, "kube-controller-manager-m1_0/kube-controller-manager/0": now.Add(-time.Hour)} {
		nodetest.Put(t, at(pods+name+".log"), when.Format(time.RFC3339Nano)+" stderr F Unauthorized\n", 0o600)
	}
	for component, want := range map[string]bool{"kube-scheduler": true, "kube-controller-manager": false, "etcd": false} {
		got, err := rejected(t.Context(), h, component, now)
		require.NoError(t, err)
		require.Equal(t, want, got, component)
	}
}
