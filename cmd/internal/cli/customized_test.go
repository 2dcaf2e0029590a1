package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// customized is a sandbox whose first master has a fake kubectl, and a server that stands for
// all others. Both record what they are told.
type customized struct {
	dir, inventory string
	server         string // its URL
	env            []string
	site           string   // an overlay with the addresses of that server
	examples       []string // the overlays of all commands
}

func newCustomized(t *testing.T, examples ...string) customized {
	t.Helper()
	d := start(t, "demo", "--try")
	d.stdout.waits(t, "Ctrl-C stops them.\n")
	t.Cleanup(func() {
		require.NoError(t, d.Process.Signal(syscall.SIGINT))
		require.Zero(t, d.ends(t))
	})
	found := regexp.MustCompile(`(?m)^  export CERTBOOK_SANDBOX=(\S+) .*\n  certbook .* -i (\S+)$`).FindStringSubmatch(d.stdout.String())
	require.NotNil(t, found, d.stdout.String())
	s := customized{dir: found[1], inventory: found[2], examples: examples}
	s.env = append(os.Environ(), "CERTBOOK_SANDBOX="+s.dir, "CERTBOOK_RUN_DIR="+t.TempDir())
	s.program(t, "kubectl", `case "$2" in drain | uncordon) ;; *) exec "${0%/local/bin/*}/bin/kubectl" "$@" ;; esac; note "$2 $3"; [ ! -e "$dir/no-$2" ]`)
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.server = server.URL
	s.site = filepath.Join(s.dir, "site.yaml")
	text := fmt.Sprintf("version: 1\nname: site\nvars: {webhook: %s/T0KEN, alertmanager: %[1]s}\n", server.URL)
	require.NoError(t, os.WriteFile(s.site, []byte(text), 0o600))
	return s
}

// program installs a shell script on the first master.
func (s customized) program(t *testing.T, name, body string) {
	t.Helper()
	file := filepath.Join(s.dir, "m1/usr/local/bin", name)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	text := "#!/bin/sh\ndir=" + s.dir + "\nnote() { echo \"$*\" >> \"$dir/calls\"; }\n" + body + "\n"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o755))
}

// serve is a chat channel and the APIs of Alertmanager, HAProxy and ServiceNow.
func (s customized) serve(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Text             string
		AdminState       string `json:"admin_state"`
		StartsAt, EndsAt time.Time
		Matchers         []struct{ Name, Value string }
	}
	call := r.Method + " " + r.URL.Path
	if r.Method == http.MethodPost || r.Method == http.MethodPut {
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			call = err.Error()
		}
	}
	switch call {
	case "POST /T0KEN":
		call = strings.TrimPrefix(body.Text[:strings.Index(body.Text, ", run ")], "certbook: ")
		if _, err := os.Stat(filepath.Join(s.dir, "no-chat")); err == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	case "POST /api/v2/silences":
		call = fmt.Sprintf("silence %s for %s", body.Matchers[0].Value, body.EndsAt.Sub(body.StartsAt))
		fmt.Fprint(w, `{"silenceID":"1-2"}`)
	case "PUT /v3/services/haproxy/runtime/backends/kube-apiserver/servers/m1":
		call = "load balancer: " + body.AdminState
		if _, err := os.Stat(filepath.Join(s.dir, "no-haproxy")); err == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	case "GET /api/now/table/change_request":
		call = "change " + r.URL.Query().Get("number")
		fmt.Fprint(w, map[string]string{"change CHG1": `{"result":[{"state":"-4"}]}`, "change CHG2": `{"result":[{"state":"-1"}]}`, "change none": `{"result":[]}`}[call])
	}
	if user, password, ok := r.BasicAuth(); ok {
		call += " as " + user + " " + password
	}
	calls, err := os.OpenFile(filepath.Join(s.dir, "calls"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		fmt.Fprintln(calls, call)
		_ = calls.Close() // the test misses the line if that fails
	}
}

// breaks makes something fail, or work again.
func (s customized) breaks(t *testing.T, what string, broken bool) {
	t.Helper()
	file := filepath.Join(s.dir, "no-"+what)
	if !broken {
		require.NoError(t, os.Remove(file))
		return
	}
	require.NoError(t, os.WriteFile(file, nil, 0o600))
}
