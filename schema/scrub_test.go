package schema_test

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

// TestExcerptsHideSecrets reports errors on lines with a secret: the line is shown
// without it, and the caret is at the right place.
func TestExcerptsHideSecrets(t *testing.T) {
	const secret = "hunter2"
	for _, c := range []struct{ text, at, want string }{
		{"m1 ansible_ssh_pass=hunter2 x", "x", "m1 ansible_ssh_pass=REDACTED x\n    |                              ^"},
		{"m1 ansible_ssh_pass=hunter2 x", "m1", "m1 ansible_ssh_pass=REDACTED x\n    | ^"},
		{"m1 ansible_ssh_pass=hunter2 x", "ter2", "m1 ansible_ssh_pass=REDACTED x\n    |                         ^"},
		{"{smtp_password: 'hunter2', b: 1}", "b", "{smtp_password: REDACTED, b: 1}\n    |                           ^"},
		{"  sudo_password: >-\n\n    hunter2", secret, "    REDACTED\n    |     ^"},
		{"a:\n  private_key: |\n    first\n    hunter2", secret, "    REDACTED\n    |     ^"},
		{"password: ${vars.hunter}", "vars", "password: ${vars.hunter}\n    |             ^"},
		{"a:\n  password: x\n  b: hunter", "b", "  b: hunter\n    |   ^"},
	} {
		src := &schema.Source{Name: "f", Data: []byte(c.text)}
		before := c.text[:strings.LastIndex(c.text, c.at)]
		line := before[strings.LastIndex(before, "\n")+1:]
		d := schema.Diagnostic{Pos: schema.Pos{Source: src, Line: 1 + strings.Count(before, "\n"), Column: len(line) + 1}, Message: "wrong"}
		_, shown, _ := strings.Cut(d.Error(), " | ")
		require.Equal(t, c.want, shown)
		require.NotContains(t, d.Error(), secret)
	}
}

// TestScrubKnowsMappings finds the secret in a mapping whose own name looks like that
// of a secret.
func TestScrubKnowsMappings(t *testing.T) {
	for text, want := range map[string]string{
		"bootstrapToken:\n  token: hunter2\n  x: y":             "bootstrapToken:\n  token: REDACTED\n  x: y",
		"bootstrapToken: {token: hunter2, x: y}":                "bootstrapToken: {token: REDACTED, x: y}",
		`{"secret":{"secretName":"x"}}`:                         `{"secret":{"secretName":"x"}}`,
		"- secret:\n    secretName: x":                          "- secret:\n    secretName: x",
		"automountServiceAccountToken: false":                   "automountServiceAccountToken: false",
		`add "ops ALL=(root) NOPASSWD: ALL"`:                    `add "ops ALL=(root) NOPASSWD: ALL"`,
		"give --ask-sudo-pass or NOPASSWD":                      "give --ask-sudo-pass or NOPASSWD",
		"--ask-sudo-pass: there is no terminal to ask on":       "--ask-sudo-pass: there is no terminal to ask on",
		"--set smtp_password=hunter2 --sudo-password-file /x/y": "--set smtp_password=REDACTED --sudo-password-file /x/y",
		"AGE-SECRET-KEY-1QQQSYQCYQ5RQWZQFPG9SCRGWPU":            "REDACTED",
	} {
		clean, _ := schema.Scrub("", text)
		require.Equal(t, want, clean)
	}
}

// TestScrubWithinWords finds secrets that begin within a word, and no more of them than their own text.
func TestScrubWithinWords(t *testing.T) {
	const jwt, age = "eyJhbGciOiJI.eyJzdWIiOiIx.c2lnbmF0", "AGE-SECRET-KEY-1QYQSZQGPQ"
	for text, want := range map[string]string{
		"x--token abc y":              "x--token REDACTED y",
		"--ask-token abc":             "--ask-token abc",
		"--ask-Bearer abcdefgh":       "--ask-Bearer REDACTED",
		"x.bearer abcdefgh":           "x.bearer REDACTED",
		"id." + jwt + " z":            "id.REDACTED z",
		"id" + jwt:                    "id" + jwt,
		"a-" + age + "/b":             "a-REDACTED/b",
		"monkey: 1, api_key=a, key=b": "monkey: 1, api_key=REDACTED, key=b",
		"token={token: a}, é-token=b": "token={token: REDACTED}, é-token=REDACTED",
	} {
		clean, _ := schema.Scrub("", text)
		require.Equal(t, want, clean)
	}
}

func BenchmarkScrub(b *testing.B) {
	for name, text := range map[string]string{
		"plain":  "the certificate apiserver ends in 12 days, and kube-apiserver has not read the new one",
		"secret": "curl -H 'Authorization: Bearer abcdefghijklmnop' --password hunter2hunter2 https://10.0.0.1:6443/healthz",
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, found := schema.Scrub("", text); found > 0 != (name == "secret") {
					b.Fatal(found)
				}
			}
		})
	}
}

func TestValueIsSecretByItsKey(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"sudo_password", "hunter2", "REDACTED"},
		{"paſſword", "hunter2", "REDACTED"},
		{"password_file", "/etc/a", "/etc/a"},
		{"password", "", ""},
		{"password", "***", "***"},
		{"password", "null", "null"},
		{"password", "{{", "{{"},
		{"password", "${vars.x}", "${vars.x}"},
	} {
		clean, found := schema.Scrub(c.key, c.value)
		require.Equal(t, c.want, clean)
		require.Equal(t, c.want != c.value, found == 1, c.value)
	}
	_, found := schema.Scrub("password", "REDACTED")
	require.Zero(t, found, "a secret is only counted once")
}

func TestEncodedPEMIsSecretUnlessItHasOnlyCertificates(t *testing.T) {
	const certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	const key = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"
	const other = "-----BEGIN OTHER DATA-----\nAAAA\n-----END OTHER DATA-----\n"
	for text, isSecret := range map[string]bool{certificate: false, key: true, certificate + key: true, other: true} {
		clean, _ := schema.Scrub("", base64.StdEncoding.EncodeToString([]byte(text)))
		require.Equal(t, isSecret, clean == "REDACTED", text)
	}
}

func TestSecretThatLooksLikeTheStartOfAMapping(t *testing.T) {
	for text, want := range map[string]string{
		"password: hunter2:":   "password: REDACTED",
		"password: {hunter2":   "password: REDACTED",
		"password:\n  hunter2": "password:\n  REDACTED",
	} {
		clean, _ := schema.Scrub("", text)
		require.Equal(t, want, clean)
	}
}
