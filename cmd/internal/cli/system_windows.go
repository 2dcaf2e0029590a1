package cli

// disableCoreDumps does nothing: Windows writes none unless an administrator has set that up.
func disableCoreDumps() {}

// watchResume is for shells that can stop a program.
func watchResume() func() bool { return func() bool { return false } }
