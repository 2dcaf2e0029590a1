//go:build full

package renewal_test

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/cmd/internal/cli"
	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/lab/kubeadm"
)

// fault is a step that fails on a host. Reading commands get no answer. Of the changing
// ones, the first is made but reported as failed, which is the worst case.
type fault struct {
	host, step string
	changes    bool
}

var errFault = errors.New("the test lets this fail")

// faults injects a fault into a run, and records which other faults were possible.
type faults struct {
	fault
	mu   sync.Mutex
	at   map[string]string // host to the step that runs there
	seen []fault           // each step that has asked or changed something
}

// inject adds the fault to a runner, and removes its delays.
func (f *faults) inject(r *engine.Runner) {
	f.at = map[string]string{}
	dial, emit := r.Dial, r.Emit
	r.Dial = func(ctx context.Context, name string) (engine.Machine, error) {
		h, err := dial(ctx, name)
		if err != nil {
			return nil, err
		}
		return faulty{h, f, name}, nil
	}
	r.Emit = func(e engine.Event) error {
		f.mu.Lock()
		switch e.Kind {
		case engine.StepStarted:
			f.at[e.Host] = e.Step
		case engine.StepFailed, engine.StepOK, engine.StepChanged:
			delete(f.at, e.Host)
		}
		f.mu.Unlock()
		return emit(e)
	}
	r.Sleep = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
}

// fails reports whether a host's answer should be an error.
func (f *faults) fails(host string, changes bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	step := f.at[host]
	if step == "" {
		return nil
	}
	i := slices.IndexFunc(f.seen, func(s fault) bool { return s.host == host && s.step == step })
	if i < 0 {
		i = len(f.seen)
		f.seen = append(f.seen, fault{host: host, step: step})
	}
	f.seen[i].changes = f.seen[i].changes || changes
	if f.fault == (fault{host, step, changes}) {
		return errFault
	}
	return nil
}

// faulty is a host with the fault.
type faulty struct {
	engine.Machine
	f    *faults
	name string
}

// Query implements engine.Host.
func (h faulty) Query(ctx context.Context, c engine.Command) (engine.Output, error) {
	if err := h.f.fails(h.name, false); err != nil {
		return engine.Output{Code: -1}, err
	}
	return h.Machine.Query(ctx, c)
}

// ReadFiles implements engine.Host.
func (h faulty) ReadFiles(ctx context.Context, patterns ...string) ([]engine.File, error) {
	if err := h.f.fails(h.name, false); err != nil {
		return nil, err
	}
	return h.Machine.ReadFiles(ctx, patterns...)
}

// Exec implements engine.Host.
func (h faulty) Exec(ctx context.Context, c engine.Command) (engine.Output, error) {
	out, err := h.Machine.Exec(ctx, c)
	return out, errors.Join(err, h.f.fails(h.name, true))
}

// WriteFile implements engine.Host.
func (h faulty) WriteFile(ctx context.Context, path string, data []byte, opt engine.FileOptions) error {
	return errors.Join(h.Machine.WriteFile(ctx, path, data, opt), h.f.fails(h.name, true))
}

// Install implements engine.Host.
func (h faulty) Install(ctx context.Context, src, dst string, opt engine.FileOptions) error {
	return errors.Join(h.Machine.Install(ctx, src, dst, opt), h.f.fails(h.name, true))
}

// InstallAll implements engine.Host.
func (h faulty) InstallAll(ctx context.Context, files []engine.Copy, opt engine.FileOptions) error {
	return errors.Join(h.Machine.InstallAll(ctx, files, opt), h.f.fails(h.name, true))
}

