package secret_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/engine/internal/secret"
)

func TestLoginsAreHiddenWithoutTheirNeighbors(t *testing.T) {
	var s secret.Set
	for name, value := range map[string]string{
		"login":   "operator:Plum7",
		"short":   "root:m1",
		"header":  "Basic b3BzOlBlYXI4", // ops:Pear8
		"same":    "admin:admin",
		"example": "certbook:secret",
		"escaped": "Kiwi%401",
		"webhook": "https://chat.example.net/kube-apiserver/Ch7secretC",
	} {
		s.AddLogins(name, value, []string{"admin:overridden", value})
	}
	for text, want := range map[string]string{
		"Basic b3BlcmF0b3I6UGx1bTc= is wrong":     "Basic REDACTED is wrong",
		"operator has used Plum7":                 "operator has used REDACTED",
		"root%3Am1 on m1 as root":                 "REDACTED on m1 as root",
		"admin has a secret for admin:admin":      "admin has a secret for REDACTED",
		"Pear8, Kiwi@1":                           "REDACTED, REDACTED",
		"chat.example.net: kube-apiserver is up":  "chat.example.net: kube-apiserver is up",
		"cannot serve /kube-apiserver/Ch7secretC": "cannot serve /kube-apiserver/REDACTED",
		"the default is overridden":               "the default is overridden",
	} {
		clean, _ := s.CleanProse("", text)
		assert.Equal(t, want, clean)
	}
}

func TestLoginLeavesTheReferencesOfOlderLogsAlone(t *testing.T) {
	var s secret.Set
	s.AddLogins("lb", "sshpass -p Plum7 ops:Pear8", []string{"ops:Pear8"})
	s.AddVariable("lb", "sshpass -p Plum7 ops:Pear8")
	logged := map[string]any{"stdout in parts": []any{"", "vars.lb.more#1", ""}}
	assert.Equal(t, map[string]any{"stdout": "Plum7"}, s.JoinOutputs(logged))
}
