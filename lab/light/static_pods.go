//go:build linux

package light

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
)

const (
	pollInterval = 100 * time.Millisecond

	// backOff is how long a program that has ended by itself is not started again.
	backOff = 2 * time.Second
)

// lighterFlags are added to the flags of the manifests. They save time, and change nothing about certificates.
var lighterFlags = map[string][]string{
	kube.Etcd:      {"--unsafe-no-fsync", "--heartbeat-interval=50", "--election-timeout=250"},
	kube.APIServer: {"--watch-cache=false", "--enable-priority-and-fairness=false"},
}

// fewControllers takes the place of the manifest's flag; see [Options].
const fewControllers = "--controllers=bootstrapsigner,csrsigning,clusterrole-aggregation,root-ca-cert-publisher,serviceaccount-token"

// staticPods does the kubelet's part: it keeps one process running for each manifest.
type staticPods struct {
	host    *Host
	options Options

	mu         sync.Mutex
	containers map[string]*container // the last one of each component
}

// container is one process of a static pod.
type container struct {
	id    string
	args  kube.Args
	ended chan struct{}

	notAgainBefore time.Time // It is set before ended is closed.
}

func (c *container) running() bool {
	select {
	case <-c.ended:
		return false
	default:
		return true
	}
}

func runStaticPods(tb testing.TB, h *Host, opt Options) *staticPods {
	tb.Helper()
	pods := &staticPods{host: h, options: opt, containers: map[string]*container{}}
	done := make(chan error, 1)
	go func() {
		var err error
		for err == nil && tb.Context().Err() == nil {
			err = pods.sync()
			time.Sleep(2 * pollInterval)
		}
		done <- err
	}()
	tb.Cleanup(func() {
		require.NoError(tb, <-done)
		for _, c := range pods.containers {
			require.NoError(tb, pods.stop(c))
		}
	})
	return pods
}

// manifests returns the static pods of the host.
func (h *Host) manifests() []kube.Manifest {
	entries, _ := os.ReadDir(h.Path(kube.DefaultManifestsDir)) // Without the directory there are no pods.
	var files []kube.File
	for _, entry := range entries {
		file := filepath.Join(kube.DefaultManifestsDir, entry.Name())
		if data, err := os.ReadFile(h.Path(file)); err == nil {
			files = append(files, kube.File{Path: file, Data: data})
		}
	}
	return kube.ParsePods(kube.DefaultManifestsDir, files).Manifests
}

// sync stops the processes whose manifest has changed or is gone, and starts those that are missing.
func (p *staticPods) sync() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	pods := kube.Pods{Manifests: p.host.manifests()}
	for component, c := range p.containers {
		if pod, ok := pods.Component(component); !ok || !slices.Equal(pod.Args, c.args) {
			if err := p.stop(c); err != nil {
				return err
			}
			delete(p.containers, component)
		}
	}
	for _, pod := range pods.Manifests {
		last := p.containers[pod.Component]
		if last != nil && (last.running() || time.Now().Before(last.notAgainBefore)) {
			continue
		}
		if err := p.start(pod); err != nil {
			return fmt.Errorf("start %s: %w", pod.Component, err)
		}
	}
	return nil
}

// listing is a container in the output of 'crictl ps'.
const listing = `{"id": %q, "state": "CONTAINER_RUNNING", "createdAt": "%d", "labels": ` +
	`{"io.kubernetes.container.name": %q, "io.kubernetes.pod.namespace": "kube-system"}}` + "\n"

func (p *staticPods) start(pod kube.Manifest) error {
	c := &container{id: rand.Text(), args: pod.Args, ended: make(chan struct{})}
	log, err := os.Create(p.host.logFile(pod.Component))
	if err != nil {
		return err
	}
	defer log.Close()
	argv := slices.Concat([]string{"sh", "-c", containerScript, "container.sh", c.id, pod.Component}, pod.Args, lighterFlags[pod.Component])
	isControllers := func(arg string) bool { return strings.HasPrefix(arg, "--controllers=") }
	if i := slices.IndexFunc(argv, isControllers); i >= 0 && p.options.FewControllers {
		argv[i] = fewControllers
	}
	cmd := p.host.Command(context.Background(), argv...)
	cmd.Env = append(cmd.Env, "GOGC=400")
	cmd.Stdout = log
	cmd.Stderr = log
	if err := os.WriteFile(p.file(c, ".json"), fmt.Appendf(nil, listing, c.id, time.Now().UnixNano(), pod.Component), 0o600); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	p.containers[pod.Component] = c
	go func() {
		_ = cmd.Wait() // The log says why it has ended.
		if os.Remove(p.file(c, ".stopped")) != nil {
			c.notAgainBefore = time.Now().Add(backOff)
		}
		_ = os.Remove(p.file(c, ".pid"))
		_ = os.Remove(p.file(c, ".json"))
		close(c.ended)
	}()
	return nil
}

// file returns one of the files that describe a container to crictl.sh.
func (p *staticPods) file(c *container, extension string) string {
	return p.host.Path("/run/light/" + c.id + extension)
}

// stop ends a container. It tries again if the process has not noted its id yet.
func (p *staticPods) stop(c *container) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for c.running() {
		err := p.host.Command(ctx, "crictl", "stop", "-t", "0", c.id).Run()
		if ctx.Err() != nil {
			return errors.Join(ctx.Err(), err)
		}
	}
	return nil
}

// Restart starts components again at once, so that they read their files. It does not wait until they are healthy.
func (h *Host) Restart(tb testing.TB, components ...string) {
	tb.Helper()
	h.pods.mu.Lock()
	var problems []error
	for _, component := range components {
		if c := h.pods.containers[component]; c != nil {
			problems = append(problems, h.pods.stop(c))
			delete(h.pods.containers, component)
		}
	}
	h.pods.mu.Unlock()
	require.NoError(tb, errors.Join(problems...))
	require.NoError(tb, h.pods.sync())
}

// Running reports whether the process of a component runs.
func (h *Host) Running(component string) bool {
	h.pods.mu.Lock()
	defer h.pods.mu.Unlock()
	c := h.pods.containers[component]
	return c != nil && c.running()
}

// Containers returns the IDs of the containers that run, sorted.
func (h *Host) Containers() (ids []string) {
	h.pods.mu.Lock()
	defer h.pods.mu.Unlock()
	for _, c := range h.pods.containers {
		if c.running() {
			ids = append(ids, c.id)
		}
	}
	slices.Sort(ids)
	return ids
}

func (h *Host) logFile(component string) string { return h.Path("/var/log/" + component + ".log") }

// Log returns the end of what the last process of a component has printed.
func (h *Host) Log(component string) string {
	const most = 2000
	text, _ := os.ReadFile(h.logFile(component)) // It is empty if the component was never started.
	return string(text[max(0, len(text)-most):])
}
