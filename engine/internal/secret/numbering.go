package secret

import (
	"strings"

	"certbook/schema"
	"certbook/schema/lazy"
)

// The logs of 0.13.0 refer to a password by its number among those of its source; see outputs.go. That release took
// other values of -u and --user for logins than this one does. With today's rules, the number in such a log could
// stand for another value. So the numbers follow the rules in this file, which must not change.

var (
	// flagWithValue matches a flag whose value some release takes for a login. Its groups are the flag with an opening
	// quote, and the flag's first dash.
	flagWithValue = lazy.Regexp(`(?:^|[^\w.-])('?(-)(?:[a-zA-Z]{0,5}[uU]|-(?:proxy-)?user|-(?:[a-z]+-)?creds))(?:["']?,?\s+)?\S*[:,%]`)

	numberedLogin = lazy.Regexp(`^'?(?:(?:-[a-zA-Z]{0,5}[uU]|--(?:proxy-)?user|--creds)(?:=|["']?,?\s+)|-u)` +
		`(?:'\\''|["'])?[\pL\d_.@\\${}-]*(?:\b\+[\w.@-]+)?:[^\s;&|]`)

	earlierCommands  = lazy.Regexp(`(?s)^.*(?:; |&& |\| |[^\\]\n)`)
	programWithLogin = lazy.Regexp(`(?i)(?:curl|etcdctl)\b|\bctr .*\b(?:pull|push|fetch) `)

	programWithoutLogin = lazy.Regexp(`\b(?:` +
		`(?:kubectl|certbook)` + plainWords + ` (?:config|kubeconfig|create|set|auth|get|apply|delete)` + plainWords +
		`|(?:date|rsync|chpst|(?:docker|podman|nerdctl) (?:run|exec|create))(?: -\S+(?: \S*[/=]\S*)?)*) $`)

	flagWithName = lazy.Regexp(`^'?(?:-\w*[uU]|--user)\W*(?:(?:system|oidc):[a-z][a-z\d:.@${}-]*|\d+:\d+)[:,\]'\\]*(?:[\s";&|]|$)`)
)

const plainWords = `(?: +-{0,2}[\w/.][^\s'"();|&]*)*`

// numberedPasswordsIn returns the passwords that 0.13.0 has found in a text, in its order.
func numberedPasswordsIn(source, key, text string) []password {
	found := passwordsIn(source, key, withNumberedLogins(text), schema.RedactLogins)
	for _, p := range found {
		if !strings.Contains(text, p.text) { // What looked like a flag is a part of this password.
			return passwordsIn(source, key, text, schema.RedactLogins)
		}
	}
	return found
}

// withNumberedLogins rewrites a text so that [schema.RedactLogins] finds exactly the logins that have a number. Each of those
// gets a command of its own, and every other flag loses its dash.
func withNumberedLogins(text string) string {
	if !strings.Contains(text, "-") || !strings.ContainsAny(text, ":,%") {
		return text
	}
	var out strings.Builder
	done := 0
	for _, match := range flagWithValue().FindAllStringSubmatchIndex(text, -1) {
		flag, dash := match[2], match[4]
		if isNumberedLogin(text[:flag], text[flag:]) {
			out.WriteString(text[done:flag] + "; curl ")
			done = flag
		} else {
			out.WriteString(text[done:dash] + "_")
			done = dash + 1
		}
	}
	return out.String() + text[done:]
}

// isNumberedLogin reports whether 0.13.0 took the flag at the start of a text for a login. before precedes that text.
func isNumberedLogin(before, text string) bool {
	const longestCommand = 600
	if !numberedLogin().MatchString(text) {
		return false
	}
	command := earlierCommands().ReplaceAllString(before[max(0, len(before)-longestCommand):], "")
	if programWithLogin().MatchString(command) {
		return true
	}
	return !programWithoutLogin().MatchString(command) && !flagWithName().MatchString(text)
}
