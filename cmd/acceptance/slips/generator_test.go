//go:build full

package slips_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// kind is a kind of slip. The first group of its pattern is replaced by one of some texts, in which $1 is that group.
type kind struct {
	name         string
	pattern      *regexp.Regexp
	replacements []string
}

var wordStart = regexp.MustCompile(`(?:^ *|[ \[{])()[\w"'$/\[{]`)

var kinds = []kind{
	{"lost space", regexp.MustCompile(`[:,-]( )\S`), []string{""}},
	{"lost comma", regexp.MustCompile(`(,)`), []string{""}},
	{"lost quote", regexp.MustCompile(`(["'])`), []string{""}},
	{"lost quotes", regexp.MustCompile(`("([^"]*)"|'([^']*)')`), []string{"$2$3"}},
	{"more indentation", regexp.MustCompile(`^() *\S`), []string{" ", "  "}},
	{"less indentation", regexp.MustCompile(`^(  ) *\S`), []string{"", " "}},
	{"stray !", wordStart, []string{"!", "! "}},
	{"stray #", wordStart, []string{"#"}},
	{"stray *", wordStart, []string{"*"}},
	{"lost letter", regexp.MustCompile(`([a-z])`), []string{""}},
	{"number", regexp.MustCompile(`[ \[](\d+)(?:$|[ ,\]}])`), []string{"0$1", "$1.0", "+$1", `"$1"`, "${1}e0", "$1,0"}},
	{"true", regexp.MustCompile(`\b(true)\b`), []string{"True", "TRUE", "yes", "on", "1", `"true"`}},
	{"false", regexp.MustCompile(`\b(false)\b`), []string{"False", "FALSE", "no", "off", "0", `"false"`}},
}

// slip is one changed line of a document.
type slip struct {
	kind   string
	number int // The first line has the number 1.
	line   string
}

func (s slip) String() string { return fmt.Sprintf("%d: %s: %s", s.number, s.kind, s.line) }

func (s slip) apply(text string) string {
	lines := strings.Split(text, "\n")
	lines[s.number-1] = s.line
	return strings.Join(lines, "\n")
}

var comment = regexp.MustCompile(`(^| +)#( .*)?$`)

// slipsIn returns up to count different slips of each kind. None of them is in a comment.
func slipsIn(text string, count int, random *rand.Rand) (chosen []slip) {
	for _, k := range kinds {
		var all []slip
		for i, line := range strings.Split(text, "\n") {
			for _, match := range k.pattern.FindAllStringSubmatchIndex(comment.ReplaceAllString(line, ""), -1) {
				for _, replacement := range k.replacements {
					changed := k.pattern.ExpandString([]byte(line[:match[2]]), replacement, line, match)
					all = append(all, slip{k.name, i + 1, string(changed) + line[match[3]:]})
				}
			}
		}
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		chosen = append(chosen, all[:min(count, len(all))]...)
	}
	return chosen
}
