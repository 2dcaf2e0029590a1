package clitest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine/history"

	"github.com/stretchr/testify/require"
)

// Customized is a sandbox whose first master has a fake kubectl, and a server that stands for
// all others. Both record what they are told.
type Customized struct {
	Dir, Inventory string
	Server         string // its URL
	Env            []string
	Site           string   // an overlay with the addresses of that server
	Examples       []string // the overlays of all commands
}

// NewCustomized starts such a sandbox with 'certbook demo --try', until the test ends.
func NewCustomized(t *testing.T, examples ...string) Customized {
	t.Helper()
	d := Start(t, "demo", "--try")
	d.Out.Waits(t, "Ctrl-C stops them.\n")
	t.Cleanup(func() {
		require.NoError(t, d.Process.Signal(syscall.SIGINT))
		require.Zero(t, d.Ends(t))
	})
	found := regexp.MustCompile(`(?m)^  export CERTBOOK_SANDBOX=(\S+) .*\n  certbook .* -i (\S+)$`).FindStringSubmatch(d.Out.String())
	require.NotNil(t, found, d.Out.String())
	s := Customized{Dir: found[1], Inventory: found[2], Examples: examples}
	s.Env = append(os.Environ(), "CERTBOOK_SANDBOX="+s.Dir, "CERTBOOK_RUN_DIR="+t.TempDir())
	s.Program(t, "kubectl", `
case "$2 $3" in
"get node") [ ! -e "$dir/cordoned" ] || printf true ;;
drain*) note "$2 $3"; touch "$dir/cordoned"; [ ! -e "$dir/no-drain" ] ;;
uncordon*) note "$2 $3"; [ ! -e "$dir/no-uncordon" ] && rm -f "$dir/cordoned" ;;
*) exec "${0%/local/bin/*}/bin/kubectl" "$@" ;;
esac`)
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.Server = server.URL
	s.Site = filepath.Join(s.Dir, "site.yaml")
	text := fmt.Sprintf("version: 1\nname: site\nvars: {webhook: %s/T0KEN, alertmanager: %[1]s}\n", server.URL)
	require.NoError(t, os.WriteFile(s.Site, []byte(text), 0o600))
	return s
}

// Program installs a shell script on the first master.
func (s Customized) Program(t *testing.T, name, body string) {
	t.Helper()
	file := filepath.Join(s.Dir, "m1/usr/local/bin", name)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	text := "#!/bin/sh\ndir=" + s.Dir + "\nnote() { printf '%s\\n' \"$*\" >> \"$dir/calls\"; }\n" + body + "\n"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o755))
}

// serve is a chat channel and the APIs of Alertmanager, HAProxy and ServiceNow.
func (s Customized) serve(w http.ResponseWriter, r *http.Request) {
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
		if _, err := os.Stat(filepath.Join(s.Dir, "no-chat")); err == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	case "POST /api/v2/silences":
		call = fmt.Sprintf("silence %s for %s", body.Matchers[0].Value, body.EndsAt.Sub(body.StartsAt))
		fmt.Fprint(w, `{"silenceID":"1-2"}`)
	case "PUT /v3/services/haproxy/runtime/backends/kube-apiserver/servers/m1":
		call = "load balancer: " + body.AdminState
		if _, err := os.Stat(filepath.Join(s.Dir, "no-haproxy")); err == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if err := os.WriteFile(filepath.Join(s.Dir, "admin_state"), []byte(body.AdminState), 0o600); err != nil {
			call = err.Error()
		}
	case "GET /v3/services/haproxy/runtime/backends/kube-apiserver/servers/m1":
		state, _ := os.ReadFile(filepath.Join(s.Dir, "admin_state")) // There is no file before the first change.
		fmt.Fprintf(w, `{"admin_state":%q}`, cmp.Or(string(state), "ready"))
		return
	case "GET /v3/services/haproxy/runtime/backends/kube-apiserver/servers":
		others, _ := os.ReadFile(filepath.Join(s.Dir, "other_servers")) // A test may replace m2 with this JSON.
		state, _ := os.ReadFile(filepath.Join(s.Dir, "admin_state"))
		if others == nil {
			others = []byte(`,{"name":"m2","admin_state":"ready","operational_state":"up"}`)
		}
		fmt.Fprintf(w, `[{"name":"m1","admin_state":%q,"operational_state":"up"}%s]`, cmp.Or(string(state), "ready"), others)
		return
	case "GET /api/now/table/change_request":
		call = "change " + r.URL.Query().Get("number")
		fmt.Fprint(w, changeRequests(r.URL.Query()))
	}
	if user, password, ok := r.BasicAuth(); ok {
		call += " as " + user + " " + password
	}
	calls, err := os.OpenFile(filepath.Join(s.Dir, "calls"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		fmt.Fprintln(calls, call)
		_ = calls.Close() // the test misses the line if that fails
	}
}

