package sandbox

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "demo-emulate" {
		os.Exit(Emulate(os.Args[2], os.Args[3:], os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

func newSandbox(t *testing.T, validFor time.Duration) *Sandbox {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	box, err := New(t.TempDir(), program, validFor)
	require.NoError(t, err)
	return box
}

func start(t *testing.T, box *Sandbox) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ready := make(chan struct{})
	ended := make(chan error, 1)
	go func() { ended <- box.Run(ctx, ready) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, <-ended)
	})
	<-ready
}

// unhealthy returns the components of a master that do not report health, and kubectl if it fails there.
func unhealthy(ctx context.Context, m *master) string {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	var names []string
	for _, check := range []struct{ name, url string }{
		{"etcd", fmt.Sprintf("http://127.0.0.1:%d/health", m.ports.metrics)},
		{"apiserver", fmt.Sprintf("https://127.0.0.1:%d/readyz", m.ports.apiserver)},
		{"controller-manager", fmt.Sprintf("https://127.0.0.1:%d/healthz", m.ports.controllerManager)},
		{"scheduler", fmt.Sprintf("https://127.0.0.1:%d/healthz", m.ports.scheduler)},
		{"kubelet", fmt.Sprintf("http://127.0.0.1:%d/healthz", m.ports.kubeletHealth)},
	} {
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, check.url, nil)
		response, err := client.Do(req)
		if err != nil {
			names = append(names, check.name+" (no answer)")
			continue
		}
		_ = response.Body.Close()
		if response.StatusCode != http.StatusOK {
			names = append(names, check.name)
		}
	}
	err := call{root: m.root, args: []string{"--kubeconfig=/etc/kubernetes/admin.conf", "get", "--raw", leasePath}, out: io.Discard}.run("kubectl")
	if err != nil && !strings.Contains(err.Error(), "(NotFound)") {
		names = append(names, "kubectl")
	}
	return strings.Join(names, " ")
}

// requireUnhealthy waits until all components of a master answer, and requires which of them are not healthy.
func requireUnhealthy(t *testing.T, m *master, want string) {
	t.Helper()
	var got string
	require.Eventually(t, func() bool {
		got = unhealthy(t.Context(), m)
		return !strings.Contains(got, "no answer")
	}, time.Minute, 20*time.Millisecond)
	require.Equal(t, want, got, m.name)
}

// restart restarts the kubelet and all components of a master.
func restart(t *testing.T, m *master) {
	t.Helper()
	require.NoError(t, startKubelet(m.root))
	list, err := containers(m.root)
	require.NoError(t, err)
	for _, c := range list {
		require.NoError(t, stop(c.Pid, time.Minute))
	}
}

// TestKubeconfigIsReadAtStartup removes the scheduler's kubeconfig.
func TestKubeconfigIsReadAtStartup(t *testing.T) {
	t.Parallel()
	box := newSandbox(t, ValidFor)
	start(t, box)
	m1 := box.masters[0]
	requireUnhealthy(t, m1, "")
	require.NoError(t, os.Remove(filepath.Join(m1.root, "etc/kubernetes/scheduler.conf")))
	requireUnhealthy(t, m1, "")
	restart(t, m1)
	requireUnhealthy(t, m1, "scheduler")
}

func TestExpiredSandboxIsUnhealthy(t *testing.T) {
	t.Parallel()
	box := newSandbox(t, -time.Hour)
	start(t, box)
	requireUnhealthy(t, box.masters[0], "etcd apiserver controller-manager scheduler kubelet kubectl")
}
