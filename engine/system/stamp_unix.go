//go:build unix

package system

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Stamp returns a text that changes when a file does, even if its size and its time of
// modification are restored. It is empty if the file cannot be examined.
func Stamp(name string) string {
	var stat unix.Stat_t
	if unix.Stat(name, &stat) != nil {
		return ""
	}
	return fmt.Sprint(stat.Ino, stat.Size, stat.Ctim.Nano())
}
