package secret_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/engine/internal/secret"
)

func TestPasswordsAreHiddenWithoutGarblingOtherText(t *testing.T) {
	var s secret.Set
	s.AddVariable("lb", map[string]any{"password": "hunter2!", "user": "operator"})
	s.AddVariable("db_password", "admin")
	s.AddVariable("pin_password", 1)
	s.AddVariable("door_password", 4711)
	s.AddCommand("", "curl -u 'ops:two words' lb; echo token: expired")
	for text, want := range map[string]string{
		"login operator xhunter2%21":     "login operator xREDACTED",
		"Basic b3BzOmh1bnRlcjIh":         "Basic REDACTED",
		"mysql -padmin; login admin.":    "mysql -pREDACTED; login REDACTED.",
		"refused: two words":             "refused: REDACTED",
		"open 4711 in 147110 ms":         "open REDACTED in 147110 ms",
		"m1: 1 admin.conf has expired":   "m1: 1 admin.conf has expired",
		"kubernetes-admin, /home/admin/": "kubernetes-admin, /home/admin/",
	} {
		clean, _ := s.Clone().CleanProse("", text)
		assert.Equal(t, want, clean)
	}
	assert.False(t, s.Contains("hunter2!"), "a command may still have a password")
}

func TestOutputWithAPasswordIsRestoredFromTheDocuments(t *testing.T) {
	var compiled secret.Set
	compiled.AddVariable("tls_secret", "ingress-tls")
	compiled.AddVariable("tls_secret", "ingress-tls-m2")
	compiled.AddCommand("steps.login", "curl -u ops:hunter2 lb")
	run := compiled.Clone()
	run.AddCommand("", "curl -u ops:late-Word lb")
	for text, isKept := range map[string]bool{
		"no such value":                       true,
		"secret/ingress-tls created\n":        true,
		"ingress-tls-m2 REDACTED ingress-tls": true,
		"https://ops:hunter2@lb/":             true,
		"ingress-tls late-Word":               false,
		"ingress-tls aHVudGVyMg==":            false,
		"password: hunter2-and-more":          false,
	} {
		outputs := map[string]any{"rc": 0, "stdout": text}
		logged := run.SplitOutputs(outputs)
		assert.NotRegexp(t, "ingress|hunter2|late|aHVud|more", logged)
		if !isKept {
			delete(outputs, "stdout")
		}
		assert.Equal(t, outputs, compiled.JoinOutputs(logged))
	}
	assert.Empty(t, new(secret.Set).JoinOutputs(run.SplitOutputs(map[string]any{"stdout": "hunter2"})), "other documents")
}

func TestOnlyVariablesThatAreHiddenByNameAreNamed(t *testing.T) {
	var s secret.Set
	s.AddVariable("ingress", map[string]any{"secret": "ingress-tls"})
	s.AddVariable("lb_password", "hunter2")
	s.AddVariable("lb", "https://ops:Plum7@lb/")
	assert.Equal(t, []string{"ingress.secret"}, s.HiddenVariables("curl -u ops:hunter2 lb/ingress-tls Plum7"))
}

func TestMarkInAFlagIsNotSearchedAgain(t *testing.T) {
	var s secret.Set
	s.Add("DACT")
	s.AddVariable("password", "ACTED")
	clean, found := s.CleanFlag("word=DACT")
	assert.Equal(t, "word=REDACTED", clean)
	assert.Equal(t, 1, found)
}
