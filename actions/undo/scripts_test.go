//go:build full

package undo

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) { hosttest.EachShell(t, TestMoveBackLeavesTheNewerOne) }
