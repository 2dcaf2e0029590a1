//go:build !linux

package sandbox

import (
	"errors"
	"io"
)

// confine fails, because only Linux has the namespaces for it.
func confine(string, []string, io.Reader, io.Writer, io.Writer) (int, error) {
	return 0, errors.New("commands can only be confined on Linux")
}