// changeRequests answers as ServiceNow does. CHG1 is not approved, and CHG2 is. For the number "invalid", it ignores
// the filter.
func changeRequests(query url.Values) string {
	var rows []string
	for number, state := range map[string]string{"CHG1": "-4", "CHG2": "-1"} {
		if !strings.EqualFold(query.Get("number"), number) && query.Get("number") != "invalid" {
			continue
		}
		if strings.Contains(query.Get("sysparm_fields"), "number") {
			rows = append(rows, fmt.Sprintf(`{"number":%q,"state":%q}`, number, state))
		} else {
			rows = append(rows, fmt.Sprintf(`{"state":%q}`, state))
		}
	}
	return `{"result":[` + strings.Join(rows, ",") + `]}`
}

// Breaks makes something fail, or work again.
func (s Customized) Breaks(t *testing.T, what string, broken bool) {
	t.Helper()
	file := filepath.Join(s.Dir, "no-"+what)
	if !broken {
		require.NoError(t, os.Remove(file))
		return
	}
	require.NoError(t, os.WriteFile(file, nil, 0o600))
}

// Told returns what programs and servers were told since the last call.
func (s Customized) Told(t *testing.T) []string {
	t.Helper()
	data, _ := os.ReadFile(s.Dir + "/calls") // there is none without calls
	require.NoError(t, os.RemoveAll(s.Dir+"/calls"))
	return strings.Split(strings.TrimSpace(string(data)), "\n")
}

// Runs returns the run directory of the commands that Exits runs.
func (s Customized) Runs() history.Dir { return history.Dir(filepath.Join(s.Dir, "operations")) }

// Exits runs a program, which must have this exit code, and returns its output.
func (s Customized) Exits(t *testing.T, code int, argv ...string) string {
	t.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(slices.Clone(s.Env), "CERTBOOK_RUN_DIR="+string(s.Runs()))
	out, _ := cmd.CombinedOutput() // the exit code says it
	require.Equal(t, code, cmd.ProcessState.ExitCode(), "%s\n%s", cmd, out)
	return string(out)
}

// Files returns the content of the files that renewals change.
func (s Customized) Files(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, dir := range []string{"m1/etc", "m1/root", "m1/var/lib/kubelet/pki", "other/etc", "other/root", "secret"} {
		require.NoError(t, filepath.WalkDir(filepath.Join(s.Dir, dir), func(file string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() { // not every test has all of them
				all[file] = nodetest.Text(t, file)
			}
			return nil
		}))
	}
	return all
}

// ChangedSince returns the names of the files that differ.
func (s Customized) ChangedSince(t *testing.T, before map[string]string) []string {
	t.Helper()
	now := s.Files(t)
	names := slices.AppendSeq(slices.Collect(maps.Keys(now)), maps.Keys(before))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return now[name] == before[name] })
}

// KubeVIP is a static pod that reads admin.conf.
const KubeVIP = `{apiVersion: v1, kind: Pod, metadata: {name: kube-vip, namespace: kube-system}, spec: {
containers: [{name: kube-vip, command: [kube-vip, --secure-port=0]}], volumes: [{name: config, hostPath: {path: /etc/kubernetes/admin.conf}}]}}`
