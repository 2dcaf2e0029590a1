package secret_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/engine/internal/secret"
)

func TestLogRefersToTheSourceOfEachPassword(t *testing.T) {
	var s secret.Set
	s.AddCommand("", "curl -u ops:late-Word lb")
	s.AddVariable("tls_secret", "ingress-tls")
	s.AddVariable("tls_secret", "ingress-tls") // Another host has the same value.
	s.AddVariable("tls_secret", "ingress-tls-m2")
	s.AddVariable("lb", map[string]any{"password": "Plum7"})
	s.AddCommand("steps.login", "curl -u ops:hunter2 lb")
	for text, parts := range map[string][]any{
		"secret/ingress-tls created": {"secret/", "vars.tls_secret#1", " created"},
		"ingress-tls-m2":             {"", "vars.tls_secret#2", ""},
		"hunter2 or Plum7":           {"", "steps.login#1", " or ", "vars.lb.password#1", ""},
		"Plum7Plum7":                 {"", "vars.lb.password#1", "", "vars.lb.password#1", ""},
	} {
		outputs := map[string]any{"stdout": text, "stderr": "none", "rc": 0}
		logged := s.SplitOutputs(outputs)
		assert.Equal(t, map[string]any{"stdout in parts": parts, "stderr": "none", "rc": 0}, logged)
		assert.Equal(t, text, outputs["stdout"], "later steps get the real value")
		assert.Equal(t, outputs, s.JoinOutputs(logged))
		assert.Contains(t, logged, "stdout in parts", "the event stays as it was logged")
	}
}

func TestOutputWithAnEncryptedSecretIsNotLoggedInParts(t *testing.T) {
	var s secret.Set
	s.Add("sealed-Word")
	s.AddVariable("lb_password", "hunter2")
	assert.Empty(t, s.SplitOutputs(map[string]any{"stdout": "hunter2 sealed-Word"}))
}

func TestOneUnknownReferenceLosesOnlyItsOutput(t *testing.T) {
	var s secret.Set
	s.AddVariable("lb_password", "hunter2")
	outputs := s.JoinOutputs(map[string]any{
		"stdout in parts": []any{"", "vars.lb_password#1", " ", "vars.lb_password#2", ""},
		"stderr in parts": []any{"refused ", "vars.lb_password#1", ""},
	})
	assert.Equal(t, map[string]any{"stderr": "refused hunter2"}, outputs)
}

func TestReferencesOfStoredLogsKeepTheirValues(t *testing.T) {
	for line, numbered := range map[string][]string{
		"lbctl -u 1000:1000 --password=Plum7":                  {"Plum7"},
		"lbctl --user oidc:jane --password=Plum7":              {"Plum7"},
		"sudo -u certbook lbctl set -u ops:Kiwi9 --token=Pea5": {"Pea5"},
		"smbclient -U ops%Kiwi9 --password=Plum7":              {"Plum7"},
		"lftp -u ops,Kiwi9 ftp://ops:Plum7@lb/":                {"Plum7"},
		"skopeo copy --dest-creds ops:Kiwi9 --creds ops:Plum7": {"Plum7"},
		"curl -u Kiwi9: --proxy-user ops:Plum7 lb":             {"Plum7"},
		"curl -su 1000:1000 '--user=ops:two words'":            {"1000", "two words"},
		"lbctl --password=Plum+-u%7":                           {"Plum+-u%7"},
		"lbctl -u 'ops:two words' --token=Pea5":                {"two words", "Pea5"},
		"docker run --name lb -u app:apps lb --token=Pea5":     {"apps", "Pea5"},
	} {
		var compiled, s secret.Set
		compiled.AddCommand("steps.a", line)
		s.AddAll(&compiled)
		for i, want := range numbered {
			logged := map[string]any{"stdout in parts": []any{"", fmt.Sprintf("steps.a#%d", i+1), ""}}
			assert.Equal(t, map[string]any{"stdout": want}, s.JoinOutputs(logged), line)
		}
		outputs := map[string]any{"stdout": "1000 jane Kiwi9 Plum7 Pea5 apps"}
		assert.Equal(t, outputs, s.JoinOutputs(s.SplitOutputs(outputs)), line)
	}
}

func TestAPasswordAfterAFlagTakesNoNumberOfAStoredLog(t *testing.T) {
	var s secret.Set
	s.AddVariable("commands", []any{"sshpass -p Plum7 ssh lb", "curl -u ops:Pear8 lb"})
	logged := map[string]any{"stdout in parts": []any{"", "vars.commands#1", ""}}
	assert.Equal(t, map[string]any{"stdout": "Pear8"}, s.JoinOutputs(logged))
}
