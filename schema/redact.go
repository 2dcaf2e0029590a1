package schema

import (
	"strings"

	"certbook/schema/lazy"
)

// Redact is [Scrub] for a text that is shown or logged. It also hides the password in a URL, in the header
// Authorization, and after a flag such as curl's -u. It returns the values that it has hidden.
//
// Scrub leaves these forms alone, because a file is refused if Scrub finds something in it.
func Redact(key, text string) (clean string, hidden []string) {
	hide := func(value string) string {
		hidden = append(hidden, value)
		return redacted
	}
	if strings.Contains(text, ":") {
		text = replaceLogins(text, hide)
	}
	clean = replaceSecrets(key, text, hide)
	return clean, hidden
}

// These are the parts of the expressions below, in which each group captures a password.
const (
	loginFlag   = `(?:-[a-zA-Z]{0,5}[uU]|--(?:proxy-)?user|--creds)`
	loginName   = `[\pL\d_.@\\${}-]*(?:\b\+[\w.@-]+)?:`
	nestedQuote = `'\\''` // This is a single quote in a word that is itself in single quotes.

	untilSingleQuote = `((?:` + nestedQuote + `|[^'])*)`
	untilEndOfWord   = `((?:` + nestedQuote + `.*?` + nestedQuote + `|"[^"\s,\]][^"]*"|[^\s'";&|])+|'[^']*')`
)

var (
	// loginInURL only accepts a slash in a password that does not begin like a port.
	loginInURL = lazy.Regexp(`^://[^\s/:"\[]*:(?:([^\s/"]+)|([^\s"@\d$][^\s"@]*))@`)

	loginAfterFlag = lazy.Regexp(`^(?:` + loginFlag + `(?:=|["']?,?\s+)|-u)(?:` +
		nestedQuote + loginName + `(.*?)` + nestedQuote +
		`|'` + loginName + untilSingleQuote +
		`|"` + loginName + `((?:\\.|[^"\\])*)` +
		`|` + loginName + untilEndOfWord + `)`)

	// loginInQuotedFlag matches a word such as '--user=ops:two words'.
	loginInQuotedFlag = lazy.Regexp(`^'(?:-u|--(?:proxy-)?user=)` + loginName + untilSingleQuote)

	loginInHeader = lazy.Regexp(`(?i)^authorization: ?(?:basic|bearer|token|apikey) ([\w.~+/-]+=*)`)

	// noPassword matches what stands in the place of a password without being one: a variable of a shell or a playbook,
	// the rest of a URL, a port with a query, or the tag of an image.
	noPassword = lazy.Regexp(`^(?:"?\$(?:[{(]|[A-Z_][A-Z_\d]*(?:[\s"'@]|$))|//|\d+[?,]|[\w.-]+@sha256:)`)
)

// The flags -u and --user are not always followed by a login. These expressions are for [takesLogin].
var (
	earlierCommands = lazy.Regexp(`(?s)^.*(?:; |&& |\| |[^\\]\n)`)

	programWithLogin = lazy.Regexp(`(?i)(?:curl|etcdctl)\b|\bctr .*\b(?:pull|push|fetch) `)

	// programWithoutLogin matches a command up to a flag for a Kubernetes user, a user and a group, a time or a remote path.
	programWithoutLogin = lazy.Regexp(`\b(?:` +
		`(?:kubectl|certbook)` + plainWords + ` (?:config|kubeconfig|create|set|auth|get|apply|delete)` + plainWords +
		`|(?:date|rsync|chpst|(?:docker|podman|nerdctl) (?:run|exec|create))(?: -\S+(?: \S*[/=]\S*)?)*) $`)

	// flagWithName matches a flag with a value such as system:node:m1, oidc:jane@example.org or 1000:1000.
	flagWithName = lazy.Regexp(`^'?(?:-\w*[uU]|--user)\W*(?:(?:system|oidc):[a-z][a-z\d:.@${}-]*|\d+:\d+)[:,\]'\\]*$`)
)

// plainWords matches arguments that cannot begin another command, as -- and quotes can.
const plainWords = `(?: +-{0,2}[\w/.][^\s'"();|&]*)*`

// takesLogin reports whether a flag with a value NAME:WORD has a password. The program in the text before it decides.
// An unknown program may be a script that calls curl, so its value is only shown if that is plainly a user.
func takesLogin(before, flagWithValue string) bool {
	command := earlierCommands().ReplaceAllString(before, "")
	if programWithLogin().MatchString(command) {
		return true
	}
	return !programWithoutLogin().MatchString(command) && !flagWithName().MatchString(flagWithValue)
}

// replaceLogins replaces the password of each login in a URL, in a header or after a flag.
func replaceLogins(text string, replace func(string) string) string {
	var out strings.Builder
	done := 0 // The text before this offset has been written to out.
	for at := 0; at < len(text); at = max(at+1, done) {
		from, to := passwordAt(text, at)
		if from == to {
			continue
		}
		password := strings.TrimRight(text[from:to], ":,]") // An error or a list may go on after the command.
		if !isHarmless(password) && !noPassword().MatchString(text[from:]) {
			out.WriteString(text[done:from] + replace(password))
			done = from + len(password)
		}
	}
	return out.String() + text[done:]
}

// passwordAt returns the place of the password of a login that begins at an offset. The place is empty if none does.
func passwordAt(text string, at int) (from, to int) {
	const longestLogin, longestCommand = 1000, 600
	rest := text[at:min(len(text), at+longestLogin)]
	var match []int
	switch {
	case strings.HasPrefix(rest, "://"):
		match = loginInURL().FindStringSubmatchIndex(rest)
	case strings.HasPrefix(rest[1:], "uthorization:"): // The name of a header may begin in either case.
		match = loginInHeader().FindStringSubmatchIndex(rest)
	case strings.HasPrefix(rest, "'-"):
		match = loginInQuotedFlag().FindStringSubmatchIndex(rest)
	case rest[0] == '-' && (at == 0 || !inWord[text[at-1]]):
		line, _, _ := strings.Cut(rest, "\n")
		match = loginAfterFlag().FindStringSubmatchIndex(line)
	}
	isFlag := rest[0] == '-' || rest[0] == '\''
	if match != nil && isFlag && !takesLogin(text[max(0, at-longestCommand):at], rest[:match[1]]) {
		return 0, 0
	}
	for group := 2; group < len(match); group += 2 {
		if match[group] >= 0 {
			return at + match[group], at + match[group+1]
		}
	}
	return 0, 0
}
