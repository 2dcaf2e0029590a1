package system

import (
	"fmt"
	"os"
)

// Stamp returns a text that changes when a file is written. It is empty if the file cannot be examined.
func Stamp(name string) string {
	info, err := os.Stat(name)
	if err != nil {
		return ""
	}
	return fmt.Sprint(info.Size(), info.ModTime().UnixNano())
}
