package secret_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/engine/internal/secret"
)

func TestPasswordsAreHiddenWithoutGarblingOtherText(t *testing.T) {
	var s secret.Set
	s.AddPasswords("lb", map[string]any{"password": "hunter2!", "user": "operator"})
	s.AddPasswords("db_password", "admin")
	s.AddPasswords("pin_password", 1)
	s.AddPasswords("door_password", 4711)
	s.AddPasswords("", "curl -u 'ops:two words' lb; echo token: expired")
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
