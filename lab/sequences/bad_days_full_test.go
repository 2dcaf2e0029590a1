//go:build linux && full

package sequences

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var badDays = flag.Int("bad-days", 7, "how many seeds TestBadDays tries; -first sets the first one")

// TestBadDays lets a task fail on one of two clusters that share a controller. doc.go has its two rules.
func TestBadDays(t *testing.T) {
	for seed := int(*firstSeed); seed < int(*firstSeed)+*badDays; seed++ {
		name := slices.Sorted(maps.Keys(tasks))[seed%len(tasks)]
		t.Run(name+"/"+strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			random, home := rand.New(rand.NewPCG(uint64(seed), 1)), t.TempDir()
			site, other := newSite(t, home), newSite(t, home)
			begin, isDone := tasks[name](site)

			removeCause := site.addCause(random)
			failed := site.change(begin)
			if random.IntN(3) == 0 { // The user pastes the command too early.
				failed = site.change(site.recommended(failed))
			}
			command := site.recommended(failed)

			other.age([]string{"age", "m1", leaf})
			require.Zero(t, other.change("certbook run --unattended"+other.flags).exit)
			site.paste([]string{"certbook check", "certbook run check --yes"}[random.IntN(2)] + site.hosts)
			if status := site.status(); len(status.Unfinished) > 0 {
				require.Equal(t, command, firstCommand(status.Next), "a check has changed the advice")
			}

			removeCause()
			finished := site.change(command)
			require.Contains(t, []int{0, 3}, finished.exit, finished.output)
			require.True(t, isDone(), "the command has not finished the task:\n%s", finished.output)
			require.Regexp(t, `(?m)^ +(m\d|hooks) +\S*_hook `, finished.output, "the command has lost the overlay")
			require.Empty(t, site.status().Unfinished)
		})
	}
}

const leaf = "pki/front-proxy-client.crt"

// A task prepares a site. It returns the command that begins the task, and a function that reads from the masters'
// files whether the task is done.
type task func(*site) (command string, isDone func() bool)

var tasks = map[string]task{
	"renewal": func(s *site) (string, func() bool) { return s.due("certbook run") },
	"timer":   func(s *site) (string, func() bool) { return s.due("certbook run --unattended") },
	"repair":  func(s *site) (string, func() bool) { return s.due("certbook repair") },
	"forced": func(s *site) (string, func() bool) {
		return "certbook run --set force=true --set 'names=[front-proxy-client]'" + s.flags, s.willDiffer(leaf)
	},
	"rotation": func(s *site) (string, func() bool) { return rotation + s.flags, s.willDiffer(rotatedCA) },
	"rollback": func(s *site) (string, func() bool) {
		renewal, _ := s.due("certbook run")
		rollback, isDone := s.undoing(renewal, leaf)
		return rollback + " -f " + s.writeOverlay("rollback", hookOfRollback), isDone
	},
	"back-out": func(s *site) (string, func() bool) {
		s.toleratesHooks = true
		return s.undoing(rotation+s.flags, rotatedCA)
	},
}

const (
	rotation  = "certbook run rotate-ca --set 'cas=[front-proxy-ca]' --set stage=trust"
	rotatedCA = "pki/front-proxy-ca.crt"

	// A hook at a hook point never stops a rollback, so this one is inserted beside a step.
	hookOfRollback = `insert:
- after: undo
  steps: [{id: undo_hook, action: run-command, with: {argv: [sh, -c, "! ls etc/*_host"], harmless: true}}]`
)

// site is a cluster with hooks that fail on demand.
type site struct {
	*cluster
	controller   string // It is the home directory, which both clusters share.
	overlay      string
	hosts, flags string

	toleratesHooks bool // No failing hook stops the task.

	notified, shown []string // The notification and the status have had these next steps after the last change.
}

var hookPoints = []string{"before_host", "after_host", "always_after_host"}

func newSite(t *testing.T, controller string) *site {
	s := &site{cluster: newCluster(t), controller: controller}
	s.overlay = s.writeHooks()
	s.hosts = " -i " + s.box.Inventory()
	s.flags = s.hosts + " -f " + s.overlay
	channels := fmt.Sprintf("{version: 1, channels: [{command: [/usr/bin/tee, %s/message]}]}", s.home)
	require.NoError(t, os.WriteFile(s.home+"/notify.yaml", []byte(channels), 0o600))
	require.Zero(t, s.paste("certbook run check --yes"+s.hosts).exit) // These dates are soon out of date.
	return s
}

// writeHooks returns an overlay with a hook at each point. It fails on a master that has the file etc/POINT.
func (s *site) writeHooks() string {
	hooks := []string{"insert:"}
	for _, point := range hookPoints {
		hooks = append(hooks, fmt.Sprintf(`- at: %s
  steps: [{id: %[1]s_hook, action: run-command, with: {argv: [test, "!", -e, etc/%[1]s], harmless: true}}]`, point))
	}
	return s.writeOverlay("hooks", strings.Join(hooks, "\n"))
}

func (s *site) due(command string) (string, func() bool) {
	s.age([]string{"age", "m1,m2,m3", leaf})
	return command + s.flags, s.willDiffer(leaf)
}

// willDiffer returns a function that reports whether all masters have replaced a file.
func (s *site) willDiffer(file string) func() bool {
	before := s.contents(file)
	return func() bool {
		return !slices.ContainsFunc(s.contents(file), func(text string) bool { return slices.Contains(before, text) })
	}
}

