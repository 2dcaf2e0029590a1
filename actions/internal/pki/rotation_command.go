package pki

import (
	"strings"

	"certbook/engine"
)

// RotateCommand returns the command that takes the rotation of some CAs, or of SA, to a stage.
func RotateCommand(stage string, names ...string) string {
	argv := []string{"--set", "stage=" + stage}
	if names[0] == SA {
		return "certbook run rotate-sa-key " + engine.Command{Argv: argv}.Line()
	}
	argv = append(argv, "--set", "cas=["+strings.Join(names, ",")+"]")
	return "certbook run rotate-ca " + engine.Command{Argv: argv}.Line()
}
