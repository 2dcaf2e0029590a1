package host

import (
	"slices"
	"strconv"

	"certbook/engine"
)

// withFlush returns the arguments that run argv, and then write the files of its command to disk.
func (h *Host) withFlush(c engine.Command, argv []string) []string {
	var paths []string
	for _, name := range c.Flush {
		paths = append(paths, h.Path(name))
	}
	if c.Stdout != "" {
		paths = append(paths, h.Path(c.Stdout))
	}
	if len(paths) == 0 {
		return argv
	}
	return slices.Concat([]string{"sh", "-c", flushAfterScript, "sh", strconv.Itoa(len(paths))}, paths, argv)
}
