package workloads

import (
	"context"
	"errors"
	"strings"
	"testing"

	"certbook/actions/internal/pki"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// api is a host without files whose kubectl has fixed answers, by kind. The lab has the real one.
type api struct {
	engine.Host
	answers map[string]string
	fails   string // part of the commands that fail
	ran     []string
}

func (*api) Path(p string) string { return p }

func (*api) ReadFiles(context.Context, ...string) ([]engine.File, error) { return nil, nil }

func (a *api) Query(_ context.Context, c engine.Command) (engine.Output, error) {
	for kind, answer := range a.answers {
		if strings.Contains(c.Line(), " get "+kind+" ") || strings.Contains(c.Line(), " get "+kind+",") {
			return engine.Output{Stdout: []byte(strings.NewReplacer("|", "\t", "\n", "\t\n").Replace(answer))}, nil
		}
	}
	return engine.Output{}, errors.New("connection refused")
}

func (a *api) Exec(_ context.Context, c engine.Command) (engine.Output, error) {
	did := c.Argv[4] + " " + c.Argv[len(c.Argv)-1]
	if a.ran = append(a.ran, did); did == a.fails {
		return engine.Output{}, errors.New("timed out")
	}
	return engine.Output{}, nil
}

func TestRollPods(t *testing.T) {
	h := &api{fails: "rollout daemonset/kube-proxy", answers: map[string]string{
		"--raw": `{"items": [{"metadata": {"annotations": {"certbook/ca-published": "2030-01-02T00:00:00Z"}}}]}`,
		"pods": `kube-system|dns-5d-x|ReplicaSet|dns-5d|5d||2030-01-03T00:00:00Z 2030-01-01T00:00:00Z|token||
kube-system|kube-proxy-x|DaemonSet|kube-proxy|||2030-01-01T00:00:00Z|token||
kube-system|young-x|DaemonSet|young|||2030-01-02T00:00:00Z|token||
kube-system|young-y|DaemonSet|young||2030-01-02T00:00:00Z|2030-01-01T00:00:00Z|token||
kube-system|manual-x|DaemonSet|manual|||2030-01-01T00:00:00Z|token||
kube-system|etcd-m1|Node|m1|||2030-01-01T00:00:00Z|||
shop|db-0|StatefulSet|db|||2030-01-01T00:00:00Z|token||
shop|done|Job|done||||token||
`,
		"poddisruptionbudgets": `{"items": []}`,
		"daemonsets":           "kube-system|Deployment|dns||\nkube-system|DaemonSet|kube-proxy||\nkube-system|DaemonSet|young||\nkube-system|DaemonSet|manual|OnDelete|\nshop|StatefulSet|db||\n",
	}}
	a := &rollPods{Namespaces: []string{"kube-system"}}
	res, err := a.Check(t.Context(), h)
	require.NoError(t, err)
	require.Regexp(t, "ends: kube-system/manual-x(,| and) shop/db-0$", res.Findings[0].What)
	require.ErrorContains(t, a.Apply(t.Context(), h), "DaemonSet kube-system/kube-proxy is not rolled")
	require.Len(t, h.ran, 2, "nothing else is touched after a failure")

	h.fails, h.ran = "", nil
	require.NoError(t, a.Apply(t.Context(), h))
	require.Equal(t, []string{"patch daemonset/kube-proxy", "rollout daemonset/kube-proxy", "patch deployment/dns", "rollout deployment/dns"}, h.ran)
	res, err = a.Check(t.Context(), h)
	require.NoError(t, err)
	require.Contains(t, res.Findings[0].What, "dns-5d-x", "a pod that has outlived its rollout")
}

func TestFindLeftOut(t *testing.T) {
	h := &api{answers: map[string]string{"nodes": "a|{}\nb|{\"node-role.kubernetes.io/master\":\"\"}\nc|{}\n"}}
	found := func(name string, nodes ...string) (what string) {
		res, err := (&findLeftOut{Nodes: nodes, Names: []string{name}}).Check(t.Context(), h)
		require.NoError(t, err)
		for _, f := range res.Findings {
			what += f.What
		}
		return what
	}
	require.Empty(t, found(pki.ClusterCA, "a", "b", "c"))
	require.Regexp(t, "run: c$", found(pki.ClusterCA, "a", "b"))
	require.Regexp(t, "run: b$", found(pki.EtcdCA, "a"))
	h.answers = nil
	require.Contains(t, found(pki.ClusterCA, "a"), "it is unknown")
}
