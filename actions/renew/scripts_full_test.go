//go:build full

package renew

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) {
	hosttest.EachShell(t, TestRotatingLink, TestSignsKubeconfig)
}
