package node

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestUnitsAsContainers lists components that run as systemd units, not as static pods.
func TestUnitsAsContainers(t *testing.T) {
	f := hosttest.NewFake()
	units := nodetest.Systemd(f, "etcd.service", "kube-apiserver.service")
	c := Containers{units: map[string]string{kube.Etcd: "etcd.service", kube.APIServer: "kube-apiserver.service"}}
	require.True(t, c.CanList(kube.Etcd))
	require.False(t, c.CanList(kube.Scheduler), "there is no tool")
	list, err := c.List(t.Context(), f, kube.Etcd, kube.APIServer)
	require.NoError(t, err)
	require.Len(t, list, 2)
	now, _ := f.Now(t.Context())
	etcd := list.Of(kube.Etcd)
	require.Len(t, etcd, 1)
	require.WithinDuration(t, now, etcd[0].StartedAt, 100*time.Millisecond)

	require.NoError(t, RestartUnit(t.Context(), f, "etcd.service", true))
	calls := f.Calls("Exec")
	require.Equal(t, []string{"systemctl", "daemon-reload"}, calls[len(calls)-2].Command.Argv)
	again, err := c.Running(t.Context(), f, kube.Etcd)
	require.NoError(t, err)
	require.NotEqual(t, etcd[0].ID, again[0].ID, "it was restarted")

	f.Fail("Query", 1, errors.New("connection lost"))
	_, err = c.List(t.Context(), f, kube.Etcd)
	require.ErrorContains(t, err, "connection lost")

	units["etcd.service"].Invocation = ""
	list, err = c.List(t.Context(), f, kube.Etcd)
	require.NoError(t, err)
	require.Empty(t, list, "it starts again")
	units["etcd.service"].Disabled = true
	_, err = c.List(t.Context(), f, kube.Etcd)
	require.EqualError(t, err, "etcd.service exists, but is stopped and disabled; start it ('systemctl enable --now etcd.service'), or remove the unit if it is no longer used")
}

// TestRestartUnitFails does not restart a unit whose new definition was not read.
func TestRestartUnitFails(t *testing.T) {
	f := hosttest.NewFake()
	f.Handle("systemctl", func(_ context.Context, c engine.Command) (engine.Output, error) {
		return engine.Output{Code: 1, Stderr: []byte(c.Argv[1] + " failed")}, nil
	})
	require.ErrorContains(t, RestartUnit(t.Context(), f, "kubelet", true), "daemon-reload failed")
	require.ErrorContains(t, RestartUnit(t.Context(), f, "kubelet", false), "restart failed")
}

// TestUnitStates reads the output of several versions of systemd.
func TestUnitStates(t *testing.T) {
	const loaded = "LoadState=loaded\nActiveState=active\nSubState=running\nUnitFileState=enabled\n"
	started := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]Unit{
		"LoadState=not-found\n": {Load: "not-found"},
		loaded + "InvocationID=ab\nExecMainStartTimestampMonotonic=40000000\nUptime=100.00\nNow=1780315260\n": {Load: "loaded", Active: "active", Sub: "running", file: "enabled", Invocation: "ab", Started: started},
		loaded + "ExecMainStartTimestampMonotonic=40000000\nUptime=100.00\nNow=1780315260\n":                  {Load: "loaded", Active: "active", Sub: "running", file: "enabled", Invocation: "40000000", Started: started},
		loaded + "ExecMainStartTimestampMonotonic=0\nUptime=100.00\nNow=1780315260\n":                         {Load: "loaded", Active: "active", Sub: "running", file: "enabled"},
		loaded + "ExecMainStartTimestampMonotonic=40000000\nNow=1780315260\n":                                 {Load: "loaded", Active: "active", Sub: "running", file: "enabled", Invocation: "40000000"},
		loaded + "ExecMainStartTimestampMonotonic=40000000\nUptime=100.00\n":                                  {Load: "loaded", Active: "active", Sub: "running", file: "enabled", Invocation: "40000000"},
		loaded + "ExecMainStartTimestampMonotonic=864000000000\nUptime=120.00\nNow=1780315260\n":              {Load: "loaded", Active: "active", Sub: "running", file: "enabled", Invocation: "864000000000"},
		"": {},
	} {
		f := hosttest.NewFake()
		f.Handle("sh", func(context.Context, engine.Command) (engine.Output, error) {
			return engine.Output{Stdout: []byte(text)}, nil
		})
		u, err := ShowUnit(t.Context(), f, "kubelet")
		require.Equal(t, want, u)
		if text == "" {
			require.EqualError(t, err, "systemctl show kubelet: no LoadState in its output")
		} else {
			require.NoError(t, err)
		}
	}
}

// TestFindRuntime uses the first tool for the runtime that is installed. Without static pods,
// none is needed.
func TestFindRuntime(t *testing.T) {
	all := kube.Layout{}
	all.Pods.Manifests = []kube.Manifest{{Component: kube.Etcd, Unit: "etcd.service"}}
	none, err := FindRuntime(t.Context(), hosttest.NewFake(), kube.Layout{})
	require.NoError(t, err, "a worker needs no runtime")
	require.False(t, none.CanList(kube.APIServer))
	units, err := FindRuntime(t.Context(), hosttest.NewFake(), all)
	require.NoError(t, err)
	require.True(t, units.CanList(kube.Etcd))
	for _, c := range []struct{ installed, want string }{{"crictl ctr docker", "crictl"}, {"ctr docker", "ctr"}, {"docker", ""}} {
		n := nodetest.NewNode(t, strings.Fields(c.installed)...)
		layout, err := Survey(t.Context(), n)
		require.NoError(t, err)
		runtime, err := FindRuntime(t.Context(), n, layout)
		require.NoError(t, err)
		require.Equal(t, c.want, runtime.Tool)
		require.True(t, runtime.CanList(kube.Etcd))
		require.Equal(t, c.want != "", runtime.CanList("no-static-pod"))
		if c.want == "" {
			require.ErrorContains(t, runtime.Missing(), "the kubelet uses containerd")
			require.ErrorContains(t, runtime.Missing(), "but there is no crictl or ctr; install it")
		}
	}
}

func TestKubeadmTellsTheDefaultRuntimeOfAnEtcdHost(t *testing.T) {
	for version, want := range map[string]struct{ tool, problem string }{
		"v1.20.3": {tool: "docker"},
		"v1.25.3": {problem: "set containerRuntimeEndpoint"},
		"v1.34.3": {tool: "crictl"},
		"":        {problem: "version is unknown"},
	} {
		n := nodetest.NewNode(t, "crictl", "docker")
		n.Kubeadm = version
		n.Delete("/var/lib/kubelet/config.yaml")
		for _, component := range []string{kube.APIServer, kube.ControllerManager, kube.Scheduler} {
			n.Delete("/etc/kubernetes/manifests/" + component + ".yaml")
		}
		layout, err := Survey(t.Context(), n)
		require.NoError(t, err)
		runtime, err := FindRuntime(t.Context(), n, layout)
		if want.problem != "" {
			require.ErrorContains(t, err, want.problem, version)
			continue
		}
		require.NoError(t, err, version)
		require.Equal(t, want.tool, runtime.Tool, version)
	}
}

func TestASurveyOfAKnownRuntimeRunsNoCommand(t *testing.T) {
	n := nodetest.NewNode(t, "crictl")
	n.Delete("/etc/kubernetes/manifests/kube-apiserver.yaml")
	_, err := Survey(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, n.Calls("Query"))
}
