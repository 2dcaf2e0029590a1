package secret

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"certbook/engine/script"
)

var fullLine = regexp.MustCompile(`.{76}`)

var encoders = []func(string) string{
	strings.Clone, strconv.Quote, strconv.QuoteToASCII, url.PathEscape, url.QueryEscape, html.EscapeString, script.Quote, regexp.QuoteMeta,
	func(s string) string { return strings.ReplaceAll(s, "'", "''") },
	func(s string) string { return strings.ReplaceAll(s, "'", `'"'"'`) },
	func(s string) string { return strings.ReplaceAll(s, `"`, `""`) },
	func(s string) string { b, _ := json.Marshal(s); return strings.ReplaceAll(string(b), "/", `\/`) },
	func(s string) string { return "0x" + hex.EncodeToString([]byte(s)) },
	func(s string) string { return "/path/" + base64.RawURLEncoding.EncodeToString([]byte(s)) },
	func(s string) string {
		return fullLine.ReplaceAllString(base64.StdEncoding.EncodeToString([]byte(s)), "$0\n")
	},
	func(s string) (out string) {
		for _, unit := range utf16.Encode([]rune(s)) {
			out += fmt.Sprintf(`\u%04X`, unit)
		}
		return out
	},
}

// TestNoFormIsLeft encodes random secrets in random surroundings with each pair of encoders. What
// is left must also be in the encoded text with any other secret: their common beginning and end.
func TestNoFormIsLeft(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	letters := []rune("abnuxAZ0149 &<>'\"\\/%+=;#$\n\té암🔑")
	some := func(most int) (text string) {
		for range random.IntN(most) {
			text += string(letters[random.IntN(len(letters))])
		}
		return text
	}
	for i, inner := range encoders {
		for j, outer := range encoders {
			for range 5 {
				before, secret, after := some(70), "p"+some(40)+"wor"+some(3)+"d", some(4)
				printed := func(secret string) string { return "got: " + outer(inner(before+secret+after)) + ", sorry" }
				masked, found := Mask(printed(secret), []string{secret})
				require.Equal(t, 1, found, "%d in %d: %q in %q", i, j, secret, masked)
				other := printed("~else~")
				left, right, _ := strings.Cut(masked, "***")
				require.True(t, strings.HasPrefix(left, "got: ") && strings.HasPrefix(other, left), "%d in %d: %q", i, j, masked)
				if !strings.Contains(inner(strings.Repeat("a", 99))+outer(strings.Repeat("a", 99)), "\n") { // padding and line ends depend on the length
					require.True(t, strings.HasSuffix(other, right), "%d in %d: %q", i, j, masked)
				}
				require.True(t, strings.HasSuffix(right, ", sorry"), masked)
				same, _ := Mask(other, []string{secret})
				require.Equal(t, other, same)
			}
		}
	}
}

func TestMask(t *testing.T) {
	for text, want := range map[string]string{
		"aHVudGVyMjIK":               "***", // with a newline
		"Basic YWRtaW46aHVudGVyMjI=": "Basic ***",
		"/a/hunter22/b":              "/a/***/b",
		"hunter22ab, 22ab":           "***, ***", // they overlap
		`hunter2 %4 &# \`:            `hunter2 %4 &# \`,
	} {
		masked, _ := Mask(text, []string{"hunter22", "", "22ab"})
		require.Equal(t, want, masked)
	}
}
