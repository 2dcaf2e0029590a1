package cli

import (
	"strings"
	"testing"

	"certbook/schema"
	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

// TestCaretStaysBelowTheMistake moves a mistake through long lines of a document, on terminals of several widths.
func TestCaretStaysBelowTheMistake(t *testing.T) {
	const length = 150
	for _, filler := range []string{"ab  c ", "인증서 a"} {
		line := []rune(strings.Repeat(filler, length))[:length]
		for at := range length {
			text := string(line[:at]) + "X" + string(line[at+1:])
			source := &schema.Source{Name: "a.yaml", Data: []byte(text + "\n")}
			problem := schema.Diagnostic{Pos: schema.Pos{Source: source, Line: 1, Column: at + 1}, Message: "wrong"}
			for _, width := range []int{0, 40, 81, 100, 300} {
				printed := wrapProse(problem.Error(), width)
				lines := strings.Split(printed, "\n")
				require.Len(t, lines, 3, printed)
				beforeMistake, _, found := strings.Cut(lines[1], "X")
				require.True(t, found, printed)
				require.Equal(t, display.Width(beforeMistake), strings.Index(lines[2], "^"), printed)
				if width > 0 {
					require.LessOrEqual(t, display.Width(lines[1]), width, printed)
				}
			}
		}
	}
}

func TestOnlySourceLinesAreShortened(t *testing.T) {
	text := "a.yaml:7:31: this message is longer than the terminal\n" +
		"  7 | aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaXbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb\n" +
		"    |                               ^\n" +
		"a.yaml:8:3: this one is longer than the terminal too\n" +
		"  8 |   X: short\n" +
		"    |   ^"
	want := "a.yaml:7:31: this message is\nlonger than the terminal\n" +
		"  7 | ...aaaaaaaaaXbbbbbbbb...\n" +
		"    |             ^\n" +
		"a.yaml:8:3: this one is longer\nthan the terminal too\n" +
		"  8 |   X: short\n" +
		"    |   ^"
	require.Equal(t, want, wrapProse(text, 30))
}
