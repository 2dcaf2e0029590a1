//go:build full

package services

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

var programDir string

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "demo-emulate" { // The sandbox starts its components with this program.
		os.Exit(sandbox.Emulate(os.Args[2], os.Args[3:], os.Stdin, os.Stdout, os.Stderr))
	}
	var err error
	if programDir, err = os.MkdirTemp("", "certbook-services"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	_ = os.RemoveAll(programDir)
	os.Exit(code)
}

// program builds certbook, unless CERTBOOK_PROGRAM names it.
var program = sync.OnceValues(func() (string, error) {
	if given := os.Getenv("CERTBOOK_PROGRAM"); given != "" {
		return given, nil
	}
	file := filepath.Join(programDir, "certbook")
	if out, err := exec.Command("go", "build", "-o", file, "certbook/cmd/certbook").CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return file, nil
})

// site is a directory with the root directories of hosts, and the documents for them.
type site struct {
	t       *testing.T
	dir     string
	program string
	enter   []string // It is the command that runs another one in the namespaces of the site, if it has any.
}

func newSite(t *testing.T) site {
	t.Helper()
	file, err := program()
	require.NoError(t, err)
	return site{t: t, dir: t.TempDir(), program: file}
}

// withMasters starts the three simulated masters, whose own certificates are not due.
func (s site) withMasters() site {
	box, err := sandbox.New(s.dir, s.program, 300*24*time.Hour)
	require.NoError(s.t, err)
	ctx, stop := context.WithCancel(s.t.Context())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- box.Run(ctx, ready) }()
	s.t.Cleanup(func() { stop(); require.NoError(s.t, <-ended) })
	select {
	case <-ready:
	case <-time.After(time.Minute):
		s.t.Fatal("the sandbox does not start")
	}
	return s
}

func (s site) put(file, text string) { nodetest.Put(s.t, filepath.Join(s.dir, file), text, 0o755) }

func (s site) text(file string) string { return nodetest.Text(s.t, filepath.Join(s.dir, file)) }

// inventory writes an inventory with these hosts. Those whose names begin with m are the masters.
func (s site) inventory(hosts []string, rest string) {
	text := "version: 1\nhosts:\n"
	var masters []string
	for _, host := range hosts {
		require.NoError(s.t, os.MkdirAll(filepath.Join(s.dir, host, ".sandbox"), 0o755)) // Each has its own systemctl.
		text += fmt.Sprintf("  %s: {connection: local, root: %q}\n", host, filepath.Join(s.dir, host))
		if strings.HasPrefix(host, "m") {
			masters = append(masters, host)
		}
	}
	if len(masters) > 0 {
		text += "groups:\n  masters: {hosts: [" + strings.Join(masters, ", ") + "]}\n"
	}
	s.put("inventory.yaml", text+rest)
}

// try runs a line of the shell in the site's directory.
func (s site) try(line string) (code int, output string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.t.Context()), 5*time.Minute)
	defer cancel()
	argv := slices.Concat(s.enter, []string{"sh", "-ec", line})
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "CERTBOOK_SANDBOX="+s.dir, "CERTBOOK_RUN_DIR="+s.dir+"/runs", "LC_ALL=C")
	out, _ := cmd.CombinedOutput() // The exit code says it.
	return cmd.ProcessState.ExitCode(), string(out)
}

func (s site) sh(format string, args ...any) string {
	s.t.Helper()
	code, out := s.try(fmt.Sprintf(format, args...))
	require.Zero(s.t, code, "%s\n%s", fmt.Sprintf(format, args...), out)
	return out
}

// certbook runs a command with the inventory, requires an exit code, and returns the output on one line.
func (s site) certbook(want int, args string) string {
	s.t.Helper()
	if !strings.HasPrefix(args, "rollback") && !strings.HasPrefix(args, "resume") {
		args += " -i inventory.yaml"
	}
	code, out := s.try(s.program + " " + args)
	s.t.Logf("$ certbook %s\n%s[exit %d]", args, out, code)
	require.Equal(s.t, want, code)
	return strings.Join(strings.Fields(out), " ")
}

