package rules_test

import (
	"fmt"
	"go/ast"
	"os"
	"regexp"
	"strings"
	"testing"

	"certbook/playbooks"
	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

var (
	privateWords = regexp.MustCompile(`(?i)\b(places?|shipped|mend(s|ed|ing)?)\b`)
	// ordinaryPlace matches the YAML and JSON keys, and the idioms in which a place is no hook point.
	ordinaryPlace = regexp.MustCompile(`"places?"|\bplace:|\b(in|into|its|their|takes?)[\s#]+place\b`)
)

// TestOutputUsesTheWordsOfTheManual reads all strings of the product, and the playbooks that it prints.
func TestOutputUsesTheWordsOfTheManual(t *testing.T) {
	check := func(where, text string) {
		if word := privateWords.FindString(ordinaryPlace.ReplaceAllString(text, "")); word != "" {
			t.Errorf(`%s has the word %q; the manual says "hook point", "built-in" and "fix"`, where, word)
		}
	}
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && !within(s.path, "lab") {
				check(s.set.Position(literal.Pos()).String(), literal.Value)
			}
			return true
		})
	}
	for _, name := range playbooks.Names() {
		src, err := playbooks.Source(name)
		require.NoError(t, err)
		check(src.Name, string(src.Data))
	}
}

func TestStoredMessageInFormerWordsIsTranslated(t *testing.T) {
	const format = "the variable %s (%s) keeps runs from mending this; change it, or override it once"
	display.Learn([]display.Phrase{{format, "restart", "site.yaml:3"}})
	require.Contains(t, display.Korean.Text(fmt.Sprintf(format, "restart", "site.yaml:3")), "변수 restart(site.yaml:3)")
}

// formerMessages returns the messages that only the files of earlier releases have.
func formerMessages(t *testing.T) (list []string) {
	t.Helper()
	data, err := os.ReadFile(koreanFiles + "/messages/former.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(data)) {
		var english string
		if _, err := fmt.Sscanf(line, "%q", &english); err == nil {
			list = append(list, english)
		}
	}
	return list
}
