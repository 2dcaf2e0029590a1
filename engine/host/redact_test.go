package host

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func encode(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

// redactions returns texts and the expected result of redacting them.
func redactions() map[string][2]string {
	const key = "-----BEGIN RSA PRIVATE KEY-----\nSECRET\nSECRET\n-----END RSA PRIVATE KEY-----\n"
	cert := encode("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
	return map[string][2]string{
		"nothing":               {"a: b\n\n# c\ntokenFile: /x\ntokens: 1\n", "a: b\n\n# c\ntokenFile: /x\ntokens: 1\n"},
		"pem":                   {"a\n" + key + "b\n", "a\nb\n"},
		"pem kinds":             {strings.ReplaceAll(key, "RSA ", "") + strings.ReplaceAll(key, "RSA", "EC") + strings.ReplaceAll(key, "RSA", "OPENSSH") + strings.ReplaceAll(key, "RSA", "ENCRYPTED"), ""},
		"pem without end":       {"a\n-----BEGIN PRIVATE KEY-----\nSECRET\n", "a\n"},
		"pem in a line":         {`{"k": "-----BEGIN PRIVATE KEY-----\nSECRET\n-----END PRIVATE KEY-----\n", "x": 1}`, `{"k": "\n", "x": 1}`},
		"indented pem":          {"x: |\n  -----BEGIN PRIVATE KEY-----\n  SECRET\n  -----END PRIVATE KEY-----\ny: 1\n", "x: |\ny: 1\n"},
		"certificate":           {"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"},
		"block":                 {"  client-key-data: SECRET\n  token: SECRET # x\n  next: 1\n", "  client-key-data: REDACTED\n  token: REDACTED\n  next: 1\n"},
		"quoted":                {"  password: \"a\\\"SECRET\" # x\n  'token': 'it''s SECRET'\n  n: 1\n", "  password: \"REDACTED\" # x\n  'token': 'REDACTED'\n  n: 1\n"},
		"scalar":                {"  client-key-data: |\n    SECRET\n\n    SECRET\n  next: 1\n", "  client-key-data: REDACTED\n  next: 1\n"},
		"folded in a list":      {"- token: >-\n    SECRET\n  next: 1\n", "- token: REDACTED\n  next: 1\n"},
		"value below":           {"  token:\n    SECRET\n  next: 1\n", "  token:\n  next: 1\n"},
		"plain on two lines":    {"  token: SECRET\n    SECRET\n  next: 1\n", "  token: REDACTED\n  next: 1\n"},
		"quoted on two lines":   {"  token: \"SECRET\n    SECRET\"\n  next: 1\n", "  token: \"REDACTED\"\n  next: 1\n"},
		"quoted on three lines": {"  token: \"SECRET\nSECRET\nSECRET\"\n  next: 1\n", "  token: \"REDACTED\"\n  next: 1\n"},
		"two quoted variables":  {"Environment=\"A=b\" \"TOKEN=SECRET\" \"B=c\"\n", "Environment=\"A=b\" \"TOKEN=REDACTED\" \"B=c\"\n"},
		"flow":                  {"user: {client-certificate-data: Q, client-key-data: SECRET, token: SECRET}\n", "user: {client-certificate-data: Q, client-key-data: REDACTED, token: REDACTED}\n"},
		"json":                  {`{"user":{"client-key-data":"SECRET","token" : "SECRET","id-token":null,"x":"y"}}`, `{"user":{"client-key-data":"REDACTED","token" : "REDACTED","id-token":REDACTED,"x":"y"}}`},
		"json on lines":         {"{\n  \"token\": \"SECRET\",\n  \"refresh-token\":\n  \"SECRET\",\n  \"x\": 1\n}\n", "{\n  \"token\": \"REDACTED\",\n  \"refresh-token\":\nREDACTED\n  \"x\": 1\n}\n"},
		"json with a null":      {"{\n  \"token\": null,\n  \"x\": 1\n}\n", "{\n  \"token\": REDACTED,\n  \"x\": 1\n}\n"},
		"json in a string":      {`x: "{\"token\":\"SECRET\"}"`, `x: "{\"token\":REDACTED`},
		"json of a volume":      {"{\n  \"secret\": {\n    \"secretName\": \"x\"\n  }\n}\n", "{\n  \"secret\": {\n    \"secretName\": \"x\"\n  }\n}\n"},
		"empty variable":        {"Environment=\"TOKEN=\" \"B=c\"\n", "Environment=\"TOKEN=\" \"B=c\"\n"},
		"variable":              {"TOKEN=SECRET B=c\n  next\n", "TOKEN=REDACTED B=c\n  next\n"},
		"last variable":         {"B=c TOKEN=SECRET\n      SECRET\nx\n", "B=c TOKEN=REDACTED\nx\n"},
		"last flag":             {"x --token=SECRET\n    --b=c\n", "x --token=REDACTED\n    --b=c\n"},
		"a flag that asks":      {"x --ask-pass me\n", "x --ask-pass me\n"},
		"toml":                  {"password = \"SECRET\"\nuser = \"x\"\n", "password = \"REDACTED\"\nuser = \"x\"\n"},
		"kubeadm":               {"certificateKey: SECRET\nclusterName: x\n", "certificateKey: REDACTED\nclusterName: x\n"},
		"encryption":            {"keys:\n- name: key1\n  secret: SECRET\n", "keys:\n- name: key1\n  secret: REDACTED\n"},
		"encoded":               {"data:\n  tls.crt: " + cert + "\n  other: " + encode(key) + "\n", "data:\n  tls.crt: " + cert + "\n  other: REDACTED\n"},
		"crlf":                  {"token: SECRET\r\nx: 1\r\n", "token: REDACTED\nx: 1\r\n"},
		"many in a line":        {strings.Repeat(`{"token":"SECRET"},`, 600), strings.Repeat(`{"token":"REDACTED"},`, 499) + `{"token":"REDACTED"REDACTED`},
		"other markers first":   {"-----BEGIN A-----BEGIN B-----BEGIN PRIVATE KEY-----SECRET-----END A-----END PRIVATE KEY-----x\n", "-----BEGIN A-----BEGIN Bx\n"},
		"flags in a list":       {"[--token=SECRET,  -a, --token=SECRET , ] \n", "[--token=REDACTED,  -a, --token=REDACTED , ] \n"},
		"no newline":            {"token: SECRET", "token: REDACTED"},
		"empty":                 {"", ""},
	}
}

func TestRedact(t *testing.T) {
	for name, c := range redactions() {
		t.Run(name, func(t *testing.T) {
			got, found := Redact([]byte(c[0]))
			require.Equal(t, c[1], string(got))
			require.Equal(t, c[0] != c[1], found)
			require.NotContains(t, string(got), "SECRET")
			again, _ := Redact(got)
			require.Equal(t, c[1], string(again))
		})
	}
	hidden := "x: " + encode("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----\nAA\n-----END PRIVATE KEY-----\n")
	got, _ := Redact([]byte(hidden))
	require.Equal(t, "x: REDACTED", string(got), "a key behind a certificate")
}

func TestFileThatIsTooIntricateIsNotRead(t *testing.T) {
	dir := t.TempDir()
	certificates := "data: " + encode(strings.Repeat("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", 10_000)) + "\n"
	require.NoError(t, os.WriteFile(dir+"/a", []byte("-----BEGIN "+strings.Repeat("PRIVATE KEY", 90_000)), 0o600))
	require.NoError(t, os.WriteFile(dir+"/b", []byte(certificates), 0o600))
	h, _ := started(t, false)
	files, err := h.ReadFiles(t.Context(), dir+"/*")
	require.NoError(t, err)
	require.Contains(t, files[0].Err, "too long to be searched for secrets")
	require.Len(t, files[1].Data, len(certificates), "a long line in base64 is no problem")
}
