package schema

import (
	"regexp"
	"strings"

	"certbook/schema/lazy"
)

// Some common programs take a password after a flag that says nothing about it, such as -p or -w.

// passwordFlag is such a flag.
type passwordFlag struct {
	keyword    string // A text without it is not searched, which saves time.
	expression func() *regexp.Regexp
}

// These are the parts of the expressions below.
const (
	nextWord   = `["']?,? +`
	otherWords = `,?(?: +[^\s;&|]+)*? +`
)

// passwordFlags has the flags. Where a letter could mean something else, it only counts after its program.
var passwordFlags = []passwordFlag{
	{"pass:", flagWithPassword(`\s-(?:pass(?:in|out|word)?|passcerts)`+nextWord, `pass:`)}, // openssl
	{"keytool", flagWithPassword(`\bkeytool`+otherWords+`-(?:src|dest)?storepass`+nextWord, ``)},
	{"keytool", flagWithPassword(`\bkeytool`+otherWords+`-(?:src|dest)?keypass`+nextWord, ``)},
	{"curl", flagWithPassword(`\bcurl`+otherWords+`(?:-E|--(?:proxy-)?cert)`+nextWord, `[^\s'":]+\.\w+:`)},
	{"sshpass", flagWithPassword(`\bsshpass,? +-p,? *`, ``)},
	{"mysql", flagWithPassword(`(?:`+beforeProgram+`|-- )mysql(?:admin|dump)?`+otherWords+`-p`, ``)},
	{"redis-cli", flagWithPassword(`\bredis-cli`+otherWords+`-a`+nextWord, ``)},
	{"ldap", flagWithPassword(`\bldap(?:add|delete|modify|passwd|search|whoami)`+otherWords+`-w`+nextWord, ``)},
	{"ipmitool", flagWithPassword(`\bipmitool`+otherWords+`-P`+nextWord, ``)},
	{"login", flagWithPassword(`\b(?:docker|podman|nerdctl|skopeo|registry),? login`+otherWords+`-p`+nextWord, ``)},
}

// flagWithPassword returns an expression for a flag, and a word that has a password after a prefix.
func flagWithPassword(flag, prefix string) func() *regexp.Regexp {
	return lazy.Regexp(flag + inAnyQuotes(prefix))
}

// replaceFlagValues replaces the password after each of the passwordFlags.
func replaceFlagValues(text string, replace func(string) string) string {
	for _, flag := range passwordFlags {
		if strings.Contains(text, flag.keyword) {
			text = flag.replaceIn(text, replace)
		}
	}
	return text
}

func (f passwordFlag) replaceIn(text string, replace func(string) string) string {
	var out strings.Builder
	done := 0 // The text before this offset has been written to out.
	for _, match := range f.expression().FindAllStringSubmatchIndex(text, -1) {
		from, to := firstGroup(match)
		if password := passwordIn(text, from, to); password != "" {
			out.WriteString(text[done:from] + replace(password))
			done = from + len(password)
		}
	}
	return out.String() + text[done:]
}
