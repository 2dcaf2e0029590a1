//go:build !full

package cli

// isolate does nothing, because the quick tests change only temporary directories. They also
// run in containers, where not even root may create a namespace.
func isolate() {}
