package status

import (
	"slices"

	"certbook/schema/advice"
)

// Releases up to 0.11.0 have stored the settings of a renewal as words, and the format of a stored recommendation has
// its run directory among its flags. This file reads those.

// valuesOf returns the values that some words give to a flag.
func valuesOf(flag string, flags advice.Words) (values []string) {
	words := flags.List()
	for i := 1; i < len(words); i++ {
		if words[i-1] == flag {
			values = append(values, words[i])
		}
	}
	return values
}

// valueOf returns the last value of a flag, or "".
func valueOf(flag string, flags advice.Words) (last string) {
	for _, value := range valuesOf(flag, flags) {
		last = value
	}
	return last
}

func settingsIn(flags advice.Words) advice.Settings {
	return advice.Settings{
		Overlays: valuesOf("-f", flags), Vars: valuesOf("--vars", flags),
		Set: valuesOf("--set", flags), Exchange: valueOf("--exchange", flags),
	}
}

// runDirIn returns the directory in a flag such as " --run-dir runs", or "".
func runDirIn(flag string) string { return valueOf("--run-dir", advice.Words(flag)) }

// withRunDir returns stored advice with the directory in which the reader of the status finds the runs.
func withRunDir(stored []advice.Advice, runDir string) []advice.Advice {
	steps := slices.Clone(stored)
	for i, step := range steps {
		flags := step.Flags.List()
		if at := slices.Index(flags, "--run-dir"); at >= 0 {
			flags = slices.Delete(flags, at, min(at+2, len(flags)))
		}
		if runDir != "" {
			flags = append(flags, "--run-dir", runDir)
		}
		steps[i].Flags = advice.Join(flags...)
	}
	return steps
}
