//go:build !full

package clitest

// isolate does nothing, because the quick tests change only temporary directories. They also
// run in containers, where not even root may create a namespace.
func isolate() {}
