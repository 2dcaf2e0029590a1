package secret_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/engine/internal/secret"
)

func TestWhichValuesOfVariablesAreHiddenElsewhere(t *testing.T) {
	for name, c := range map[string]struct {
		variable string
		value    any
		word     string
		isHidden bool
	}{
		"four characters":          {"password", "Ab1!", "Ab1!", true},
		"three characters":         {"password", "Ab1", "Ab1", false},
		"three long characters":    {"password", "äöü", "äöü", false},
		"an ordinary name":         {"tls_secret_name", "ingress-tls", "ingress-tls", false},
		"the last item of a list":  {"token", []any{"Plum7", "Pear8"}, "Pear8", true},
		"a mapping in a list":      {"users", []any{map[string]any{"password": "Plum7"}}, "Plum7", true},
		"the last key":             {"lb", map[string]any{"host": "lb", "token": "Plum7"}, "Plum7", true},
		"a URL":                    {"lb", "https://ops:Plum7@lb/", "Plum7", true},
		"the second of two":        {"flags", "--token Plum7 --password Pear8", "Pear8", true},
		"a line of a file":         {"password", "Plum7\n", "Plum7", true},
		"in quotes":                {"flags", `password="two Words"`, "two Words", true},
		"with an escaped quote":    {"line", `curl -u 'ops:it'\''s' lb`, "it's", true},
		"a word after a colon":     {"text", "token: expired", "expired", false},
		"a password after a colon": {"text", "token: Plum7", "Plum7", true},
		"a word after a sign":      {"text", "token=expired", "expired", true},
		"none":                     {"password", "none", "none", false},
		"unset":                    {"password", "unset", "unset", false},
		"disabled":                 {"password", "disabled", "disabled", false},
		"a variable of a shell":    {"password", "$LOGIN", "$LOGIN", false},
		"a command of a shell":     {"password", "$(cat f)", "$(cat f)", false},
		"only like a placeholder":  {"password", "nonesuch", "nonesuch", true},
	} {
		var s secret.Set
		s.AddVariable(c.variable, c.value)
		want := map[bool]string{true: "REDACTED", false: c.word}[c.isHidden]
		clean, _ := s.CleanProse("", "got "+c.word)
		assert.Equal(t, "got "+want, clean, name)
	}
}

func TestOnlyACommonWordStaysInALongerName(t *testing.T) {
	for password, isCommon := range map[string]bool{
		"elevenchars":  true,
		"twelveletter": false,
		"1234567":      true,
		"12345678":     false,
		"Admin":        false,
	} {
		var s secret.Set
		s.AddVariable("password", password)
		want := map[bool]string{true: password, false: "REDACTED"}[isCommon]
		for _, around := range [][2]string{{"/home/", ""}, {"kube-", ""}, {"a.", ""}, {"", ".conf"}, {"", "-2"}, {"", "/x"}} {
			clean, _ := s.CleanProse("", around[0]+password+around[1])
			assert.Equal(t, around[0]+want+around[1], clean)
		}
	}
}

func TestEachKindOfSecretIsHiddenAndCounted(t *testing.T) {
	var s secret.Set
	s.Add("sealed-Word")
	s.AddVariable("lb_password", "hunter2")
	const text = "a=sealed-Word hunter2 https://ops:Plum7@lb/"

	clean, found := s.CleanProse("", text)
	assert.Equal(t, "a=*** REDACTED https://ops:REDACTED@lb/", clean)
	assert.Equal(t, 3, found)

	clean, found = s.CleanFlag(text)
	assert.Equal(t, "a=REDACTED REDACTED https://ops:REDACTED@lb/", clean, "a later run would take *** for the value")
	assert.Equal(t, 3, found)

	clean, found = s.Clean("", text)
	assert.Equal(t, "a=*** hunter2 https://ops:REDACTED@lb/", clean, "a rollback reads paths and names")
	assert.Equal(t, 2, found)

	clean, _ = s.CleanProse("token", "Pear8")
	assert.Equal(t, "REDACTED", clean)
	assert.EqualError(t, s.CleanError(errors.New("hunter2 is wrong")), "REDACTED is wrong")
}

func TestPasswordsArePassedOnToAnotherSet(t *testing.T) {
	var from, to secret.Set
	from.AddVariable("lb_password", "hunter2")
	to.AddAll(&from)
	to.AddVariable("db_password", "Plum7")

	clean, _ := to.CleanProse("", "hunter2 Plum7")
	assert.Equal(t, "REDACTED REDACTED", clean)
	clean, _ = from.CleanProse("", "hunter2 Plum7")
	assert.Equal(t, "REDACTED Plum7", clean)
}

func TestVariableIsNamedOnlyIfARenameWouldShowIt(t *testing.T) {
	var s secret.Set
	s.Add("sealed-Word")
	s.AddVariable("smtp_password", "sealed-Word")
	s.AddVariable("db_password", "admin")
	s.AddVariable("tls_secret", "ingress-tls")
	assert.Equal(t, []string{"db_password", "tls_secret"}, s.HiddenVariables("admin reads ingress-tls"))
	assert.Empty(t, s.HiddenVariables("admin.conf"), "the word is not hidden there")
	assert.Empty(t, s.HiddenVariables("sealed-Word"), "the value is encrypted")
}