// logPlaces returns the flag for an overlay that writes a line to the file "places" at each place of a host, and
// before the run.
func (s site) logPlaces() string {
	text := "version: 1\ninsert:\n"
	for place, line := range map[string]string{"before_run": "run", "before_host": "before ${host.name}", "after_host": "after ${host.name}"} {
		text += fmt.Sprintf(`  - at: %[1]s
    steps:
      - {id: log_%[1]s, action: run-command, with: {harmless: true, argv: [sh, -c, 'echo "$1" >>%[2]s/places', sh, "%[3]s"]}, on: controller}
`, place, s.dir, line)
	}
	s.put("places.yaml", text)
	return " -f places.yaml"
}

func runID(output string) string {
	return regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{6}`).FindString(output)
}

const newKey = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"

// newCA makes STEM.crt and STEM.key.
func (s site) newCA(stem string) {
	s.sh("mkdir -p %[1]s; openssl req -x509 %[2]s -subj /CN=%[3]s -days 3650 -keyout %[4]s.key -out %[4]s.crt",
		filepath.Dir(stem), newKey, filepath.Base(filepath.Dir(stem)), stem)
}

// issue makes STEM.crt and STEM.key as the guides on the web do. The certificate is due.
func (s site) issue(stem, ca, subject, names string) {
	s.put(stem+".ext", "subjectAltName="+names+"\nextendedKeyUsage=serverAuth,clientAuth\n")
	s.sh("openssl req %[1]s -subj %[2]s -keyout %[3]s.key | openssl x509 -req -CA %[4]s.crt -CAkey %[4]s.key -days 9 -extfile %[3]s.ext -out %[3]s.crt",
		newKey, subject, stem, ca)
}

func (s site) serial(file string) string { return s.sh("openssl x509 -noout -serial -in %s", file) }

// served returns the serial number that a port serves, or "" unless openssl verifies it with the CAs in a file.
func (s site) served(port int, cas, options string) string {
	code, out := s.try(fmt.Sprintf(`chain=$(openssl s_client -connect 127.0.0.1:%d -CAfile %s -verify_return_error %s </dev/null 2>/dev/null)
		echo "$chain" | openssl x509 -noout -serial`, port, cas, options))
	if code != 0 {
		return ""
	}
	return out
}

func freePort(t *testing.T) int {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	return listener.Addr().(*net.TCPAddr).Port
}

// start runs a server until the test ends, and waits for its port.
func (s site) start(port int, argv ...string) *os.Process {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = s.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(s.t, cmd.Start())
	s.t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait() // It was killed.
	})
	require.Eventually(s.t, func() bool {
		conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		return err == nil && conn.Close() == nil
	}, time.Minute, 50*time.Millisecond)
	return cmd.Process
}

// systemctl reloads haproxy as Debian's unit does. With the file "deaf", the signal is lost. With the file
// "hangs", the reload writes the file "hanging" and never ends.
const systemctl = `#!/bin/sh
cd "$CERTBOOK_ROOT"
case $1 in
show) printf 'LoadState=loaded\nActiveState=active\nSubState=running\n' ;;
reload)
	if [ -e hangs ]; then touch hanging; while [ -e hangs ]; do sleep 0.1; done; exit 1; fi
	echo "$*" >>reloads
	[ -e deaf ] || kill -USR2 %d ;;
*) exit 1 ;;
esac
`

// haproxy starts haproxy on lb1 with /etc/haproxy/tls.pem, which has a certificate, its CA, its key and DH
// parameters. options are further ones for its port.
func (s site) haproxy(ca, names, options string) (port int) {
	binary, err := exec.LookPath("haproxy")
	if err != nil {
		binary, err = exec.LookPath("/usr/sbin/haproxy")
	}
	if err != nil && os.Getenv("CI") == "" {
		s.t.Skip("haproxy is not installed")
	}
	require.NoError(s.t, err)
	port = freePort(s.t)
	s.issue("made/tls", ca, "/O=shop/CN=lb", names)
	s.put("lb1/etc/haproxy/haproxy.cfg", fmt.Sprintf(`defaults
	mode http
	timeout client 5s
frontend tls
	bind 127.0.0.1:%d ssl crt lb1/etc/haproxy/tls.pem %s
	http-request return status 200
`, port, options))
	s.sh(`openssl genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out made/dh.pem
		cat made/tls.crt %s.crt made/tls.key made/dh.pem >lb1/etc/haproxy/tls.pem; chmod 640 lb1/etc/haproxy/tls.pem`, ca)
	process := s.start(port, binary, "-W", "-db", "-f", "lb1/etc/haproxy/haproxy.cfg")
	s.put("lb1/usr/bin/systemctl", fmt.Sprintf(systemctl, process.Pid))
	return port
}
