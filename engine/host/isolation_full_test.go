//go:build full

package host_test

import "certbook/engine/host/hosttest"

// isolate keeps the tests that run as root away from this machine's own files.
func isolate() { hosttest.Private() }
