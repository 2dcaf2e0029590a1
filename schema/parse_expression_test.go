package schema_test

import (
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestUnquotedExpressionsGetAdvice(t *testing.T) {
	for text, isAdvised := range map[string]bool{
		`a: ${vars.loud ? "YES" : "yes"}`:          true,
		`a: is ${vars.loud ? 1 : 2} now`:           true,
		`a: vars.loud ? true : false`:              true,
		`a: {message: ${vars.loud ? 1 : 2}}`:       true,
		`a: [echo, ${host.name}]`:                  true,
		`a: ${map(hosts, ({name: .name}))}`:        true,
		`a: "${vars.loud ? "YES" : "yes"}"`:        true,
		"a:\n  - ${vars.loud ? 1 : 2}":             true,
		"a: ${host.name}\n   b: 1":                 false,
		"a: '${vars.loud ? 1 : 2}'\n  b: [1\nc: 2": false,
	} {
		_, err := schema.ParseOverlay(&schema.Source{Name: "o.yaml", Data: []byte("version: 1\nvars:\n  " + strings.ReplaceAll(text, "\n", "\n  ") + "\n")})
		require.Error(t, err, text)
		require.Equal(t, isAdvised, strings.Contains(err.Error(), "put single quotes around"), "%s: %v", text, err)
	}
}
