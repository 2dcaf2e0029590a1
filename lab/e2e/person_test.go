//go:build e2e

package e2e_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// person is somebody who types commands on a terminal of 80 columns, on a node or on this machine.
type person struct {
	node   cluster.Node // It is the zero value on this machine.
	user   string       // It is the login on the node.
	home   string       // It is the home directory on this machine.
	repair string       // It is the command with which this person repairs the cluster.
}

// onNode returns somebody who is logged in on a node, as root or as ops, who may use sudo.
func onNode(t *testing.T, n cluster.Node, user string) *person {
	t.Helper()
	installCertbook(t, n)
	shell(t, n, "rm -rf /root/.kube /home/ops/.kube")
	p := &person{node: n, user: user, repair: "certbook repair --yes"}
	if user != "root" {
		p.repair = "sudo " + p.repair
	}
	return p
}

// onThisMachine returns somebody who reaches the nodes over SSH.
func onThisMachine(t *testing.T) *person {
	t.Helper()
	p := &person{home: t.TempDir(), repair: "certbook repair --yes -i inventory.yaml --run-dir runs"}
	require.NoError(t, os.Mkdir(filepath.Join(p.home, ".kube"), 0o700))
	inventory, err := os.ReadFile(lab.Path("inventory.yaml"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(p.home, "inventory.yaml"), inventory, 0o644))
	return p
}

// copyAdminConf gives the person a copy of the first master's admin.conf, as kubeadm advises.
func (p *person) copyAdminConf(t *testing.T) {
	t.Helper()
	text := shell(t, lab.Nodes[0], "cat /etc/kubernetes/admin.conf")
	if p.home != "" {
		require.NoError(t, os.WriteFile(filepath.Join(p.home, ".kube", "config"), []byte(text), 0o600))
		return
	}
	_, err := lab.Pipe(t.Context(), p.node, strings.NewReader(text), "runuser", "-u", p.user, "--", "sh", "-ec", "umask 077; mkdir -p ~/.kube; cat >~/.kube/config")
	require.NoError(t, err)
}

// reply is what a person gets for a command.
type reply struct {
	code   int
	screen string // It is what remains on the terminal.
	took   time.Duration
}

const columns = 80

// types runs a command line on the person's terminal.
func (p *person) types(t *testing.T, command string) reply {
	t.Helper()
	argv := []string{"env", "TERM=xterm", "script", "-qec", "stty rows 50 cols " + strconv.Itoa(columns) + "; " + command, "/dev/null"}
	began := time.Now()
	out, err := p.start(t, argv)
	r := reply{screen: screenAfter(out), took: time.Since(began)}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		r.code = exit.ExitCode()
	} else {
		require.NoError(t, err)
	}
	t.Logf("$ %s\n%s(exit code %d after %.1f s)", command, r.screen, r.code, r.took.Seconds())
	return r
}

func (p *person) start(t *testing.T, argv []string) (string, error) {
	t.Helper()
	if p.home == "" {
		return lab.Run(t.Context(), p.node, append([]string{"runuser", "-u", p.user, "--"}, argv...)...)
	}
	kubectl, err := lab.Program("kubectl")
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Dir = p.home
	cmd.Env = []string{"HOME=" + p.home, "KUBECONFIG=" + filepath.Join(p.home, ".kube", "config"), "PATH=" + dir + ":" + filepath.Dir(kubectl) + ":" + os.Getenv("PATH")}
	out, err := cmd.Output()
	return string(out), err
}

var (
	// erasure matches how the live display takes its last lines back.
	erasure = regexp.MustCompile(`^\x1b\[(\d+)A`)
	escape  = regexp.MustCompile(`\x1b\[[?\d;]*[A-Za-z]`)
)

// screenAfter returns what a terminal shows after some output.
func screenAfter(output string) string {
	var lines []string
	for line := range strings.Lines(output) {
		// A carriage return begins the line again.
		drafts := strings.Split(strings.TrimRight(line, "\r\n"), "\r")
		for _, draft := range drafts {
			if found := erasure.FindStringSubmatch(draft); found != nil {
				up, _ := strconv.Atoi(found[1]) // The expression matches only digits.
				lines = lines[:max(0, len(lines)-up)]
			}
		}
		lines = append(lines, escape.ReplaceAllString(drafts[len(drafts)-1], ""))
	}
	return strings.TrimRight(strings.Join(lines, "\n"), "\n") + "\n"
}

// rows returns how many rows of the terminal the reply takes.
func (r reply) rows() (rows int) {
	for line := range strings.Lines(r.screen) {
		width := utf8.RuneCountInString(strings.TrimSuffix(line, "\n"))
		rows += max(1, (width+columns-1)/columns)
	}
	return rows
}

// words returns the screen as one line, so that it does not matter where a sentence was wrapped.
func (r reply) words() string { return strings.Join(strings.Fields(r.screen), " ") }

// advice returns the command with this beginning that the reply has in quotes, or on a line of its own.
func (r reply) advice(t *testing.T, beginning string) string {
	t.Helper()
	found := regexp.MustCompile(`(?m)^ +(` + regexp.QuoteMeta(beginning) + `.*)$`).FindStringSubmatch(r.screen)
	if quoted := regexp.MustCompile(`'(` + regexp.QuoteMeta(beginning) + `[^']*)'`).FindStringSubmatch(r.words()); quoted != nil {
		found = quoted
	}
	require.NotNil(t, found, "the advice has no command that begins with %q", beginning)
	return found[1]
}
