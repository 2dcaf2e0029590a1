//go:build full

package restart

import (
	"testing"

	"certbook/engine/host/hosttest"
)

func TestEachShell(t *testing.T) {
	hosttest.EachShell(t, TestArm, TestMoveToAnotherFileSystem, TestMoveKeepsTheInode, TestMovedFile, TestRunningDependents, TestFilesInADirectory)
}
