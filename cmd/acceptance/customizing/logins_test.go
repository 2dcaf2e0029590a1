package customizing_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

const withLogins = `version: 1
name: logins
vars: {server: none, user: none, login: none, pin: none, keys: [], webhook: none}
plays:
  - name: logins
    hosts: all
    on_failure: stop
    steps:
      - id: leave
        action: http-request
        with:
          url: ${vars.server}/leave
          headers: {authorization: "Basic ${toBase64(vars.login)}"}
          log_output: true
          undo: {url: "${vars.server}/return", headers: {Authorization: 'Basic ${toBase64(vars.user + ":" + vars.pin)}'}}
      - id: ask
        action: http-request
        each: ${vars.keys}
        with: {url: "${vars.server}/ask", headers: {Authorization: "Bearer ${item}"}, harmless: true}
      - {id: ready, action: run-command, with: {argv: [test, -e, %q], harmless: true}}
      - {id: tell, action: http-request, with: {url: "${vars.webhook}", log_output: true, harmless: true}}
`

// inDirectory runs a program, and returns its exit code and output.
func inDirectory(t *testing.T, dir string, argv ...string) (code int, out string) {
	t.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "CERTBOOK_RUN_DIR="+filepath.Join(dir, "runs"))
	text, _ := cmd.CombinedOutput() // The exit code says it.
	t.Logf("%s\n%s", cmd, text)
	return cmd.ProcessState.ExitCode(), string(text)
}

func TestLoginsOfSetOnlyReachTheirServer(t *testing.T) {
	t.Parallel()
	var requests sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Store(r.URL.Path, r.Header.Get("Authorization"))
		_, password, _ := r.BasicAuth()
		fmt.Fprintf(w, "operator has sent %s and %s to %s", r.Header.Get("Authorization"), password, r.RequestURI)
	}))
	defer server.Close()
	dir := t.TempDir()
	nodetest.Put(t, dir+"/logins.yaml", fmt.Sprintf(withLogins, dir+"/ready"), 0o600)
	const passwords = `Plum7|b3BlcmF0b3I6UGx1bTc|pin=q7|Lime9key|Ch7secretC`
	certbook := func(wantCode int, args ...string) string {
		t.Helper()
		code, out := inDirectory(t, dir, append([]string{"certbook"}, args...)...)
		require.Equal(t, wantCode, code)
		require.NotRegexp(t, passwords, out)
		return out
	}
	flags := []string{
		"./logins.yaml", "--root", t.TempDir(), "--set", "server=" + server.URL, "--set", "user=operator", "--set", "login=operator:Plum7",
		"--set", "pin=q7", "--set", "keys=[Lime9key]", "--set", "webhook=" + server.URL + "/chat?token=Ch7secretC",
	}

	refusal := certbook(2, slices.Concat([]string{"install-timer", "--print"}, flags)...)
	require.Equal(t, []string{"--set login:", "--set pin:", "--set keys:", "--set webhook:"}, regexp.MustCompile(`--set \w+:`).FindAllString(refusal, -1))

	certbook(0, slices.Concat([]string{"plan", "--out", "plan.json"}, flags)...)
	out := certbook(5, "run", "plan.json", "--yes")
	require.Contains(t, out, "operator has sent Basic REDACTED and REDACTED to /leave")
	run := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(out[strings.Index(out, "audit log:"):])
	nodetest.Put(t, dir+"/ready", "", 0o600)
	certbook(0, "resume", "--yes")
	require.Contains(t, certbook(0, "report"), "user=operator, login=REDACTED, pin=REDACTED, keys=REDACTED, webhook=REDACTED")
	certbook(0, "rollback", run, "--yes")
	for path, want := range map[string]string{
		"/leave": "Basic b3BlcmF0b3I6UGx1bTc=", "/ask": "Bearer Lime9key", "/chat": "", "/return": "Basic b3BlcmF0b3I6cTc=",
	} {
		sent, _ := requests.Load(path)
		require.Equal(t, want, sent, path)
	}
	_, files := inDirectory(t, dir, "grep", "-rlE", passwords, ".")
	require.Regexp(t, `^(\S+/set.json\n)+$`, files)
}

// The playbook check has none of the steps that use the login.
func TestCheckHidesTheLoginOfAnExample(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	example, err := filepath.Abs("../../../playbooks/examples/load-balancer/overlay.yaml")
	require.NoError(t, err)
	inDirectory(t, dir, "certbook", "run", "check", "--yes", "--root", t.TempDir(), "-f", example, "--set", "haproxy_login=ops:Plum7")
	_, logged := inDirectory(t, dir, "grep", "--exclude=set.json", "-rhoE", `haproxy_login=[^"]*|Plum7`, ".")
	require.Regexp(t, `^(haproxy_login=REDACTED\n)+$`, logged)
}
