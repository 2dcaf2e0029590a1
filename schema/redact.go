package schema

import (
	"regexp"
	"strings"

	"certbook/schema/lazy"
)

// Redact is [Scrub] for a text that is shown or logged. It also hides the password in a URL, in the header
// Authorization, and after a flag such as curl's -u. It returns the values that it has hidden.
//
// Scrub leaves these forms alone, because a file is refused if Scrub finds something in it.
func Redact(key, text string) (clean string, hidden []string) {
	clean, hidden = RedactLogins(key, text)
	clean = replaceFlagValues(clean, func(value string) string {
		hidden = append(hidden, value)
		return redacted
	})
	return clean, hidden
}

// RedactLogins is [Redact] without the flags that take a password alone, such as -p of sshpass. Stored logs refer to the
// values that it hides by their numbers.
func RedactLogins(key, text string) (clean string, hidden []string) {
	hide := func(value string) string {
		hidden = append(hidden, value)
		return redacted
	}
	if strings.ContainsAny(text, ":,%") {
		text = replaceLogins(text, hide)
	}
	clean = replaceSecrets(key, text, hide)
	return clean, hidden
}

// These are the parts of the expressions below, in which each group captures a password.
const (
	longFlag    = `--(?:(?:proxy-)?user|(?:[a-z]+-)?creds)`
	loginFlag   = `(?:(?:-[a-zA-Z]{0,5}[uU]|` + longFlag + `)(?:=|["']?,?\s+)|-[uU])`
	nestedQuote = `'\\''` // This is a single quote in a word that is itself in single quotes.

	loginName = `[\pL\d_.@\\${}-]*(?:\b\+[\w.@-]+)?:`
	lftpName  = `[\pL\d_.@\\${}-]+,`
	sambaName = `(?:[\pL\d_.@\\/$-]|\$\{[\w.]+\})+%`
	anyName   = `(?:` + loginName + `|` + sambaName + `)`

	untilSingleQuote = `((?:` + nestedQuote + `|[^'])*)`
	untilEndOfWord   = `((?:` + nestedQuote + `.*?` + nestedQuote + `|"[^"\s,\]][^"]*"|[^\s'";&|])+|'[^']*')`
)

var (
	// loginInURL only accepts a slash in a password that does not begin like a port.
	loginInURL = lazy.Regexp(`^://[^\s/:"\[]*:(?:([^\s/"]+)|([^\s"@\d$][^\s"@]*))@`)

	loginAfterFlag = passwordAfter(anyName)
	loginOfLFTP    = passwordAfter(lftpName)

	// tokenAfterFlag matches -u TOKEN:, where a token takes the place of the name, and the password is empty.
	tokenAfterFlag = lazy.Regexp(`^(?:` + loginFlag + `(?:` + nestedQuote + `|["'])?|'(?:-u|--user=))([^\s'":;&|]+):+(?:[\s'",\];&|)]|$)`)

	// loginInQuotedFlag matches a word such as '--user=ops:two words'.
	loginInQuotedFlag = lazy.Regexp(`^'(?:-[uU]|` + longFlag + `=)` + anyName + untilSingleQuote)

	loginInHeader = lazy.Regexp(`(?i)^authorization: ?(?:basic|bearer|token|apikey) ([\w.~+/-]+=*)`)

	// noPassword matches what stands in the place of a password without being one: a variable of a shell or a playbook,
	// the rest of a URL, a port with a query, or the tag of an image.
	noPassword = lazy.Regexp(`^(?:"?\$(?:[{(]|[A-Z_][A-Z_\d]*(?:[\s"'@]|:[\s"']|:?$))|//|\d+[?,]|[\w.-]+@sha256:)`)

	// longToken matches a word that is too long and too irregular for the name of a user or a unit.
	longToken = lazy.Regexp(`[a-zA-Z\d]{16}`)
)

// passwordAfter returns an expression for a flag, a name with its separator, and a password in any kind of quotes.
func passwordAfter(name string) func() *regexp.Regexp {
	return lazy.Regexp(`^` + loginFlag + inAnyQuotes(name))
}

// inAnyQuotes returns a pattern for a word that has a password after a name, with or without quotes.
func inAnyQuotes(name string) string {
	return `(?:` +
		nestedQuote + name + `(.*?)` + nestedQuote +
		`|'` + name + untilSingleQuote +
		`|"` + name + `((?:\\.|[^"\\])*)` +
		`|` + name + untilEndOfWord + `)`
}

// replaceLogins replaces the password of each login in a URL, in a header or after a flag.
func replaceLogins(text string, replace func(string) string) string {
	var out strings.Builder
	done := 0 // The text before this offset has been written to out.
	for at := 0; at < len(text); at = max(at+1, done) {
		from, to := passwordAt(text, at)
		if password := passwordIn(text, from, to); password != "" {
			out.WriteString(text[done:from] + replace(password))
			done = from + len(password)
		}
	}
	return out.String() + text[done:]
}

// passwordIn returns the password at a place of a text, or "" if something else stands there.
func passwordIn(text string, from, to int) string {
	password := strings.TrimRight(text[from:to], ":,]") // An error or a list may go on after the command.
	if password == "" || isHarmless(password) || noPassword().MatchString(text[from:]) {
		return ""
	}
	return password
}

// passwordAt returns the place of the password of a login that begins at an offset. The place is empty if none does.
func passwordAt(text string, at int) (from, to int) {
	const longestLogin, longestCommand = 1000, 600
	rest := text[at:min(len(text), at+longestLogin)]
	switch {
	case strings.HasPrefix(rest, "://"):
		from, to = captured(loginInURL(), rest)
	case strings.HasPrefix(rest[1:], "uthorization:"): // The name of a header may begin in either case.
		from, to = captured(loginInHeader(), rest)
	case strings.HasPrefix(rest, "'-"), rest[0] == '-' && (at == 0 || !inWord[text[at-1]]):
		from, to = passwordOfFlag(text[max(0, at-longestCommand):at], rest)
	}
	return at + from, at + to
}

// passwordOfFlag returns the place of the password in a text that begins with a flag. before is what precedes that text.
func passwordOfFlag(before, text string) (from, to int) {
	line, _, _ := strings.Cut(text, "\n")
	if text[0] == '\'' {
		from, to = captured(loginInQuotedFlag(), text)
	} else {
		from, to = captured(loginAfterFlag(), line)
	}
	if from == to && strings.Contains(before, "lftp") { // Other programs, such as pgrep, take a list of users.
		from, to = captured(loginOfLFTP(), line)
	}
	if strings.Trim(text[from:to], ":") == "" {
		from, to = captured(tokenAfterFlag(), line)
		// The colon may also belong to an error, as in "journalctl -u kubelet: exit status 1".
		if !strings.Contains(before, "curl") && !longToken().MatchString(text[from:to]) {
			return 0, 0
		}
	}
	if from == to || isNoLogin(before, text) {
		return 0, 0
	}
	return from, to
}

// captured returns the place of the first group that has matched. The place is empty if none has.
func captured(expression *regexp.Regexp, text string) (from, to int) {
	return firstGroup(expression.FindStringSubmatchIndex(text))
}

func firstGroup(match []int) (from, to int) {
	for group := 2; group < len(match); group += 2 {
		if match[group] >= 0 {
			return match[group], match[group+1]
		}
	}
	return 0, 0
}
