package contract_test

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// site is a sandbox, a current directory for the controller, and servers that write down what they get.
type site struct {
	*testing.T
	dir       string
	running   bool
	addresses *strings.Replacer
}

func newSite(t *testing.T, running bool) site {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	dir, err := os.MkdirTemp("", "contract") // The name of t.TempDir would put the words of the case into the output.
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	box, err := sandbox.New(dir, program, sandbox.ValidFor)
	require.NoError(t, err)
	if running {
		clitest.StartSandbox(t, box)
	}
	s := site{T: t, dir: dir, running: running}
	require.NoError(t, os.Mkdir(s.at("controller"), 0o700))
	s.allowCommands()
	plain, encrypted := httptest.NewServer(s), httptest.NewTLSServer(s)
	t.Cleanup(plain.Close)
	t.Cleanup(encrypted.Close)
	s.write("server-ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: encrypted.Certificate().Raw})))
	s.addresses = strings.NewReplacer("M1/", s.at("m1")+"/",
		"HTTP_SERVER", plain.Listener.Addr().String(), "TLS_SERVER", encrypted.Listener.Addr().String(), "CLOSED_PORT", hosttest.Refusing(t))
	return s
}

// allowCommands lets m1 run the commands of the cases even where the kernel forbids mounts. They only name files in
// the sandbox, by their paths on this machine.
func (s site) allowCommands() {
	s.Helper()
	master, err := host.Local(s.Context(), host.LocalOptions{Root: s.at("m1")})
	require.NoError(s, err)
	defer master.Close()
	if master.Unconfined(s.Context()) != "" {
		s.write("m1/.sandbox/confine", "#!/bin/sh\nexec \"$@\"\n")
	}
}

func (s site) at(name string) string { return filepath.Join(s.dir, name) }

func (s site) write(name, text string) {
	s.Helper()
	require.NoError(s, os.WriteFile(s.at(name), []byte(text), 0o600))
}

// ServeHTTP writes the request to the files "request" and "body". A path such as /404 chooses the status of the answer,
// and /silent gets none.
func (s site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // The judge misses what is lost.
	head := fmt.Sprintf("%s %s\n", r.Method, r.RequestURI)
	for name := range r.Header {
		head += name + ": " + r.Header.Get(name) + "\n"
	}
	s.write("request", head)
	s.write("body", string(body))
	if r.URL.Path == "/silent" {
		<-r.Context().Done()
	}
	if status, err := strconv.Atoi(r.URL.Path[1:]); err == nil {
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	}
	fmt.Fprint(w, "the answer of the server")
}

// script runs a script of a case, which must succeed, and returns its standard output.
func (s site) script(text string) string {
	s.Helper()
	if text == "" {
		return ""
	}
	judges, err := os.ReadFile("testdata/judges.sh")
	require.NoError(s, err)
	cmd := exec.CommandContext(s.Context(), "sh", "-exc", string(judges)+text)
	cmd.Dir = s.at("m1")
	var trace strings.Builder
	cmd.Stderr = &trace
	out, err := cmd.Output()
	require.NoError(s, err, "%s%s", &trace, out)
	return string(out)
}

// oneLine returns YAML as it was written, on one line.
func oneLine(t *testing.T, value yaml.Node) string {
	t.Helper()
	value.Style = yaml.FlowStyle
	text, err := yaml.Marshal(&value)
	require.NoError(t, err)
	return strings.TrimSpace(string(text))
}

// writePlaybook writes the playbook of a case, outside the current directory of the controller.
func (s site) writePlaybook(action string, c *testCase) {
	s.Helper()
	steps := fmt.Sprintf("{id: tested, action: %s, with: %s}", action, oneLine(s.T, c.With))
	if !c.Earlier.IsZero() {
		steps = oneLine(s.T, c.Earlier) + ", " + steps
	}
	play := cmp.Or(c.Play, "hosts: m1")
	s.write("case.yaml", fmt.Sprintf("version: 1\nname: case\nplays: [{name: case, %s, steps: [%s]}]\n", play, s.addresses.Replace(steps)))
}

// result is how a command has ended.
type result struct {
	succeeded      bool
	stdout, stderr string
}

// certbook runs the program in the current directory of the controller.
func (s site) certbook(args ...string) result {
	s.Helper()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(s.Context(), "certbook", append(args, "-i", s.at("inventory.yaml"))...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.at("controller"), &stdout, &stderr
	cmd.Env = append(cmd.Environ(), "CERTBOOK_RUN_DIR="+s.at("runs"), "HOME="+s.at("controller"))
	err := cmd.Run()
	s.Logf("certbook %s: %v\n%s%s", args[0], err, &stderr, &stdout)
	return result{err == nil || cmd.ProcessState.ExitCode() == clitest.AttentionCode, stdout.String(), stderr.String()}
}

// files describes all entries that a case can change. A file that is written again gets another description.
func (s site) files() map[string]string {
	s.Helper()
	all := map[string]string{}
	for _, top := range []string{"controller", "m1/etc", "m1/home", "m1/root", "m1/srv", "m1/var/backups", "m1/var/lib/kubelet"} {
		require.NoError(s, filepath.Walk(s.at(top), func(name string, info fs.FileInfo, err error) error {
			if err != nil {
				return err
			}
			if info.Name() == ".rnd" { // OpenSSL 1.0.2 keeps its random seed in the home directory.
				return nil
			}
			stat := info.Sys().(*syscall.Stat_t)
			all[name] = fmt.Sprint(info.Mode(), stat.Uid, stat.Gid, " inode ", stat.Ino)
			if info.Mode().IsRegular() {
				data, err := os.ReadFile(name)
				all[name] += fmt.Sprintf(" %x", sha256.Sum256(data))
				return err
			}
			return nil
		}))
	}
	return all
}

// processes identifies the present start of each unit and container on m1, as the sandbox has recorded it.
func (s site) processes() map[string]string {
	s.Helper()
	all := map[string]string{}
	log, _ := os.ReadFile(s.at("m1/run/demo/systemctl.log")) // It is missing until a unit is restarted.
	for line := range strings.Lines(string(log)) {
		all[strings.Fields(line)[1]] += line
	}
	var list struct {
		Containers []struct {
			ID       string
			Metadata struct{ Name string }
		}
	}
	if data, err := os.ReadFile(s.at("m1/run/demo/crictl-ps.json")); err == nil { // It is missing unless the components run.
		require.NoError(s, json.Unmarshal(data, &list))
	}
	for _, c := range list.Containers {
		all[c.Metadata.Name] = c.ID
	}
	return all
}

// differing returns the keys whose values differ.
func differing(before, after map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return before[key] == after[key] })
}
