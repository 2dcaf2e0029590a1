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
// bootstrapToken, DB_PASS, --certificate-key). The expression is in lower case, has no
// groups, and means the same in Go and in awk.
const SecretNames = `token|secret|password|passwd|passphrase|[-_]pass|becomepass|loginpass|sudopass|` +
	`access[-_]?key|api[-_]?key|certificate[-_]?key|private[-_]?key|secret[-_]?key|client[-_]?key[-_]?data|tls[.]key`

var (
	pemKey    = lazy.Regexp(`(?s)-----BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z0-9 ]*-----.*?(?:-----END [A-Z0-9 ]*PRIVATE KEY[A-Z0-9 ]*-----|\z)`)
	pemBase64 = lazy.Regexp(`LS0tLS1CRUdJTi[A-Za-z0-9+/]*(?:\s+[A-Za-z0-9+/]{16,})*=*`)
	// secretBegins matches a line whose secret begins on the next line.
	secretBegins = lazy.Regexp(`(?i)(?:` + SecretNames + `)["']?\s*:\s*(?:[|>][-+0-9]*\s*)?(?:#.*)?$`)
	secretName   = lazy.Regexp(`(?i)(?:` + SecretNames + `)$`)
	// valueInQuery captures the value of a parameter of a URL that another one follows.
	valueInQuery = lazy.Regexp(`^([^&"']+)&[\w.-]+=`)
)

// secretForm is a way to write a secret. The expression matches from the start of a word that contains one
// of the hints. Its first group is the name, and its second the secret.
type secretForm struct {
	hints []string // in lower case
	match func() *regexp.Regexp
}

var secretForms = []secretForm{
	// name: value, or name=value
	{[]string{"key", "token", "pass", "secret"}, lazy.Regexp(`(?i)^([\w.-]*(?:` + SecretNames + `)\\?["']?\s*[:=]\s*)(\\?"(?:[^"\\]|\\.)*"?|'[^']*'?|[^\s,}]+)`)},
	// --name value
	{[]string{"key", "token", "pass", "secret"}, lazy.Regexp(`(?i)^[\w.-]*?(--[\w.-]*(?:` + SecretNames + `)\s+)('[^']*'?|"[^"]*"?|[^\s-]\S*)`)},
	// a token in an HTTP header
	{[]string{"bearer"}, lazy.Regexp(`(?i)^(?:[\w.-]*?[.-])??(bearer\s+)([A-Za-z0-9._~+/-]{8,}=*)`)},
	// a JSON Web Token
	{[]string{"eyj"}, lazy.Regexp(`^(?:[\w.-]*?[.-])??()(eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]*)`)},
	// a private key of age
	{[]string{"age-secret-key-"}, lazy.Regexp(`^(?:[\w.-]*?[.-])??()(AGE-SECRET-KEY-[A-Z0-9-]{8,})`)},
}

// Scrub returns text with everything that looks like a private key, a token or a
// password replaced by REDACTED, and the number of replacements. key is the text's key
// in a mapping, which may be the name of a secret; otherwise "".
func Scrub(key, text string) (clean string, found int) {
	clean = replaceSecrets(key, text, func(string) string {
		found++
		return redacted
	})
	return clean, found
}

// replaceSecrets replaces all that [Scrub] finds.
func replaceSecrets(key, text string, replace func(string) string) string {
	if mayMatch(key) && secretName().MatchString(key) && !isHarmless(text) {
		return replace(text)
	}
	if cannotHaveSecret(text) {
		return text
	}
	text = pemKey().ReplaceAllStringFunc(text, replace)
	text = pemBase64().ReplaceAllStringFunc(text, func(b string) string {
		if onlyCertificates(b) {
			return b
		}
		return replace(b)
	})
	lowered := strings.ToLower(text)
	for _, f := range secretForms {
		if f.hasHint(lowered) {
			text = f.replaceValues(text, replace)
		}
	}
	return text
}

// hasHint reports whether a text, in lower case, contains a hint.
func (f secretForm) hasHint(lowered string) bool {
	return slices.ContainsFunc(f.hints, func(hint string) bool { return strings.Contains(lowered, hint) })
}

