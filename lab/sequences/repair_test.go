//go:build linux && full

package sequences

import (
	"regexp"
	"slices"
	"strings"
)

// Rule 6 of the search: 'certbook repair' leads to a healthy cluster, or names what a person must do.

// These are the ways in which a repair may end.
const (
	healthyAtOnce       = "healthy after one repair"
	healthyAfterCommand = "healthy after commands that the repair has left to a person"
	workByHand          = "left for a person to work on by hand"
)

// firstStep matches the first step of the last route that a repair has printed.
var firstStep = regexp.MustCompile(`(?s)^.*What to do, in this order:\n +1\. ([^\n]*(?:\n {5}[^\n]*)*)`)

// ignoreWindow is what a postponed run advises. The windows of the search stay closed, so the person takes that advice.
const ignoreWindow = "--set ignore_window=true"

// repair runs 'certbook repair' until it is content, and plays the person: it pastes the commands that are left to one,
// such as the next stage of a rotation. Each of them must work.
func (c *cluster) repair() string {
	c.Helper()
	outcome := healthyAtOnce
	for pastes := 0; ; pastes++ {
		s := c.runRepair()
		if s.exit == 1 && strings.Contains(s.errors, "--break-lock") { // Another run directory has the killed run.
			outcome = healthyAfterCommand
			s = c.runRepair("--break-lock")
		}
		if strings.Contains(s.errors, ignoreWindow) {
			outcome = healthyAfterCommand
			s = c.runRepair(strings.Fields(ignoreWindow)...)
		}
		said := s.output
		if s.exit == 0 {
			c.expect(len(c.flaws()) == 0, "rule 6: the repair is content, but %s\n%s", summary(c.flaws()), said)
			c.requireNoChange(append([]string{"repair", "--yes"}, c.site()...)...)
			return outcome
		}
		step := firstStep.FindStringSubmatch(s.output)
		missesMaster := s.exit == 1 && c.off != "" && !s.op.Changed()
		hasRoute := (s.exit == 3 || s.exit == 4 || missesMaster) && step != nil
		c.expect(hasRoute, "rule 6: the repair has failed:\n%s", said)
		command := firstAdvice(step[1])
		if command == "" {
			c.expect(c.mayNeedHands(), "rule 6: the repair leaves work to a person, although nothing is lost:\n%s", said)
			c.Logf("a person is needed: %s", step[1])
			return workByHand
		}
		c.expect(pastes <= mostPastes, "rule 6: the advice does not come to an end:\n%s", said)
		pasted := c.paste(command)
		if _, again, isAdvised := strings.Cut(pasted.errors, "start the run again:"); isAdvised {
			pasted = c.paste(firstAdvice(again))
		} else if strings.Contains(pasted.errors, ignoreWindow) {
			pasted = c.paste(command + " " + ignoreWindow)
		}
		c.expect(pasted.exit == 0 || pasted.exit == 3, "rule 6: the advice has failed:\n%s\n%s", said, pasted.output+pasted.errors)
		outcome = healthyAfterCommand
	}
}

func (c *cluster) runRepair(flags ...string) *step {
	c.Helper()
	s := &step{command: "repair", pasted: true}
	c.record(s)
	c.judgeRepair(s, 0, flags)
	return s
}

// mayNeedHands reports whether the sequence has done something that no command can make up for.
func (c *cluster) mayNeedHands() bool {
	return c.off != "" || slices.ContainsFunc(c.history, func(s *step) bool {
		return strings.HasPrefix(s.command, "lose ") || strings.HasPrefix(s.command, "move ")
	})
}
