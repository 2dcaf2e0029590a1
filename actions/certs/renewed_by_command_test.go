package certs

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/engine"
)

func TestRenewalsByCommandsAreFoundByComparingChecks(t *testing.T) {
	const soon, late, path = "2027-01-01T00:00:00Z", "2028-01-01T00:00:00Z", "/pki/apiserver.crt"
	check := func(serial, notAfter string) engine.StepReport {
		return engine.StepReport{Outputs: Expiry{Certificates: []Certificate{
			{Name: "unmanaged", NotAfter: notAfter},
			{Name: "only-in-" + serial, Renewable: true, NotAfter: notAfter},
			{Name: "apiserver", Path: path, Renewable: true, Serial: serial, SHA256: "aa", Subject: "CN=api", NotAfter: notAfter},
		}}}
	}
	before, after := check("1", soon), check("2", late)
	discarded := before
	discarded.Discarded = true
	command := engine.StepReport{Object: "command", Status: engine.StatusChanged}
	skipped := engine.StepReport{Object: "command", Status: engine.StatusSkipped}
	other := engine.StepReport{Status: engine.StatusChanged, Done: []engine.Change{{Subject: "motd", Path: "/motd"}}}
	byName := engine.StepReport{Status: engine.StatusChanged, Done: []engine.Change{{Subject: "apiserver"}}}
	byPath := engine.StepReport{Status: engine.StatusChanged, Changes: []engine.Change{{Path: path}}}
	renewal := []engine.Change{{
		Subject: "apiserver", Path: path, From: soon, To: late,
		Before: map[string]string{"serial": "1", "sha256": "aa", "subject": "CN=api", "not_after": soon},
		After:  map[string]string{"serial": "2", "sha256": "aa", "subject": "CN=api", "not_after": late},
	}}

	type steps = []engine.StepReport
	for name, tc := range map[string]struct {
		steps   steps
		isFound bool
	}{
		"a command has renewed it":      {steps{before, command, other, after}, true},
		"a check lies in between":       {steps{before, command, after, after}, true},
		"the command has left it":       {steps{before, command, before}, false},
		"it expires earlier":            {steps{after, command, before}, false},
		"no command has run":            {steps{before, skipped, other, after}, false},
		"there is only one check":       {steps{command, after}, false},
		"the first check was discarded": {steps{discarded, command, after}, false},
		"a step has named it":           {steps{before, byName, command, after}, false},
		"a step has named its file":     {steps{before, byPath, command, after}, false},
	} {
		var reports []*engine.StepReport
		for i := range tc.steps {
			reports = append(reports, &tc.steps[i])
		}
		noteRenewalsByCommands(reports)
		if done := reports[len(reports)-1].Done; tc.isFound {
			assert.Equal(t, renewal, done, name)
		} else {
			assert.Empty(t, done, name)
		}
	}
}
