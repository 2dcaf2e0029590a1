//go:build compat

package compat

import (
	"runtime"
	"sync"
	"testing"
)

// TestSandboxOutlivesOtherThreads ends threads of the test program, as each connection to a light host does.
func TestSandboxOutlivesOtherThreads(t *testing.T) {
	u := &upgrade{T: t, now: today(t), dir: t.TempDir()}
	u.sandbox("--try")
	var threads sync.WaitGroup
	for range 1000 {
		threads.Go(runtime.LockOSThread)
	}
	threads.Wait()

	u.want(0, u.now, "check --warn 1d"+allMasters)
}
