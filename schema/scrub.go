package schema

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"certbook/schema/lazy"
)

const redacted = "REDACTED"

// SecretNames is a regular expression for names of secrets. A name that ends with a
// match has a secret as its value, whatever comes before (sudo_password,
// bootstrapToken, DB_PASS, --certificate-key). It is in lower case, has no groups, and
// means the same in Go and in awk.
const SecretNames = `token|secret|password|passwd|passphrase|[-_]pass|becomepass|loginpass|sudopass|` +
	`access[-_]?key|api[-_]?key|certificate[-_]?key|private[-_]?key|secret[-_]?key|client[-_]?key[-_]?data|tls[.]key`

var (
	pemKey    = lazy.Regexp(`(?s)-----BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z0-9 ]*-----.*?(?:-----END [A-Z0-9 ]*PRIVATE KEY[A-Z0-9 ]*-----|\z)`)
	pemBase64 = lazy.Regexp(`LS0tLS1CRUdJTi[A-Za-z0-9+/]*(?:\s+[A-Za-z0-9+/]{16,})*=*`)
	// secretBegins matches a line whose secret begins on the next line.
	secretBegins = lazy.Regexp(`(?i)(?:` + SecretNames + `)["']?\s*:\s*(?:[|>][-+0-9]*\s*)?(?:#.*)?$`)
	secretName   = lazy.Regexp(`(?i)(?:` + SecretNames + `)$`)
)

// form is a way to write a secret. Its expression matches from the start of a word that contains one
// of its hints. The second group is the secret.
type form struct {
	hints []string // in lower case
	match func() *regexp.Regexp
}

var forms = []form{
	{[]string{"key", "token", "pass", "secret"}, lazy.Regexp(`(?i)^([\w.-]*(?:` + SecretNames + `)\\?["']?\s*[:=]\s*)(\\?"(?:[^"\\]|\\.)*"?|'[^']*'?|[^\s,}]+)`)},
	{[]string{"key", "token", "pass", "secret"}, lazy.Regexp(`(?i)^[\w.-]*?(--[\w.-]*(?:` + SecretNames + `)\s+)('[^']*'?|"[^"]*"?|[^\s-]\S*)`)},
	{[]string{"bearer"}, lazy.Regexp(`(?i)^(?:[\w.-]*?[.-])??(bearer\s+)([A-Za-z0-9._~+/-]{8,}=*)`)},
	{[]string{"eyj"}, lazy.Regexp(`^(?:[\w.-]*?[.-])??()(eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]*)`)},
	{[]string{"age-secret-key-"}, lazy.Regexp(`^(?:[\w.-]*?[.-])??()(AGE-SECRET-KEY-[A-Z0-9-]{8,})`)},
}

// Scrub returns text with everything that looks like a private key, a token or a
// password replaced by REDACTED, and the number of replacements. key is the text's key
// in a mapping, which may be the name of a secret; otherwise "".
func Scrub(key, text string) (clean string, found int) {
	if hinted(key) && secretName().MatchString(key) && !masked(text) {
		return redacted, 1
	}
	if plainText(text) {
		return text, 0
	}
	replace := func(string) string {
		found++
		return redacted
	}
	text = pemKey().ReplaceAllStringFunc(text, replace)
	text = pemBase64().ReplaceAllStringFunc(text, func(b string) string {
		if certificates(b) {
			return b
		}
		return replace(b)
	})
	small := strings.ToLower(text)
	for _, f := range forms {
		if f.hinted(small) {
			text = f.replaceValues(text, replace)
		}
	}
	return text, found
}

// hinted reports whether a text, in lower case, contains a hint.
func (f form) hinted(small string) bool {
	return slices.ContainsFunc(f.hints, func(hint string) bool { return strings.Contains(small, hint) })
}

// replaceValues replaces the secret of each match. If that is not a secret, it is searched
// too, because it may be a mapping that contains one.
func (f form) replaceValues(text string, replace func(string) string) string {
	var out strings.Builder
	for at, done := 0, 0; ; { // out has the text before done; that before at has no further match
		word, ok := f.nextWord(text[at:])
		if !ok {
			return out.String() + text[done:]
		}
		at += word.start
		m := f.match().FindStringSubmatchIndex(text[at:])
		if m == nil {
			at += word.length
			continue
		}
		name, value := text[at+m[2]:at+m[3]], text[at+m[4]:at+m[5]]
		out.WriteString(text[done : at+m[4]])
		done = at + m[4]
		takesNoSecret := strings.HasPrefix(name, "--ask-") || name == "NOPASSWD: " // The latter is a tag in sudoers.
		if !takesNoSecret && !masked(value) && !mapping(name, value) {
			out.WriteString(replace(value))
			done = at + m[5]
		}
		at = done
	}
}

type word struct{ start, length int }

// nextWord finds the next word that contains a hint.
func (f form) nextWord(text string) (word, bool) {
	for start := 0; start < len(text); {
		length := 0
		for start+length < len(text) && inWord[text[start+length]] {
			length++
		}
		if f.hinted(strings.ToLower(text[start : start+length])) {
			return word{start, length}, true
		}
		start += length + 1
	}
	return word{}, false
}

// inWord has the characters of names: those of [\w.-].
var inWord = func() (in [256]bool) {
	for _, c := range []byte("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-") {
		in[c] = true
	}
	return in
}()

// mapping reports whether the value after a name begins a mapping.
func mapping(name, value string) bool {
	return strings.HasSuffix(value, ":") && (value[0] == '{' || strings.Contains(name, "\n")) || strings.HasPrefix(value, `{"`)
}

// plainText reports whether a text cannot contain a secret, which is true for most
// names and paths.
func plainText(t string) bool {
	return !strings.ContainsAny(t, ":= \t\n") && !strings.Contains(t, "LS0tLS1") && !strings.Contains(t, "eyJ") && !strings.Contains(t, "AGE-SECRET-KEY-") || !hinted(t)
}

// hints are texts of which every match of the expressions above contains at least one, in
// lower case. To search for them is much faster.
var hints = []string{"key", "token", "pass", "secret", "bearer", "ls0tls1", "eyj"}

// hinted reports whether a text may match one of the expressions above.
func hinted(t string) bool {
	for i := range len(t) {
		if t[i] >= utf8.RuneSelf {
			return true // (?i) also matches other letters, such as ſ for s
		}
	}
	t = strings.ToLower(t)
	return slices.ContainsFunc(hints, func(hint string) bool { return strings.Contains(t, hint) })
}

// masked reports whether a value was already replaced, cannot be a secret, or only
// refers to one.
func masked(value string) bool {
	value = strings.Trim(value, `\"'`)
	return slices.Contains([]string{"", redacted, "true", "false", "null"}, value) || strings.Trim(value, "*") == "" || value == "{{" || strings.HasPrefix(value, "${vars.")
}

// certificates reports whether base64 text contains only certificates.
func certificates(b string) bool {
	plain, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(b), ""), "="))
	return err == nil && strings.HasPrefix(string(plain), "-----BEGIN CERTIFICATE") && !strings.Contains(string(plain), "PRIVATE KEY")
}
