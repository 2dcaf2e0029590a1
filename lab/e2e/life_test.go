//go:build e2e

package e2e_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// lifeRate is the rate of a prober beside life. Together they leave two cores some time for the run.
const lifeRate = rate / 4

// count is how one use of the cluster has fared. Failures include refusals: somebody
// did not trust somebody else.
type count struct {
	requests, failed, refused int
	last                      string // error
}

func (c count) String() string { return fmt.Sprintf("%d of %d", c.failed, c.requests) }

func (c *count) add(err error) {
	c.requests++
	if err == nil {
		return
	}
	c.failed, c.last = c.failed+1, err.Error()
	for _, sign := range []string{"Unauthorized", "provide credentials", "x509: ", "remote error: tls: "} {
		if strings.Contains(c.last, sign) {
			c.refused++
			return
		}
	}
}

// life uses a cluster that has Life as applications and people do. Nothing is tried twice.
type life struct {
	pod, aggregated, logs, exec count

	pods map[string]count // what each has counted when it was last asked
	mu   sync.Mutex
	stop context.CancelFunc
	done sync.WaitGroup
}

// watchLife starts counting. A kubeconfig is its credential, and the load balancer its way.
func watchLife(t *testing.T, kubeconfig string) *life {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	l := &life{pods: map[string]count{}, stop: stop}
	eventually(t, func() error { return l.askPod(kubeconfig) })
	l.pod = count{} // that was before
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: credentials(t, kubeconfig), DisableKeepAlives: true}}
	l.repeat(ctx, &l.aggregated, time.Second/2, func() error {
		resp, err := client.Get("https://" + lab.Balancer() + cluster.Aggregated)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err == nil && !strings.Contains(string(text), `"signs"`) {
			err = fmt.Errorf("%s: %.200s", resp.Status, text)
		}
		return err
	})
	l.repeat(ctx, &l.logs, 3*time.Second, func() error { return l.askPod(kubeconfig) })
	l.repeat(ctx, &l.exec, 3*time.Second, func() error { return execInPod(kubeconfig, lab.Balancer()) })
	t.Cleanup(func() { stop(); l.done.Wait() })
	return l
}

func execInPod(kubeconfig, server string) error {
	out, err := kubectl(kubeconfig, "exec", "--server=https://"+server, cluster.Client, "--", "life", "echo", "here")
	if err == nil && out != "here\n" {
		err = fmt.Errorf("it printed %q", out)
	}
	return err
}

func kubectl(kubeconfig string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return lab.Kubectl(ctx, append([]string{"--kubeconfig", kubeconfig}, args...)...) // the last one counts
}

func (l *life) repeat(ctx context.Context, c *count, pause time.Duration, try func() error) {
	l.done.Go(func() {
		for {
			err := try()
			l.mu.Lock()
			c.add(err)
			l.mu.Unlock()
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
		}
	})
}

// askPod reads the log of the pod, which may be a new one, and adds what that has counted meanwhile.
func (l *life) askPod(kubeconfig string) error {
	line, err := kubectl(kubeconfig, "logs", cluster.Client, "--tail=1")
	if err != nil {
		return err
	}
	var now count
	var name string
	if _, err := fmt.Sscan(line, &now.requests, &now.failed, &now.refused, &name); err != nil {
		return fmt.Errorf("the log is %q: %w", line, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	was := l.pods[name]
	l.pods[name] = now
	l.pod = count{l.pod.requests + now.requests - was.requests, l.pod.failed + now.failed - was.failed, l.pod.refused + now.refused - was.refused, line}
	return nil
}

// end stops counting, after a last request through each API server. One that has a new client
// certificate loads it only then, and closes its connections to kubelets.
func (l *life) end(t *testing.T, kubeconfig string) {
	t.Helper()
	l.stop()
	l.done.Wait()
	for _, n := range lab.Nodes {
		eventually(t, func() error {
			err := execInPod(kubeconfig, n.Address+":6443")
			l.exec.add(err)
			return err
		})
	}
	eventually(t, func() error { return l.askPod(kubeconfig) })
	require.Positive(t, l.pod.requests, "the pod stands still")
	for name, c := range l.all() {
		if c.failed > 0 {
			t.Logf("%s: %s failed, last: %s", name, c, c.last)
		}
	}
}

func (l *life) requireNoRefusal(t *testing.T) {
	t.Helper()
	for name, c := range l.all() {
		assert.Zero(t, c.refused, "%s: %s", name, c.last)
	}
}

func (l *life) all() map[string]count {
	return map[string]count{"pod": l.pod, "aggregated API": l.aggregated, "logs": l.logs, "exec": l.exec}
}

func (l *life) String() string {
	return fmt.Sprintf("pod %s, aggregated API %s, logs %s, exec %s", l.pod, l.aggregated, l.logs, l.exec)
}
