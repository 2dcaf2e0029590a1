package restart

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/engine"
)

// busyKubelet is a node whose kubelet gives a component a new container, right after the containers were listed so often.
type busyKubelet struct {
	*nodetest.FakeNode
	component string
	listings  int
}

func (n *busyKubelet) Query(ctx context.Context, c engine.Command) (engine.Output, error) {
	out, err := n.FakeNode.Query(ctx, c)
	if c.Argv[0] == "crictl" && slices.Contains(c.Argv, "ps") {
		if n.listings--; n.listings == 0 {
			n.endContainer()
			n.Advance(time.Minute)
			n.Start(n.component, n.component+"-m1", "kube-system", "0123456789abcdef0123456789abcdef")
		}
	}
	return out, err
}

func (n *busyKubelet) endContainer() {
	n.Containers = slices.DeleteFunc(n.Containers, func(c nodetest.Container) bool { return c.Pod == n.component+"-m1" })
}

// restartOnly lets a step restart the component, and returns what the step says that it has done.
func (n *busyKubelet) restartOnly(t *testing.T) engine.Change {
	t.Helper()
	n.RenewFiles(everything...)
	a := restart("auto")
	a.Components = []string{n.component}
	require.NoError(t, a.Apply(t.Context(), n))
	res, err := a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, res.Changes)
	require.Len(t, res.Done, 1)
	return res.Done[0]
}

func TestContainerThatStartsMeanwhileIsNotStopped(t *testing.T) {
	for _, component := range kube.Components() {
		for _, wasDown := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, was down: %t", component, wasDown), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := &busyKubelet{nodetest.NewNode(t, "crictl"), component, 1}
					if wasDown {
						n.endContainer()
					}
					done := n.restartOnly(t)
					require.Empty(t, n.Actions)
					require.Equal(t, wasDown, done.From == "not running", done.From)
				})
			})
		}
	}
}

func TestOutageThatBeganEarlierHasNoLength(t *testing.T) {
	for listings := 1; listings <= 5; listings++ {
		synctest.Test(t, func(t *testing.T) {
			n := &busyKubelet{nodetest.NewNode(t, "crictl"), kube.APIServer, listings}
			n.endContainer()
			done := n.restartOnly(t)
			require.NotZero(t, done.DownSince, listings)
			require.Zero(t, done.Down, listings)
		})
	}
}

// TestLostLeaseDoesNotFailTheRestart has a component that exits just after the step has found it running.
func TestLostLeaseDoesNotFailTheRestart(t *testing.T) {
	for component, holdsLease := range map[string]bool{kube.Scheduler: true, kube.ControllerManager: true, kube.Etcd: false} {
		synctest.Test(t, func(t *testing.T) {
			n := &busyKubelet{FakeNode: nodetest.NewNode(t, "crictl"), component: component}
			n.RenewFiles("pki/apiserver-etcd-client.crt")
			a := restart("auto")
			a.All = true
			require.NoError(t, a.Apply(t.Context(), n))
			require.Len(t, n.Actions, 1, "only the API server is restarted")

			n.endContainer()
			res, err := a.Check(t.Context(), n)
			require.NoError(t, err)
			require.Equal(t, holdsLease, len(res.Changes) == 0, "%s: %v", component, res.Changes)

			res, err = a.Check(t.Context(), n)
			require.NoError(t, err)
			require.Len(t, res.Changes, 1, "a later check must wait for %s", component)
		})
	}
}