// TestFailureAnywhere lets each step of the renewing playbooks fail on each of two
// masters. A host that is reported as unchanged or restored must be so, a resumed run must
// renew both masters, and rolling back both runs must restore them.
func TestFailureAnywhere(t *testing.T) {
	t.Parallel()
	first := clitest.DueMaster(t, "1.34.3")
	fresh := []kubeadm.Tree{first, second(t, first)}
	var ended []kubeadm.Tree
	for _, tree := range fresh {
		tree = tree.Copy(t)
		kubeadm.Reissue(t, tree, clitest.Renewable(tree), time.Now().Add(-48*time.Hour), time.Now().Add(-time.Hour))
		ended = append(ended, tree)
	}
	nothingRuns := clitest.Overlay(t, "- {id: kubelet, off: nothing runs here}\n- {id: kubelet_server, off: likewise}\n- {id: etcd, off: likewise}\n- {id: restart, off: likewise}\n- {id: healthy, off: likewise}\n- {id: verify, off: likewise}\n")
	for _, c := range []struct {
		playbook string
		trees    []kubeadm.Tree
		flags    []string
	}{{"renew", fresh, clitest.IdleFlags("renew")}, {"seed", fresh, clitest.IdleFlags("seed")}, {"recover", ended, nothingRuns}} {
		t.Run(c.playbook, func(t *testing.T) {
			t.Parallel()
			var all faults
			f := newFailure(t, c.trees)
			code, stderr := f.run(t, all.inject, append([]string{"run", c.playbook}, append(c.flags, f.Flags...)...)...)
			require.Zero(t, code, stderr)
			require.Greater(t, len(all.seen), 8)
			for _, one := range sampled(t, all.seen) {
				t.Run(one.host+" "+one.step, func(t *testing.T) {
					t.Parallel()
					f := newFailure(t, c.trees)
					f.survives(t, one, append([]string{"run", c.playbook}, append(c.flags, f.Flags...)...)...)
				})
			}
		})
	}
}

// sampled returns all faults with FAULTS=all. Otherwise it returns the renewal of the second master.
func sampled(t *testing.T, all []fault) []fault {
	if os.Getenv("FAULTS") == "all" {
		return all
	}
	chosen := fault{host: "m2", step: "renew", changes: true}
	require.Contains(t, all, chosen)
	return []fault{chosen}
}

// failure is a cluster of masters on which a run should fail.
type failure struct {
	clitest.Machine
	trees  []kubeadm.Tree
	old    []map[string]*x509.Certificate
	before []map[string]clitest.FileState
}

func newFailure(t *testing.T, trees []kubeadm.Tree) *failure {
	f := &failure{}
	for _, tree := range trees {
		tree = tree.Copy(t)
		f.trees = append(f.trees, tree)
	}
	f.Machine = masters(t, f.trees...)
	for _, tree := range f.trees {
		f.old, f.before = append(f.old, clitest.Certificates(t, tree)), append(f.before, clitest.Snapshot(t, tree))
	}
	return f
}

func (f *failure) run(t *testing.T, alter func(*engine.Runner), args ...string) (code int, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = cli.Invocation{Args: append(args, "--yes", "--run-dir", f.RunDir), Out: &out, Err: &errs, Alter: alter}.Run()
	t.Logf("certbook %s: exit %d\n%s%s", strings.Join(args, " "), code, out.String(), errs.String())
	return code, errs.String()
}

func (f *failure) asBefore(t *testing.T) {
	t.Helper()
	for i, tree := range f.trees {
		require.Equal(t, f.before[i], clitest.Snapshot(t, tree), "m%d", i+1)
	}
}

func (f *failure) renewed(t *testing.T) {
	t.Helper()
	for i, tree := range f.trees {
		requireRenewed(t, tree, f.old[i], f.before[i])
	}
}

func (f *failure) survives(t *testing.T, one fault, args ...string) {
	code, stderr := f.run(t, (&faults{fault: one}).inject, args...)
	require.Contains(t, stderr, errFault.Error())
	if code == 0 { // the step can do without, and warns
		f.renewed(t)
		return
	}
	require.Contains(t, []int{1, 5}, code)
	if code == 1 {
		f.asBefore(t)
	}
	failed := newestRun(t, f.Machine)
	code, stderr = f.run(t, nil, "resume", failed)
	require.Zero(t, code, stderr)
	f.renewed(t)
	for _, id := range []string{newestRun(t, f.Machine), failed} {
		code, stderr = f.run(t, nil, append([]string{"rollback", id, "--force"}, clitest.IdleFlags("rollback")...)...) // what has ended comes back too
		if !strings.Contains(stderr, "changed nothing; there is nothing to roll back") {
			require.Zero(t, code, stderr)
		}
	}
	f.asBefore(t)
}
