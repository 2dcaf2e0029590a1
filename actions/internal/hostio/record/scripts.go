package record

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	appendScript    = script.Read(scripts, "append.sh")
	copyScript      = script.Read(scripts, "copy.sh")
	endWatchScript  = script.Read(scripts, "end-watch.sh")
	entriesScript   = script.Read(scripts, "entries.sh")
	flushScript     = script.Read(scripts, "flush-paths.sh")
	inodesScript    = script.Read(scripts, "inodes.sh")
	leftOutScript   = script.Read(scripts, "left-out.sh")
	mkdirScript     = script.Read(scripts, "make-directory.sh")
	openFilesScript = script.Read(scripts, "open-files.sh")
	putScript       = script.Read(scripts, "put.sh")
	relinkScript    = script.Read(scripts, "relink.sh")
	treeScript      = script.Read(scripts, "tree.sh")
)

// maxArguments is how many bytes of paths one command gets. It is well below the limit of a command line.
const maxArguments = 24 << 10

// inBatches calls do with consecutive parts of a list, each of which fits on a command line. The length of each part
// is a multiple of group.
func inBatches(words []string, group int, do func([]string) error) error {
	start, size := 0, 0
	for i, word := range words {
		size += len(word) + len(`'' `)
		end := i + 1
		isFull := size > maxArguments && end%group == 0
		if isFull || end == len(words) {
			if err := do(words[start:end]); err != nil {
				return err
			}
			start, size = end, 0
		}
	}
	return nil
}
