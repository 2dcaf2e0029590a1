package foreign

// planted is false on Windows, where the mode of a file does not say who can write to it.
func planted(_, _ string) bool { return false }
