//go:build full

package customizing_test

import (
	"fmt"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
)

const windowExample = "../../../playbooks/examples/window/overlay.yaml"

// closedHours returns hours of a maintenance window that opens in about three days, in any time zone.
func closedHours() string {
	return fmt.Sprintf("[{days: [%s]}]", time.Now().AddDate(0, 0, 3).Format("Mon"))
}

// closedWindow returns the flags for the example of a maintenance window, with hours that keep it closed today.
func closedWindow(t *testing.T) []string {
	t.Helper()
	file := t.TempDir() + "/closed.yaml"
	nodetest.Put(t, file, "version: 1\nname: closed\nsteps: [{id: window, with: {freezes: null, open: "+closedHours()+"}}]\n", 0o600)
	return []string{"-f", windowExample, "-f", file}
}
