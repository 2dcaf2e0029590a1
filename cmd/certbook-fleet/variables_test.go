package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWorkerAcceptsOnlyPlainValuesOfAllowedVariables(t *testing.T) {
	s := &site{variables: []string{"stage", "cas", "password"}}
	assert.NoError(t, s.acceptVariables([]string{"stage=drop", "cas=[ca, etcd-ca]"}))
	for flag, want := range map[string]string{
		"force=true":               "not among those of --allow-set",
		"stage.more=1":             "not among those of --allow-set",
		"stage":                    "want NAME=VALUE",
		"password=hunter2":         "looks like a secret",
		"stage=${secrets.token}":   "has an expression",
		`cas=["\x24{vars.other}"]`: "has an expression",
	} {
		assert.ErrorContains(t, s.acceptVariables([]string{"stage=sign", flag}), want, flag)
	}
}
