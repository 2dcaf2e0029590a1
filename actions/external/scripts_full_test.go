//go:build full

package external

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) { hosttest.EachShell(t, TestSignedElsewhere) }
