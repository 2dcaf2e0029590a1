package system

import (
	"cmp"
	"os"
)

// SudoUser returns the user who has started this process through sudo or doas, or "".
func SudoUser() string { return cmp.Or(os.Getenv("SUDO_USER"), os.Getenv("DOAS_USER")) }