// undoing runs a command, and returns the task of rolling it back.
func (s *site) undoing(command, file string) (string, func() bool) {
	before := s.contents(file)
	done := s.change(command)
	require.NotEqual(s, before, s.contents(file), done.output)
	id := regexp.MustCompile(`(?m)^run (\S+): ok`).FindStringSubmatch(done.output)
	require.NotNil(s, id, done.output)
	return "certbook rollback " + id[1], func() bool { return slices.Equal(before, s.contents(file)) }
}

func (s *site) contents(file string) (texts []string) {
	for _, master := range masters {
		text, err := os.ReadFile(filepath.Join(s.root(master), "etc/kubernetes", file))
		require.NoError(s, err)
		texts = append(texts, string(text))
	}
	return texts
}

// addCause switches a master off, or lets one of its hooks fail.
func (s *site) addCause(random *rand.Rand) (remove func()) {
	master := masters[random.IntN(len(masters))]
	if random.IntN(3) == 0 || s.toleratesHooks {
		s.Logf("%s is off", master)
		s.switchOff([]string{"off", master})
		return func() { s.switchOn(nil) }
	}
	file := filepath.Join(s.root(master), "etc", hookPoints[random.IntN(len(hookPoints))])
	s.Logf("%s exists", file)
	require.NoError(s, os.WriteFile(file, nil, 0o600))
	return func() { require.NoError(s, os.Remove(file)) }
}

// paste gives a command line to a shell.
func (s *site) paste(line string) *step {
	cmd := exec.CommandContext(s.Context(), "sh", "-c", `certbook() { "$0" "$@"; }; `+line, program(s.T))
	cmd.Dir = s.controller
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.controller, "CERTBOOK_SANDBOX=" + s.box.Dir,
		"CERTBOOK_RUN_DIR=" + s.controller + "/runs", "GOGC=400"}
	out, _ := cmd.CombinedOutput() // The exit code says how it has ended.
	return &step{command: line, output: string(out), exit: cmd.ProcessState.ExitCode()}
}

// change runs a command with metrics and notifications, and checks the first rule.
func (s *site) change(line string) *step {
	require.NoError(s, os.WriteFile(s.home+"/message", []byte("{}"), 0o600))
	done := s.paste(line + " --yes --metrics " + s.metricsFile() + " --notify " + s.home + "/notify.yaml")
	s.Logf("%s (exit code %d)", line, done.exit)
	var message struct{ Text string }
	sent, err := os.ReadFile(s.home + "/message")
	require.NoError(s, err)
	require.NoError(s, json.Unmarshal(sent, &message))
	s.notified, s.shown = nextLine.FindAllString(message.Text, -1), s.status().Next

	written, err := os.ReadFile(s.metricsFile())
	require.NoError(s, err, done.output)
	require.NoError(s, os.Remove(s.metricsFile()))
	checked := datesAndVerdict(s.paste("certbook check -o prometheus" + s.hosts).output)
	require.Greater(s, len(checked), 20)
	require.Equal(s, checked, datesAndVerdict(string(written)), done.output)
	return done
}

var (
	nextLine       = regexp.MustCompile(`(?m)^next: .*`)
	comparedSample = regexp.MustCompile(`(?m)^(x509_cert_not_after|certbook_host_checked|certbook_verdict)\b.*`)
	inventoryLabel = regexp.MustCompile(`,inventory="[^"]*"|\{inventory="[^"]*"\}`)
)

func datesAndVerdict(metrics string) []string {
	return slices.Sorted(slices.Values(comparedSample.FindAllString(inventoryLabel.ReplaceAllString(metrics, ""), -1)))
}

// recommended returns the command with which a failure ends. The status and the notification must have the same one.
func (s *site) recommended(failed *step) string {
	require.Contains(s, []int{1, 5}, failed.exit, failed.output)
	// A repair that cannot begin prints its steps, and then the command.
	lines := nextLine.FindAllString(strings.Replace(failed.output, "does the rest:\n  ", "\nnext: ", 1), -1)
	require.LessOrEqual(s, len(lines), 2, failed.output)
	command := firstCommand(lines)
	require.NotEmpty(s, command, failed.output)
	require.Equal(s, command, firstCommand(s.shown), "the status")
	require.Equal(s, command, firstCommand(s.notified), "the notification")
	return command
}

func firstCommand(lines []string) string {
	return strings.TrimPrefix(regexp.MustCompile(`: certbook .*`).FindString(strings.Join(lines, "\n")), ": ")
}

type clusterStatus struct {
	Inventory  string
	Next       []string
	Unfinished []struct{ Run string }
}

func (s *site) status() clusterStatus {
	var status struct{ Clusters []clusterStatus }
	require.NoError(s, json.Unmarshal([]byte(s.paste("certbook status -o json").output), &status))
	require.Len(s, status.Clusters, 2)
	isSandbox := func(c clusterStatus) bool { return c.Inventory == s.box.Inventory() }
	return status.Clusters[slices.IndexFunc(status.Clusters, isSandbox)]
}

func TestBackingOutIsNeverTurnedForward(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir())
	before := s.contents(rotatedCA)
	s.shell(s.box.Dir, "touch m2/etc/before_host")
	require.Equal(t, 5, s.paste(rotation+s.flags+" --yes").exit)
	s.shell(s.box.Dir, "touch m1/etc/after_host")
	require.Equal(t, 1, s.paste(strings.Replace(rotation, "trust", "back", 1)+s.flags+" --yes").exit)
	s.shell(s.box.Dir, "rm m?/etc/*_host")

	require.NotContains(t, s.paste("certbook check"+s.hosts).output, "certbook resume")
	done := s.paste(firstCommand([]string{s.paste("certbook status").output}) + " --yes")
	require.Equal(t, before, s.contents(rotatedCA), done.output)
}
