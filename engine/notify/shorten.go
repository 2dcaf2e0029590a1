package notify

import (
	"encoding/json"
	"strings"

	"certbook/schema/display"
)

// Limits of ${text}, in bytes of JSON. The default suits Slack and Mattermost (4,000 characters in one
// post), ntfy (4,096 bytes), Rocket.Chat (5,000 characters) and Teams (28 KB for the request).
const (
	defaultMaxText = 4000
	minMaxText     = 200
)

const leftOut = "(shortened; 'certbook status' has the rest)"

// size returns how many bytes a text takes in JSON, with quotes. No service counts more.
func size(text string) int {
	quoted, _ := json.Marshal(text) // a string always can be
	return len(quoted)
}

// shorten returns the text of a message in at most so many bytes. Half a command is another command,
// so it leaves out whole lines, each with the indented ones that follow it. The title comes first, and
// then the paragraphs from the last, which says what to do.
func shorten(text string, most int) string {
	if size(text) <= most {
		return text
	}
	paragraphs := strings.Split(text, "\n\n")
	room := most - size("\n\n"+leftOut)
	title := paragraphs[0]
	for n := room; size(title) > room; n = n * 9 / 10 {
		title = display.Short(title, n)
	}
	room -= size(title)
	rest := ""
	for i := len(paragraphs) - 1; i > 0; i-- {
		kept := "\n"
		for _, entry := range entries(paragraphs[i]) {
			if size(kept+"\n"+entry+rest) <= room {
				kept += "\n" + entry
			}
		}
		if kept != "\n" {
			rest = kept + rest
		}
	}
	return title + rest + "\n\n" + leftOut
}

// entries splits a paragraph before each line that is not indented.
func entries(paragraph string) (list []string) {
	for line := range strings.SplitSeq(paragraph, "\n") {
		if n := len(list); n > 0 && strings.HasPrefix(line, " ") {
			list[n-1] += "\n" + line
		} else {
			list = append(list, line)
		}
	}
	return list
}
