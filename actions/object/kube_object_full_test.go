//go:build full

package object

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) {
	hosttest.EachShell(t, TestKubeObjectSecret, TestKubeObjectDelete, TestOddStrings, TestRunOfAnEarlierRelease)
}
