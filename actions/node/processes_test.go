package node

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// TestListWithoutTool finds a real process in the real /proc, and not its older namesake with another kubeconfig.
func TestListWithoutTool(t *testing.T) {
	h, at := nodetest.TempHost(t)
	require.NoError(t, os.Symlink("/proc", at("/proc")))
	program := at("/" + kube.ControllerManager)
	nodetest.Put(t, program, "#!/bin/sh\necho running\nread -r _\n", 0o755)
	start := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), program, args...)
		_, err := cmd.StdinPipe()
		require.NoError(t, err)
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() }) // The end of the test kills it.
		_, err = out.Read(make([]byte, 1))
		require.NoError(t, err)
		return cmd
	}
	kubeconfig := filepath.Join(t.TempDir(), "controller manager.conf")
	start("--kubeconfig=/etc/other.conf")
	began := time.Now()
	own := start("--token=secret", "--kubeconfig="+kubeconfig)

	m := kube.Manifest{Path: "/gone.yaml", Component: kube.ControllerManager, Args: kube.Args{"--kubeconfig", kubeconfig}}
	c := Containers{pods: map[string]kube.Manifest{m.Component: m}}
	running, err := c.Running(t.Context(), h, m.Component)
	require.NoError(t, err)
	require.Len(t, running, 1)
	require.Equal(t, "process "+strconv.Itoa(own.Process.Pid), running[0].ID)
	require.WithinRange(t, running[0].StartedAt, began.Add(-2*time.Second), time.Now().Add(time.Second))

	require.NoError(t, own.Process.Kill())
	require.Eventually(t, func() bool {
		running, err := c.Running(t.Context(), h, m.Component)
		return err == nil && len(running) == 0
	}, 30*time.Second, 10*time.Millisecond, "a zombie is not running")
}

func TestNamesakesOfAStaticPod(t *testing.T) {
	const (
		static = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod0123456789abcdef0123456789abcdef.slice/crio-1.scope"
		hosted = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod01234567_89ab_cdef_0123_456789abcdef.slice/crio-2.scope"
	)
	m := kube.Manifest{Component: kube.Scheduler, Args: kube.Args{"--kubeconfig=/etc/kubernetes/scheduler.conf"}}
	for name, c := range map[string]struct {
		cgroup       string
		isOurs, want bool
	}{
		"the static pod":                  {static, true, true},
		"the static pod, without root":    {static, false, true},
		"a hosted control plane":          {hosted, true, false},
		"a hosted one, with cgroupfs":     {"/kubepods/burstable/pod01234567-89ab-cdef-0123-456789abcdef/2", true, false},
		"a user's program with that name": {"/user.slice/user-1000.slice/session-1.scope", false, false},
	} {
		one := process{name: kube.Scheduler, started: time.Now(), isOurs: c.isOurs, cgroups: []string{c.cgroup}, files: []string{"/etc/kubernetes/scheduler.conf"}}
		require.Equal(t, c.want, one.belongsTo(m), name)
	}
}
