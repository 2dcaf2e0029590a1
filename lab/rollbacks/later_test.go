//go:build full

package rollbacks

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// laterCommand runs a command, judges its result, and returns those that may follow it.
type laterCommand func() []laterCommand

// play runs the playbook of the scene, and up to three later commands.
func (s *scene) play() {
	said, code := s.start()
	next := s.afterRun(said, code)
	if s.resumes && code != 0 {
		next = []laterCommand{s.resume}
	}
	for count := 0; ; count++ {
		s.judge.nothingIsLost(s.t, s.snapshot(), s.everywhere())
		if count == 3 || len(next) == 0 || s.t.Failed() {
			return
		}
		next = pick(s.rand, next)()
	}
}

// afterRun judges the rollback of a run that has failed.
func (s *scene) afterRun(said string, code int) []laterCommand {
	switch code {
	case 1, 5:
		s.judgeRollback(said)
		return []laterCommand{s.moreRuns}
	case -1: // The lock keeps other runs away.
		return []laterCommand{s.undoRun}
	}
	return []laterCommand{s.undoRun, func() []laterCommand {
		s.moreRuns()
		if !s.judge.hasChangeInPlace() { // Nothing of the run has to be kept.
			return nil
		}
		return []laterCommand{s.undoRun}
	}}
}

func (s *scene) judgeRollback(said string) {
	end := s.snapshot()
	if exceptions := s.judge.verdict(s.t, end, s.everywhere(), withoutRoutine(said)); exceptions == 0 {
		s.checkService()
	}
	s.judge.sawRun(end, false)
}

// runs returns the IDs of the runs so far, oldest first.
func (s *scene) runs() (ids []string) {
	dirs, err := filepath.Glob(s.root + "/controller/runs/[0-9]*")
	require.NoError(s.t, err)
	require.NotEmpty(s.t, dirs)
	for _, dir := range dirs {
		ids = append(ids, filepath.Base(dir))
	}
	return ids
}

// withoutPauses runs a command during which the second writer does nothing.
func (s *scene) withoutPauses(args ...string) string {
	out, err := s.command(args...).CombinedOutput()
	s.t.Logf("$ certbook %s: %v\n%s", args, err, out)
	return string(out)
}

var question = regexp.MustCompile(`--again\s+(\S+)`)

// resume resumes the run, and answers truthfully whether a command has its effect.
func (s *scene) resume() []laterCommand {
	args := []string{"resume", s.runs()[0]}
	answer := "--again"
	if s.commandHasRun {
		answer = "--done"
	}
	before := len(s.runs())
	said, code := s.run(-1, args...)
	if asked := question.FindAllStringSubmatch(said, -1); asked != nil {
		for _, step := range asked {
			args = append(args, answer, step[1])
		}
		said, code = s.run(-1, args...)
	}
	if code == 0 {
		s.judge.resumedAs(s.t, s.withoutChance(s.uninterrupted()), s.withoutChance(s.snapshot()))
	} else if isRefused := len(s.runs()) == before; isRefused {
		return []laterCommand{s.undoRun}
	}
	return s.afterRun(said, code)
}

func (s *scene) undoRun() []laterCommand {
	// After a killed command, --force would also undo what the second writer does now.
	mayBeForced := s.hasKilledCommand && (s.resumes || s.hasConflicts)
	if !mayBeForced {
		s.writeAsSomebodyElse()
	}
	before, count := s.snapshot(), len(s.runs())
	if mayBeForced && !s.resumes {
		clear(s.judge.cutOff)
		s.judgeRollback(s.withoutPauses("rollback", s.runs()[0], "--force"))
	} else {
		s.judgeRollback(s.rollBack())
	}
	if len(s.runs()) == count {
		return nil
	}
	return []laterCommand{s.moreRuns, func() []laterCommand { return s.undoRollback(before) }}
}

// rollBack rolls the run back. If that is refused because of a conflict, it follows the advice to force it.
func (s *scene) rollBack() string {
	said := s.withoutPauses("rollback", s.runs()[0])
	if strings.Contains(said, "use --force") {
		assert.Empty(s.t, differing(s.judge.latest.entries, s.snapshot().entries), "a refusal changes nothing")
		assert.True(s.t, s.judge.hasObstacle(), "the rollback is refused without a conflict")
		said = s.withoutPauses("rollback", s.runs()[0], "--force")
	}
	return said
}

// undoRollback rolls back the last rollback, which has found a certain tree.
func (s *scene) undoRollback(before snapshot) []laterCommand {
	s.withoutPauses("rollback", slices.Max(s.runs()))
	end := s.snapshot()
	for _, name := range differing(before.entries, end.entries) {
		if !strings.Contains(name, "/.certbook.") { // The temporary files of a killed run do not come back.
			assert.Equal(s.t, before.entries[name], end.entries[name], "%s is not as before the rollback", name)
		}
	}
	return []laterCommand{s.moreRuns}
}

// moreRuns runs another playbook, which keeps as little as it can, and fails.
func (s *scene) moreRuns() []laterCommand {
	s.write("/controller/nightly.yaml", `version: 1
name: nightly
vars: {keep_backups: 1}
plays:
- name: nightly
  hosts: all
  steps:
  - {id: backup, action: backup-dir, with: {src: /srv/control, dest: /var/backups/certbook, keep: 1}}
  - {id: note, action: write-file, with: {dest: /srv/note, text: night}}
  - {id: hook, action: run-command, with: {argv: ["false"], read_only: true}}
`)
	for range 2 {
		require.Regexp(s.t, "hook +failed", s.withoutPauses(append([]string{"run", "nightly.yaml"}, s.flags...)...))
	}
	return nil
}

// withoutChance returns the entries without what differs between any two runs, which is the content of renewed files.
func (s *scene) withoutChance(tree snapshot) map[string]entry {
	entries := maps.Clone(tree.entries)
	for name, e := range entries {
		if s.isRenewal && e.Content != s.judge.first.entries[name].Content {
			e.Content = "renewed"
			entries[name] = e
		}
	}
	return entries
}
