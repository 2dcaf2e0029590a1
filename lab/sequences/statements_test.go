//go:build linux && full

package sequences

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"certbook/lab/sequences/internal/judge"
)

// Rules 9 to 14 of the search: what Certbook says is as true as the files. This file collects the statements for the judge.

func (c *cluster) runDirOf(s *step) string { return filepath.Join(c.home, cmp.Or(s.runDir, "runs")) }

func (c *cluster) metricsFile() string { return filepath.Join(c.home, "metrics.prom") }

// askBeside runs a command that changes nothing, as the user of a step would type it.
func (c *cluster) askBeside(s *step, args ...string) *step {
	beside := &step{runDir: s.runDir, sudo: s.sudo}
	c.certbook(beside, 0, args)
	return beside
}

// plan returns the plan of a command that is about to run. It is nil if the command has none, or if the plan has failed.
func (c *cluster) plan(s *step, args []string) *judge.Plan {
	args = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--yes" || arg == "--progress" || arg == "json" })
	success := 0
	switch {
	case args[0] == "rollback": // It shows its plan, and then refuses to go on without a terminal.
		success = 2
	case args[0] == "run" && !slices.Contains(args, "--break-lock"): // A plan cannot take over a lock.
		args[0] = "plan"
	default:
		return nil
	}
	logs := func() []string {
		files, _ := filepath.Glob(filepath.Join(c.runDirOf(s), "plans/*/audit.jsonl")) // The pattern is valid.
		return files
	}
	earlier := logs()
	shown := c.askBeside(s, args...)
	added := slices.DeleteFunc(logs(), func(file string) bool { return slices.Contains(earlier, file) })
	if shown.exit != success || len(added) == 0 {
		return nil
	}
	log, err := os.ReadFile(added[0])
	require.NoError(c, err)
	plan := &judge.Plan{Text: shown.output + shown.errors}
	for line := range bytes.Lines(log) {
		var event judge.Event
		require.NoError(c, json.Unmarshal(line, &event))
		plan.Events = append(plan.Events, event)
	}
	return plan
}

// checkStatements reads the status and the metrics after a command, and returns the violations of the rules.
func (c *cluster) checkStatements(s *step) []string {
	s.status = c.askBeside(s, "status").output
	metrics, _ := os.ReadFile(c.metricsFile()) // A check writes none, and neither does a run that is killed.
	require.NoError(c, os.RemoveAll(c.metricsFile()))
	text := s.errors
	if !json.Valid([]byte(s.output)) {
		text = s.output + s.errors
	}
	return c.judge.CheckStatements(judge.Command{
		Typed:    judge.Typed{Sudo: s.sudo, Inventory: c.box.Inventory(), RunDir: c.runDirOf(s), NamesRunDir: s.runDir != ""},
		Exit:     s.exit,
		Text:     text,
		Progress: s.progress,
		Checked:  s.checked,
		IsCheck:  s.isCheck,
		Plan:     s.plan,
		Status:   s.status,
		Metrics:  string(metrics),
	})
}

// selected returns the masters that are on, and that the limit of a command does not leave out.
func (c *cluster) selected(command string) []string {
	return slices.DeleteFunc(slices.Clone(masters), func(master string) bool { return master == c.off || isLeftOut(master, command) })
}

// runCheck runs 'certbook check' as a command of the sequence.
func (c *cluster) runCheck(s *step, flags []string) {
	c.Helper()
	s.op = &judge.Operation{}
	s.checked, s.isCheck = c.selected(s.command), true
	c.execute(s, 0, slices.Concat([]string{"check"}, c.site(), flags))
}

// lastAdvice returns the first run, resume or rollback that the last command has advised, or else the status after it.
func (c *cluster) lastAdvice() (judge.Advice, bool) {
	if len(c.history) == 0 {
		return judge.Advice{}, false
	}
	last := c.history[len(c.history)-1]
	said := last.output + last.errors
	if !strings.Contains(last.status, "No cluster is known") { // That advice is for this machine, and not for the inventory.
		said += last.status
	}
	for _, advice := range judge.AdviceIn(said) {
		if slices.Contains([]string{"run", "resume", "rollback"}, advice.Verb()) {
			return advice, true
		}
	}
	return judge.Advice{}, false
}

// pasteLastAdvice checks the half of rule 13 that needs a trial. On a damaged cluster the advised command may fail, but
// it is never a wrong command line.
func (c *cluster) pasteLastAdvice() {
	c.Helper()
	advice, exists := c.lastAdvice()
	require.True(c, exists, "the last command has advised nothing")
	adviser := c.history[len(c.history)-1]
	c.Logf("the advice: certbook %s", advice.Line)
	s := c.runPasted(&step{command: "paste", sudo: advice.Sudo}, advice.Line)
	mayFail := c.mayNeedHands() || strings.Contains(s.errors, "--break-lock")
	isRefused := s.exit == 2 || (s.exit == 1 || s.exit == 5) && !mayFail
	c.expect(!isRefused, "rule 13: the advice is refused:\n%s\n%s", adviser.output+adviser.errors+adviser.status, s.output+s.errors)
}

// warning returns an overlay with a step that warns on each master.
func (c *cluster) warning() string {
	return c.writeOverlay("warning", `insert:
  - at: before_host
    steps:
      - {id: rack, action: assert, with: {that: true, warning: the rack has only one power supply}}`)
}