// replaceValues replaces the secret of each match. If that is not a secret, it is searched
// too, because it may be a mapping that contains one.
func (f secretForm) replaceValues(text string, replace func(string) string) string {
	var out strings.Builder
	at := 0   // The text before this offset has no further match.
	done := 0 // The text before this offset has been written to out.
	for {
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
		valueStart, valueEnd := at+m[4], at+m[5]
		if isInQuery := strings.HasSuffix(text[:at], "?") || strings.HasSuffix(text[:at], "&"); isInQuery {
			valueEnd = valueStart + len(withoutLaterParameters(text[valueStart:valueEnd]))
		}
		name, value := text[at+m[2]:at+m[3]], text[valueStart:valueEnd]
		out.WriteString(text[done:valueStart])
		done = valueStart
		takesNoSecret := strings.HasPrefix(name, "--ask-") || name == "NOPASSWD: " // The latter is a tag in sudoers.
		if !takesNoSecret && !isHarmless(value) && !beginsMapping(name, value) {
			out.WriteString(replace(value))
			done = valueEnd
		}
		at = done
	}
}

// withoutLaterParameters returns the value with which the rest of a URL's query begins. The later parameters tell what
// the request does, so they stay visible.
func withoutLaterParameters(rest string) string {
	const longestQuery = 4000 // The rest is searched again for each secret in it.
	if match := valueInQuery().FindStringSubmatch(rest); match != nil && len(rest) <= longestQuery {
		return match[1]
	}
	return rest
}

type word struct{ start, length int }

// nextWord finds the next word that contains a hint.
func (f secretForm) nextWord(text string) (word, bool) {
	for start := 0; start < len(text); {
		length := 0
		for start+length < len(text) && inWord[text[start+length]] {
			length++
		}
		if f.hasHint(strings.ToLower(text[start : start+length])) {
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

// beginsMapping reports whether the word after a name is the first key of a mapping, and so not the secret itself.
func beginsMapping(name, word string) bool {
	if strings.HasPrefix(word, `{"`) { // The mapping is JSON.
		return true
	}
	inBraces := strings.HasPrefix(word, "{")
	onLaterLine := strings.Contains(name, "\n")
	return strings.HasSuffix(word, ":") && (inBraces || onLaterLine)
}

// cannotHaveSecret is a quick test that rules out most names and paths.
func cannotHaveSecret(text string) bool {
	mayBeNamedSecret := strings.ContainsAny(text, ":= \t\n")
	if !mayBeNamedSecret && !hasKnownPrefix(text) {
		return true
	}
	return !mayMatch(text)
}

// hasKnownPrefix reports whether a text contains the beginning of a secret that needs no name: PEM in base64,
// a JSON Web Token, or a key of age.
func hasKnownPrefix(text string) bool {
	return strings.Contains(text, "LS0tLS1") || strings.Contains(text, "eyJ") || strings.Contains(text, "AGE-SECRET-KEY-")
}

// hints are texts of which every match of the expressions above contains at least one, in
// lower case. To search for them is much faster.
var hints = []string{"key", "token", "pass", "secret", "bearer", "ls0tls1", "eyj"}

// mayMatch reports whether a text may match one of the expressions above.
func mayMatch(t string) bool {
	for i := range len(t) {
		if t[i] >= utf8.RuneSelf {
			return true // With (?i), other letters match too, such as ſ for s.
		}
	}
	t = strings.ToLower(t)
	return slices.ContainsFunc(hints, func(hint string) bool { return strings.Contains(t, hint) })
}

// isHarmless reports whether a value is empty or already replaced, cannot be a secret, or
// only refers to one.
func isHarmless(value string) bool {
	value = strings.Trim(value, `\"'`)
	isReplaced := value == redacted || strings.Trim(value, "*") == ""
	isKeyword := slices.Contains([]string{"true", "false", "null"}, value)
	isReference := value == "{{" || strings.HasPrefix(value, "${vars.")
	return isReplaced || isKeyword || isReference
}

// onlyCertificates reports whether base64 text contains only certificates.
func onlyCertificates(b string) bool {
	plain, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(b), ""), "="))
	return err == nil && strings.HasPrefix(string(plain), "-----BEGIN CERTIFICATE") && !strings.Contains(string(plain), "PRIVATE KEY")
}
