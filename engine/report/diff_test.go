package report_test

import (
	"bytes"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

// TestFiles checks how changes of files are shown: hosts that agree share an entry, and text from
// hosts is harmless.
func TestFiles(t *testing.T) {
	hosts := []string{"m1", "m2"}
	rep := planReport(hosts, serially("p", hosts))
	config := func(user, value string) string {
		return "users:\n- name: " + user + "\n  client-certificate-data: " + strings.Repeat(value, 80) + "\n  client-key-data: REDACTED\n"
	}
	for i, host := range hosts {
		rep.Steps[host] = []*engine.StepReport{{Play: "p", ID: "s", Status: engine.StatusPlanned, Changes: []engine.Change{
			{Subject: "/etc", Path: "/backup/etc", To: "copied"},
			{Subject: "apiserver", Path: "/pki/apiserver.crt", From: "due", To: "renewed", Before: map[string]string{"serial": []string{"0a", "0b"}[i], "not_after": "2027-01-01T00:00:00Z"}},
			{Subject: "/root/.kube/config", Path: "/root/.kube/config", From: "has another certificate", To: "as in admin.conf", Before: map[string]string{"sha256": strings.Repeat("12", 32)},
				Content: &engine.Content{Old: config("admin", "x"), New: config("admin", "y")}},
			{Subject: "/etc/app", From: "missing", To: "file"},
		}}}
	}
	var out bytes.Buffer
	report.Files(&out, rep, report.Style{Width: 80})
	require.Equal(t, `
Files:
  m1: /pki/apiserver.crt: serial 0a, expires 2027-01-01T00:00:00Z -> renewed
  m1, m2: /root/.kube/config: sha256 121212121212 -> as in admin.conf
      @@ -1,4 +1,4 @@
       users:
       - name: admin
      -  client-certificate-data: (80 characters, sha256 d929cdeea7e6)
      +  client-certificate-data: (80 characters, sha256 e87305875552)
         client-key-data: REDACTED
  m1, m2: /etc/app: missing -> file
  m2: /pki/apiserver.crt: serial 0b, expires 2027-01-01T00:00:00Z -> renewed
`, out.String())

	for _, steps := range rep.Steps {
		steps[0].Changes = []engine.Change{{Subject: hostile, Path: hostile, From: hostile, To: hostile, Content: &engine.Content{Old: "a", New: hostile}}}
	}
	out.Reset()
	report.Files(&out, rep, report.Style{})
	require.Contains(t, out.String(), "+b?[2J??0;x?cod\n")
	require.NotRegexp(t, `[^\n\x20-\x7e]`, out.String())
}
