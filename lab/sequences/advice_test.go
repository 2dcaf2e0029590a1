//go:build linux && full

package sequences

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"certbook/lab/sequences/internal/judge"

	"github.com/stretchr/testify/require"
)

// mostPastes is how many advised commands may be needed to get a cluster that the judge accepts.
const mostPastes = 3

// ending is how following the advice has ended.
type ending struct {
	pastes      int
	needsPerson bool // The judge refuses the cluster, and check says what a person must do.
}

// advisedCommand matches a command that changes something, at the end of a line of advice.
var advisedCommand = regexp.MustCompile(`(?m)(?:^ +|: )certbook ((?:run|resume|rollback)\b.*)$`)

// firstAdvice returns the first command in an output, without "certbook", or "".
func firstAdvice(output string) string {
	if match := advisedCommand.FindStringSubmatch(output); match != nil {
		return match[1]
	}
	return ""
}

// forPerson matches a problem with advice that is no command of certbook.
var forPerson = regexp.MustCompile(`Needs attention:\n  \S.*\n +\S|What to do, in this order:`)

// followAdvice pastes the first advice of check until there is none. Each command must work, and at the end the
// judge must accept the cluster, unless check says what a person has to do.
func (c *cluster) followAdvice() ending {
	c.Helper()
	var end ending
	check := c.checkAll()
	for ; end.pastes < mostPastes && firstAdvice(check.output) != ""; end.pastes++ {
		command := firstAdvice(check.output)
		if strings.HasPrefix(command, "resume") || strings.HasPrefix(command, "rollback") {
			status := c.ask("status")
			c.expect(firstAdvice(status.output) == command, "status and check disagree:\n%s\n%s", status.output, check.output)
		}
		s := c.paste(command)
		c.expect(s.exit == 0 || s.exit == 3, "the advice has failed:\n%s\n%s", check.output, s.output+s.errors)
		check = c.checkAll()
	}
	if refusals := c.flaws(); len(refusals) > 0 {
		end.needsPerson = check.exit != 0 && firstAdvice(check.output) == "" && forPerson.MatchString(check.output)
		c.expect(end.needsPerson, "after the advice, %s\ncheck says:\n%s", summary(refusals), check.output+check.errors)
		c.Logf("a person is needed:\n%s", check.output)
	}
	return end
}

// flaws returns why the judge does not call the cluster healthy.
func (c *cluster) flaws() []string { return append(c.judge.Refusals(), c.judge.Revoked()...) }

// site returns the flags with which a user names the cluster and its service.
func (c *cluster) site() []string {
	if c.service == "" {
		return []string{"-i", c.box.Inventory()}
	}
	return []string{"-i", c.box.Inventory(), "-f", c.service}
}

func (c *cluster) checkAll() *step { return c.ask(append([]string{"check"}, c.site()...)...) }

// expect ends the test unless a condition is true, and says how to replay the sequence.
func (c *cluster) expect(condition bool, format string, args ...any) {
	c.Helper()
	if !condition {
		c.Fatalf("%s\nTo replay it:\n%s", fmt.Sprintf(format, args...), c.replayCommand())
	}
}

// ask runs a command that changes nothing.
func (c *cluster) ask(args ...string) *step {
	s := &step{}
	c.certbook(s, 0, args)
	return s
}

// paste runs an advised command as a shell reads it, and has it judged. It only adds what makes the run ask nothing
// and give up soon.
func (c *cluster) paste(command string) *step {
	c.Helper()
	return c.runPasted(&step{command: command, pasted: true}, command)
}

func (c *cluster) runPasted(s *step, command string) *step {
	c.Helper()
	words, err := exec.CommandContext(c.Context(), "sh", "-c", `printf '%s\n' `+command).Output()
	require.NoError(c, err)
	args := strings.Split(strings.TrimSpace(string(words)), "\n")
	s.manual = slices.Contains(args, "restart=none")
	if i := slices.Index(args, "--run-dir"); i >= 0 && args[i+1] != c.runDirOf(s) {
		s.runDir = filepath.Base(args[i+1])
	}
	if args[0] == "run" {
		s.playbook = "renew"
		if !strings.HasPrefix(args[1], "-") {
			s.playbook = args[1]
		}
		s.op = &judge.Operation{Rotates: strings.HasPrefix(s.playbook, "rotate-")}
		if overlay := shortWaits(c.T, s.playbook); !slices.Contains(args, overlay) {
			args = append(args, "-f", overlay)
		}
	} else {
		i := slices.IndexFunc(c.history, func(earlier *step) bool { return earlier.run == args[1] })
		c.expect(i >= 0, "the advice names an unknown run: %s", command)
		target := c.history[i]
		s.playbook = target.playbook
		s.op = target.op
		s.manual = s.manual || target.manual && (args[0] == "resume" || target.op.Rotates)
		if args[0] == "rollback" {
			s.op = &judge.Operation{Rotates: target.op.Rotates, Undoes: cmp.Or(target.op.Undoes, target.op)}
		}
	}
	c.record(s)
	c.execute(s, 0, append(args, "--yes", "--progress", "json"))
	return s
}
