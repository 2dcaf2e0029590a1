//go:build full

package host

import (
	"cmp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

// spellings returns the names that match the list of secret names, with a prefix.
func spellings() []string {
	var names []string
	for name := range strings.SplitSeq(schema.SecretNames, "|") {
		for _, between := range []string{"", "-", "_"} {
			names = append(names, "x"+strings.NewReplacer("[-_]?", between, "[-_]", cmp.Or(between, "_"), "[.]", ".").Replace(name))
		}
	}
	return names
}

// TestSecretNames checks that all functions that remove secrets agree: Scrub, which is
// used for messages and the log, Redact, and its counterpart in awk on the hosts.
func TestSecretNames(t *testing.T) {
	secret := append(spellings(),
		"token", "auth-token", "bearer-token", "BearerToken", "bootstrapToken", "refresh_token", "ETCD_INITIAL_CLUSTER_TOKEN",
		"secret", "client-secret", "clientSecret", "secretKey", "AWS_SECRET_ACCESS_KEY",
		"password", "sudo_password", "smtpPassword", "PGPASSWORD", "passwd", "passphrase", "key_passphrase", "keyPassphrase", "ansible_become_pass", "sudoPass", "DB_PASS",
		"private-key", "private_key", "privateKey", "certificate-key", "certificateKey", "client-key-data", "clientKeyData", "tls.key")
	public := []string{"tokenFile", "token-auth-file", "secretName", "password_file", "tls-private-key-file", "client-certificate-data", "client-key", "keys", "passes"}
	forms := map[string]string{
		"YAML":                    "a:\n  NAME: VALUE\n  next: 1\n",
		"quoted YAML":             "a:\n- 'NAME': \"VALUE\" # x\n  next: 1\n",
		"YAML in flow style":      "a: {x: y, NAME: VALUE, next: 1}\n",
		"JSON":                    `{"x":"y","NAME":"VALUE","next":1}` + "\n",
		"indented JSON":           "{\n  \"NAME\": \"VALUE\",\n  \"next\": 1\n}\n",
		"TOML":                    "NAME = \"VALUE\"\nnext = 1\n",
		"flag":                    "- --NAME=VALUE\n- --next=1\n",
		"flag and value":          "ExecStart=/x --NAME VALUE --next 1\n",
		"flag of a unit":          "ExecStart=/x --NAME=VALUE --next=1\n",
		"flag on a line":          "ExecStart=/x \\\n  --NAME=VALUE \\\n  --next=1\n",
		"flag in JSON":            `["x","--NAME=VALUE","--next=1"]` + "\n",
		"flag in flow style":      "[x, --NAME=VALUE, --next=1]\n",
		"flag in a variable":      "ARGS=\"--x=y --NAME=VALUE --next=1\"\n",
		"last flag":               "ARGS='--x=y --NAME=VALUE' next=1\n",
		"environment":             "NAME=VALUE\nnext=1\n",
		"environment of a unit":   "Environment=\"NAME=VALUE\" \"next=1\"\n",
		"unquoted environment":    "Environment=NAME=VALUE next=1\n",
		"several words in quotes": "Environment='NAME=VALUE and VALUE' 'next=1'\n",
	}
	readers := map[string]func(string) string{
		"Scrub":  func(text string) string { text, _ = schema.Scrub("", text); return text },
		"Redact": func(text string) string { out, _ := Redact([]byte(text)); return string(out) },
	}
	for _, awk := range awks(t) {
		readers[awk] = func(text string) string { return string(awkRedact(t, awk, []byte(text))) }
	}
	all := func(form string, names []string) string {
		var b strings.Builder
		for _, name := range names {
			b.WriteString(strings.NewReplacer("NAME", name, "VALUE", "hunter2").Replace(form) + "---\n")
		}
		return b.String()
	}
	for form, text := range forms {
		for reader, read := range readers {
			t.Run(form+"/"+reader, func(t *testing.T) {
				if reader == "Scrub" && form == "several words in quotes" {
					return // in a message a value ends at a space
				}
				got := read(all(text, secret))
				require.NotContains(t, got, "hunter2")
				require.Equal(t, len(secret), strings.Count(got, "next"), got)
				require.Equal(t, all(text, public), read(all(text, public)))
			})
		}
	}
	for _, name := range secret {
		clean, _ := schema.Scrub(name, "hunter2")
		require.Equal(t, "REDACTED", clean, name)
	}
}
