//go:build full

package node

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) {
	hosttest.EachShell(t, TestKubeletReachesAPI, TestFirstTool, TestListWithoutTool,
		TestShowUnit, TestShowUnitOnRHEL7, TestRejected)
}
