package display

import (
	"embed"
	"io/fs"
	"strconv"
	"strings"
	"sync"
)

// koreanFiles have a line `"English": "Korean"` for each text, with Go's quoting. A file has one
// subject; its name has no effect. An argument may end in a vowel or a consonant: no particle that
// depends on that may follow it.
//
//go:embed korean
var koreanFiles embed.FS

var (
	// korean has the formats of [Language.Say], and the nouns of [Language.Count] with their counters.
	korean = catalog("korean/say/*.txt")
	// koreanMessages has the formats of [Message], of errors and warnings that say what to do, and
	// words that are data elsewhere, such as the verbs of actions. All arguments are texts here: %s.
	koreanMessages = catalog("korean/messages/*.txt")
)

// catalog reads files when they are first needed. A test of the rules finds malformed lines.
func catalog(pattern string) func() map[string]string {
	return sync.OnceValue(func() map[string]string {
		texts := map[string]string{}
		names, _ := fs.Glob(koreanFiles, pattern)
		for _, name := range names {
			data, _ := koreanFiles.ReadFile(name)
			for line := range strings.Lines(string(data)) {
				if quoted, err := strconv.QuotedPrefix(line); err == nil {
					english, _ := strconv.Unquote(quoted)
					texts[english], _ = strconv.Unquote(strings.Trim(line[len(quoted):], ": \r\n"))
				}
			}
		}
		return texts
	})
}
