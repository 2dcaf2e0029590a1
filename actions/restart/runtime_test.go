package restart

import (
	"context"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestDeadRuntime checks the error for a container runtime that does not answer: it has the
// command, the runtime, its error and what to check, but not the script.
func TestDeadRuntime(t *testing.T) {
	const said = `dial unix /run/containerd/containerd.sock: connect: connection refused`
	for tool, asked := range map[string]string{
		"crictl": "crictl --runtime-endpoint unix:///run/containerd/containerd.sock --image-endpoint unix:///run/containerd/containerd.sock ps -o json: exit status 1: " + said,
		"ctr":    "list the containers with ctr: exit status 1: " + said,
	} {
		t.Run(tool, func(t *testing.T) {
			n := nodetest.NewNode(t, tool)
			dead := func(ctx context.Context, c engine.Command) (engine.Output, error) {
				if c.Argv[0] == "sh" && c.Purpose == "look for crictl, ctr" {
					return n.Shell(ctx, c)
				}
				return engine.Output{Code: 1, Stderr: []byte(said)}, nil
			}
			n.Handle("crictl", dead)
			n.Handle("sh", dead)
			_, err := restart("auto").Check(t.Context(), n)
			require.EqualError(t, err, "cannot list the containers of containerd: "+asked+"; check 'systemctl status containerd' on this host")
		})
	}
}
