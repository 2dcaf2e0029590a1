//go:build full

package clitest

import "certbook/engine/host/hosttest"

// isolate keeps the tests that run as root away from this machine's own files and its network.
func isolate() { hosttest.Offline() }
