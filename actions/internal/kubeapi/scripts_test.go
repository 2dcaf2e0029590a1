//go:build full

package kubeapi

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) { hosttest.EachShell(t, TestGetAsNode) }
