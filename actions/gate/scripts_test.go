//go:build full

package gate

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) {
	hosttest.EachShell(t, TestPreflightNamesRenewals)
}
