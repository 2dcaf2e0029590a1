package schema_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func wide(order binary.AppendByteOrder, text string) (data []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return data
}

// TestSavedForms: a document means the same, has its errors in the same places, and is formatted
// in the same way, however it was saved.
func TestSavedForms(t *testing.T) {
	crlf := strings.NewReplacer("\n", "\r\n").Replace
	for name, save := range map[string]func(string) []byte{
		"CRLF":                  func(s string) []byte { return []byte(crlf(s)) },
		"CR":                    func(s string) []byte { return []byte(strings.ReplaceAll(s, "\n", "\r")) },
		"byte order mark":       func(s string) []byte { return []byte("\ufeff" + s) },
		"PowerShell":            func(s string) []byte { return wide(binary.LittleEndian, "\ufeff"+crlf(s)) },
		"UTF-16, big-endian":    func(s string) []byte { return wide(binary.BigEndian, "\ufeff"+s) },
		"UTF-16 without a mark": func(s string) []byte { return wide(binary.LittleEndian, s) },
	} {
		t.Run(name, func(t *testing.T) {
			const text = "version: 1\nname: 서울 🌏\nvars:\n  script: |\n    a\n    b\n"
			saved := func(text string) *schema.Source { return &schema.Source{Name: "f", Data: save(text)} }
			overlay, err := schema.ParseOverlay(saved(text))
			require.NoError(t, err)
			require.Equal(t, "서울 🌏", overlay.Name.Value)
			require.Equal(t, "a\nb\n", overlay.Vars["script"].String())
			require.Equal(t, (&schema.Source{Data: []byte(text)}).SHA256(), overlay.Source.SHA256())

			_, err = schema.ParseOverlay(saved("version: x\nname: a\nvars: {a: 서울, a: 1}\n"))
			require.ErrorContains(t, err, "f:1:10: ")
			require.ErrorContains(t, err, "f:3:15: duplicate key")

			secrets, err := schema.ParseSecrets(saved("version: 1\nsudo_password: two words\n"))
			require.NoError(t, err)
			require.Equal(t, "two words", secrets.SudoPassword.Value)

			formatted, err := schema.Format(saved(strings.Replace(text, "name: ", "name:   ", 1)))
			require.NoError(t, err)
			require.Equal(t, save(text), formatted)
		})
	}
}

func TestPastedText(t *testing.T) {
	parse := func(text string) (*schema.Overlay, error) {
		return schema.ParseOverlay(&schema.Source{Name: "f", Data: []byte("version: 1\nname: a\n" + strings.ReplaceAll(text, "_", "\u00a0"))})
	}
	for text, want := range map[string]string{
		"vars:\n__a: 1\n__b: 2\n":        "f:4:1: this is a no-break space",
		"vars:\n  a:_1\n":                "f:4:5: this is a no-break space",
		"# a_b\nvars:\n  a:_1\n  b: 2\n": "f:5:5: this is a no-break space",
		"vars: {a: 1,_b: 2}\n":           "f:3:13: this is a no-break space",
		"vars:\n  a:\n    -_x\n":         "f:5:6: this is a no-break space",
		`vars: {a: "C:\Users\kim"}`:      "backslashes need single quotes",
		"```\n":                          "this line is from Markdown",
		`vars: {a: "D:\keys"}`:           "backslashes need single quotes",
	} {
		_, err := parse(text)
		require.ErrorContains(t, err, want, text)
		require.Equal(t, 1, strings.Count(err.Error(), "f:"), text)
	}
	overlay, err := parse("vars:\n  a: true_\n  b: Note:_x\n  c: '_'\n  d: |\n    _x\n")
	require.NoError(t, err)
	for name, want := range map[string]any{"a": true, "b": "Note:\u00a0x", "c": "\u00a0", "d": "\u00a0x\n"} {
		require.Equal(t, want, overlay.Vars[name].Plain())
	}
}

func TestTextIsSavedLikeItsOriginal(t *testing.T) {
	saved, err := schema.InFormOf(wide(binary.BigEndian, "old\r\n"), []byte("new\n"))
	require.NoError(t, err)
	require.Equal(t, wide(binary.BigEndian, "new\r\n"), saved)
}

func TestUTF16WithoutAMarkNeedsTwoLatinCharacters(t *testing.T) {
	for data, want := range map[string]string{
		"a\x00\xff\x00":    "aÿ",
		"a\x00b":           "a\x00b",
		"a\x00bc":          "a\x00bc",
		"abc\x00":          "abc\x00",
		"\x00\x00\x00\x00": "\x00\x00\x00\x00",
	} {
		require.Equal(t, want, string(schema.PlainText([]byte(data))))
	}
}

func TestInvisibleCharactersAroundAValueAreRemoved(t *testing.T) {
	for _, invisible := range []string{"\u200b", "\ufeff", "\u3000"} {
		require.Equal(t, 5, parseOverlay(t, "vars: {a: 5"+invisible+"}\n").Vars["a"].Plain(), "%q", invisible)
	}
	require.Equal(t, "words\u00a0", parseSecrets(t, "version: 1\nsudo_password: words\u00a0\n").SudoPassword.Value, "a password stays as it is")
}
