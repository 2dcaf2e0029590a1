package files

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
)

// accessOfOthers has the bits of a mode for the users who are neither a file's owner nor in its group.
const accessOfOthers fs.FileMode = 0o007

// wrongMode says that a copy has another mode than the wanted one, or returns "". A wanted mode of 0 fits any.
func wrongMode(have, wanted fs.FileMode) string {
	if wanted != 0 && have.Perm() != wanted.Perm() {
		return fmt.Sprintf("mode %04o, not %04o", have.Perm(), wanted.Perm())
	}
	return ""
}

// parseMode parses an octal file mode such as 0600; "" is 0.
func parseMode(s string) (fs.FileMode, error) {
	if s == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(s, "0o"), 8, 12)
	if err != nil {
		return 0, fmt.Errorf("%q is not a file mode such as 0600", s)
	}
	return fs.FileMode(n), nil
}
