//go:build linux && full

package sequences

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"certbook/lab/sequences/internal/judge"

	"github.com/stretchr/testify/require"
)

var offerSeeds = flag.Int("offers", 2, "how many seeds TestEveryOffer tries; -first sets the first one")

// TestEveryOffer pastes every command that a run, a check or the status offers, each from the same state. doc.go has
// its rules. Sequences with an odd seed read their inventories from standard input.
func TestEveryOffer(t *testing.T) {
	for way, giveGate := range waysToGiveAGate {
		for _, playbook := range []string{"renew", "rotate-ca"} {
			t.Run("gate/"+playbook+"/"+way, func(t *testing.T) {
				t.Parallel()
				followChains(t, playbook, giveGate)
			})
		}
	}
	for seed := int(*firstSeed); seed < int(*firstSeed)+*offerSeeds; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(uint64(seed), 2))
			o := newOperator(t, seed%2 == 1)
			for _, i := range random.Perm(len(situations)) {
				o.follow(situations[i], masters[random.IntN(len(masters))])
			}
		})
	}
}

// A situation does something on a master, and returns what Certbook has said. It may leave a cause of failures.
type situation struct {
	name  string
	arise func(o *operator, master string) (said string)
}

var situations = []situation{
	{"a SAN is added and rolled back", func(o *operator, _ string) string {
		added := o.must("certbook run --set 'add_sans=[" + unwantedSAN + "]' --set 'names=[apiserver]'" + o.flags)
		return o.must("certbook rollback " + runID.FindString(added) + o.stdin)
	}},
	{"a disk is full", func(o *operator, master string) string {
		o.cause = o.fillDisk(master)
		return o.certbook("certbook run --unattended" + o.flags).output
	}},
	{"a master is left out", func(o *operator, master string) string {
		return o.must("certbook run --set force=true --set 'names=[front-proxy-client]' --limit '!" + master + "'" + o.flags)
	}},
	{"a timer is refused after a failed cleanup", func(o *operator, master string) string {
		o.cause = o.failHook(master, "always_after_host")
		failed := o.certbook("certbook run" + o.flags).output
		return failed + o.certbook("certbook run --unattended"+o.flags).output
	}},
	{"a master cannot be reached", func(o *operator, master string) string {
		o.cause = cause{
			set:    func() { require.NoError(o, os.Rename(o.root(master), o.offlineDisk())) },
			remove: func() { require.NoError(o, os.Rename(o.offlineDisk(), o.root(master))) },
		}
		o.cause.set()
		return o.certbook("certbook plan"+o.hosts).output + o.certbook("certbook run"+o.flags).output
	}},
	{"the inventory is moved after a failure", func(o *operator, _ string) string {
		o.cause = o.failHook("m2", "before_host")
		require.Equal(o, 5, o.certbook("certbook run"+o.flags).exit)
		o.moveInventory()
		said := o.certbook("certbook check" + o.hosts).output
		require.Contains(o, said, "is unfinished")
		return said
	}},
}

const unwantedSAN = "rolled-back.example.com"

