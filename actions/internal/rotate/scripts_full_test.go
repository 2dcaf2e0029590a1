//go:build full

package rotate

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) { hosttest.EachShell(t, TestJoin) }
