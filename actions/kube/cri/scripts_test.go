//go:build full

package cri

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) { hosttest.EachShell(t, TestCtrListScript) }