var runID = regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]+`)

// cause is a reason why runs fail. The zero value is none.
type cause struct{ set, remove func() }

// operator looks after the cluster west. The cleanup has failed on east, which has the same run directory.
type operator struct {
	*site
	east      *site
	inventory string
	stdin     string // It is the flag for an inventory on standard input, or "".
	cause     cause
}

func newOperator(t *testing.T, usesStdin bool) *operator {
	controller := t.TempDir()
	begin := func(name string) *operator {
		o := &operator{site: &site{cluster: newCluster(t), controller: controller}}
		o.inventory, o.overlay = o.box.Inventory(), o.writeHooks()
		o.hosts = " -i " + o.inventory
		if usesStdin {
			o.hosts, o.stdin = " -i -", " -i -"
		}
		o.flags = o.hosts + " -f " + o.overlay + " --cluster " + name
		o.age([]string{"age", "m1,m2,m3", leaf})
		return o
	}
	east, west := begin("east"), begin("west")
	east.failHook("m1", "always_after_host")
	require.Equal(t, 5, east.certbook("certbook run"+east.flags).exit)
	west.east = east.site
	return west
}

// certbook gives a command line to a shell, and answers the questions of those commands that change something.
func (o *operator) certbook(line string) *step {
	if regexp.MustCompile(`^certbook (run|repair|resume|rollback|prune|fleet run)\b`).MatchString(line) {
		line += " --yes"
	}
	cmd := exec.CommandContext(o.Context(), "sh", "-c", `inventory=$1; certbook() { "$0" "$@" <"$inventory"; }; `+line, program(o.T), o.inventory)
	cmd.Dir = o.box.Dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + o.controller, "CERTBOOK_SANDBOX=" + o.box.Dir,
		"CERTBOOK_RUN_DIR=" + o.controller + "/runs", "GOGC=400"}
	out, _ := cmd.CombinedOutput() // The exit code says how it has ended.
	o.Logf("%s (exit code %d)", line, cmd.ProcessState.ExitCode())
	return &step{command: line, output: string(out), exit: cmd.ProcessState.ExitCode()}
}

// must runs a command that must not be refused, and returns its output.
func (o *operator) must(line string) string {
	done := o.certbook(line)
	require.Contains(o, []int{0, 3}, done.exit, "%s\n%s", line, done.output)
	return done.output
}

func (o *operator) failHook(master, point string) cause {
	file := filepath.Join(o.root(master), "etc", point)
	failing := cause{
		set:    func() { require.NoError(o, os.WriteFile(file, nil, 0o600)) },
		remove: func() { require.NoError(o, os.Remove(file)) },
	}
	failing.set()
	return failing
}

// fillDisk gives a master programs that find no room. TestPruneOnFullDisks in cmd/acceptance has a real full disk.
func (o *operator) fillDisk(master string) cause {
	const script = `cd usr/bin
		printf '#!/bin/sh\necho Filesystem; echo disk 100 100 0 100%% /\n' >df
		printf '#!/bin/sh\n[ "$1" = -f ] || exec /usr/bin/stat "$@"\necho 0 0\n' >stat
		printf '#!/bin/sh\n[ "$1" = if=/dev/zero ] || exec /usr/bin/dd "$@"\necho dd: No space left on device >&2; exit 1\n' >dd
		chmod +x df stat dd`
	full := cause{
		set:    func() { o.shell(o.root(master), script) },
		remove: func() { o.shell(o.root(master), "cd usr/bin; rm df stat dd") },
	}
	full.set()
	return full
}

func (o *operator) moveInventory() {
	old := o.inventory
	o.inventory = strings.TrimSuffix(old, ".yaml") + "-moved.yaml"
	require.NoError(o, os.Rename(old, o.inventory))
	o.hosts, o.flags = strings.ReplaceAll(o.hosts, old, o.inventory), strings.ReplaceAll(o.flags, old, o.inventory)
}

// follow lets a situation arise, and tries all that is offered in it. Then it takes the recommended way out.
func (o *operator) follow(s situation, master string) {
	o.Logf("%s (%s)", s.name, master)
	o.age([]string{"age", "m1,m2,m3", leaf})
	o.cause = cause{}
	said := s.arise(o, master) + o.statusOfWest()
	var tried []string
	for line := range strings.Lines(said) {
		if strings.HasPrefix(line, "  to run as ") && strings.Contains(said, "is unfinished") {
			continue // That command was offered instead of the run that is now unfinished.
		}
		for _, command := range offersIn(line) {
			needsFix := o.cause.set != nil && isConditional(line, command)
			if key := fmt.Sprint(command, needsFix); !slices.Contains(tried, key) {
				tried = append(tried, key)
				o.try(command, needsFix, said)
			}
		}
	}
	require.NotEmpty(o, tried, said)

	if o.cause.set != nil {
		o.cause.remove()
	}
	o.must(cmp.Or(firstCommand([]string{o.statusOfWest()}), "certbook run"+o.flags))
	require.NotContains(o, o.statusOfWest(), "unfinished")
}

var timerCommand = regexp.MustCompile(`certbook install-timer[^'\n]*`)

func offersIn(line string) []string {
	commands := timerCommand.FindAllString(line, -1)
	for _, advice := range judge.AdviceIn(line) {
		commands = append(commands, "certbook "+advice.Line)
	}
	return commands
}

// isConditional reports whether the words before a command tell the user to remove the cause first.
func isConditional(line, command string) bool {
	before, _, _ := strings.Cut(line, command)
	return regexp.MustCompile(`then |no longer exists|once that|or undo it|^ *(\d\. )?$`).MatchString(before)
}

// statusOfWest returns the status without the paragraph about the other cluster.
func (o *operator) statusOfWest() string {
	paragraphs := strings.Split(o.certbook("certbook status").output, "\n\n")
	east := slices.IndexFunc(paragraphs, func(text string) bool { return strings.HasPrefix(text, "east\n") })
	require.Positive(o, east, paragraphs)
	require.Contains(o, paragraphs[east], "is unfinished", "the guard of east is lifted")
	return strings.Join(slices.Delete(paragraphs, east, east+1), "\n\n")
}

// try pastes a command, judges the result, and goes back to the state before it.
func (o *operator) try(command string, needsFix bool, said string) {
	if strings.Contains(command, "install-timer") {
		require.NotRegexp(o, `--limit|add_sans|force|names=`, command, "a timer would repeat that for ever")
		return
	}
	if needsFix {
		o.cause.remove()
		defer o.cause.set()
	}
	const copyState = `for part in "$@"; do rm -rf "$to/$part"; [ ! -e "$from/$part" ] || cp -a --parents -t "$to" "$part"; done`
	saved, parts := o.TempDir(), []string{"lease.json"}
	for _, master := range masters {
		parts = append(parts, master+"/etc/kubernetes/pki", master+"/var/lib/certbook", master+"/var/backups")
	}
	o.shell(o.box.Dir, `from=. to=$1; shift; `+copyState, append([]string{saved}, parts...)...)
	o.shell(o.controller, `cp -a runs "$1"`, saved)
	filesOfEast := o.east.contents(leaf)

	done := o.certbook(command)
	require.Contains(o, []int{0, 3}, done.exit, "this is refused: %s\n%s\nIt was offered in:\n%s", command, done.output, said)
	onlyReads := regexp.MustCompile(`^certbook (status|check|runs)`).MatchString(command)
	require.True(o, onlyReads || !slices.Contains(offersIn(done.output), command), "it recommends itself: %s\n%s", command, done.output)
	certificates, _ := filepath.Glob(o.root("m?") + "/etc/kubernetes/pki/apiserver.crt") // The pattern is valid.
	for _, file := range certificates {
		text, err := exec.CommandContext(o.Context(), "openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", file).Output()
		require.NoError(o, err)
		require.NotContains(o, string(text), unwantedSAN, "%s has undone a rollback", command)
	}
	require.Equal(o, filesOfEast, o.east.contents(leaf))
	o.statusOfWest()

	o.shell(saved, `from=. to=$1; shift; `+copyState, append([]string{o.box.Dir}, parts...)...)
	o.shell(o.controller, `rm -r runs; cp -a "$1/runs" .`, saved)
}

// TestInventoryLeadsToAnotherCluster gives the inventory of an unfinished run the hosts of another cluster.
func TestInventoryLeadsToAnotherCluster(t *testing.T) {
	for _, usesStdin := range []bool{false, true} {
		t.Run(strconv.FormatBool(usesStdin), func(t *testing.T) {
			t.Parallel()
			west := newOperator(t, usesStdin)
			east := &operator{site: west.east, inventory: west.east.box.Inventory()}
			unfinished := runID.FindString(west.certbook("certbook runs").output)
			if usesStdin {
				require.Contains(t, west.certbook("certbook resume -i - "+unfinished).output, "changed since it was started")
				return
			}
			require.Contains(t, west.certbook("certbook resume"+west.hosts).output, "has another inventory")
			west.failHook("m2", "before_host")
			west.certbook("certbook run" + west.flags)
			require.Contains(t, east.certbook("certbook resume -i "+east.inventory).output, "resuming run "+unfinished)
			west.must("certbook run check --break-lock --cluster west" + west.hosts)

			east.shell(east.box.Dir, `cp inventory.yaml east.yaml; cp "$1" inventory.yaml`, west.inventory)
			west.must("certbook run --cluster west -i " + east.inventory)
			status := west.certbook("certbook status").output
			require.Contains(t, status, "now leads to another cluster")
			require.NotContains(t, status, "--cluster east")

			own := filepath.Join(east.box.Dir, "east.yaml")
			east.certbook("certbook check -i " + own)
			require.Contains(t, east.certbook("certbook status").output, " -i "+own+"\n")
			require.NotContains(t, east.certbook("certbook status").output, "-i "+east.inventory+" -f")
		})
	}
}

// TestRollbackGivesHooksTheVariablesOfItsRun has a hook that the inventory names, and that notes a ticket.
func TestRollbackGivesHooksTheVariablesOfItsRun(t *testing.T) {
	t.Parallel()
	s := &site{cluster: newCluster(t), controller: t.TempDir()}
	overlay := s.writeOverlay("ticket", `vars: {ticket: none}
insert: [{at: after_host, steps: [{id: note, action: run-command, with: {argv: [sh, -c, 'echo "$0" >>tickets', '${vars.ticket}'], harmless: true}}]}]`)
	s.shell(s.box.Dir, `echo "overlays: [$1]" >>inventory.yaml`, overlay)
	renewed := s.paste("certbook run --yes --limit m1 --set force=true --set 'names=[front-proxy-client]' --set ticket=CHG9 -i " + s.box.Inventory())
	undone := s.paste("certbook rollback --yes " + runID.FindString(renewed.output))
	tickets, err := os.ReadFile(filepath.Join(s.root("m1"), "tickets"))
	require.NoError(t, err)
	require.Equal(t, "CHG9\nCHG9\n", string(tickets), undone.output)
}
