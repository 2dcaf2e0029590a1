package main

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/cmd/internal/fleet"
)

func TestWorkerAcceptsOnlyPlainValuesOfAllowedVariables(t *testing.T) {
	s := &site{variables: []string{"stage", "cas", "password"}}
	assert.NoError(t, s.acceptVariables([]string{"stage=drop", "cas=[ca, etcd-ca]"}))
	for flag, want := range map[string]string{
		"force=true":               "not among those of --allow-set",
		"stage.more=1":             "not among those of --allow-set",
		"stage":                    "want NAME=VALUE",
		"stage=ops:REDACTED":       "put the real value there",
		"password=hunter2":         "looks like a secret",
		"stage=${secrets.token}":   "has an expression",
		`cas=["\x24{vars.other}"]`: "has an expression",
	} {
		assert.ErrorContains(t, s.acceptVariables([]string{"stage=sign", flag}), want, flag)
	}
}

func TestOnlyANewRolloutRefusesThePasswordsOfTheExamples(t *testing.T) {
	for name, value := range map[string]string{
		"webhook": "https://chat.example.net/T0KEN", "haproxy_login": "ops:hunter2", "servicenow_login": "ops:hunter2",
	} {
		set := []string{name + "=" + value}
		_, err := order{Playbook: defaultPlaybook, Set: set}.load("fleet.yaml")
		assert.ErrorContains(t, err, "--set "+name+" looks like a secret")
		assert.NoError(t, (&site{variables: []string{name}}).acceptVariables(set))
	}
}

func TestSuggestedStartHasNoPasswords(t *testing.T) {
	s := state{Rollout: &fleet.Rollout{Playbook: defaultPlaybook}, Set: []string{"lb=https://ops:hunter2@lb/", "login=ops:hunter3", "log=all"}}
	s.keepRedacted(resultOf(fleet.Report{RedactedSet: []string{"login=ops:REDACTED"}}, fleet.Wave{}).RedactedSet)
	s.keepRedacted(nil) // Another cluster does not use that variable.
	assert.Equal(t, []string{"--set", "lb=https://ops:REDACTED@lb/", "--set", "login=ops:REDACTED", "--set", "log=all"}, s.startFlags())
	assert.NoError(t, checkVariables(s.Set), "schedules of earlier releases may have such values")
}
