//go:build full

package contract_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestForeignContentStays requires that a run and its rollback change nothing but what the plan names.
func TestForeignContentStays(t *testing.T) {
	t.Parallel()
	needsRoot(t)
	for _, target := range readYAML[sharedTarget](t, "foreign") {
		t.Run(target.Action+"/"+target.Name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, target.Running)
			s.prepare(target)
			before := s.files()
			run := s.runKeepsForeignContent(target)
			s.rollbackKeepsForeignContent(target, run, before)
		})
	}
}

func (s site) prepare(target sharedTarget) {
	s.script(target.Given)
	if !target.Earlier.IsZero() {
		s.write("case.yaml", fmt.Sprintf("version: 1\nname: earlier\nplays: [{name: earlier, hosts: m1, steps: [%s]}]\n", oneLine(s.T, target.Earlier)))
		require.True(s, s.run().succeeded, "the earlier run succeeds")
	}
	s.script(target.Then)
	s.writePlaybook(target.Action, &testCase{With: target.With})
}

func (s site) runKeepsForeignContent(target sharedTarget) result {
	files, foreign := s.files(), s.script(target.Foreign)
	require.NotEmpty(s, foreign, "the target has foreign content")
	attributes := map[string]*syscall.Stat_t{}
	for name := range files {
		attributes[name] = s.attributesOf(name)
	}

	plan := s.plan()
	run := s.run()
	require.True(s, plan.succeeded && run.succeeded, "the plan and the run succeed")
	s.script(target.Judge)
	require.Equal(s, foreign, s.script(target.Foreign), "the run keeps what belongs to others")
	if target.Action == "run-command" { // Nobody knows what a command will do.
		return run
	}
	changed := differing(files, s.files())
	s.planNames(plan, withoutRequests(plan, changed), nil)
	for _, name := range changed {
		if old, now := attributes[name], s.attributesOf(name); old != nil && now != nil {
			s.planNamesAttributes(plan, name, old, now)
		}
	}
	return run
}

// withoutRequests leaves out the CSRs and signed certificates on the controller that a plan has named as certificates.
func withoutRequests(plan planned, files []string) []string {
	files = slices.Clone(files)
	for _, change := range plan.changes {
		files = slices.DeleteFunc(files, func(name string) bool {
			return strings.Contains(name, "/controller/requests/"+change.Subject+".")
		})
	}
	return files
}

// attributesOf returns nil if there is no such file.
func (s site) attributesOf(name string) *syscall.Stat_t {
	info, err := os.Lstat(name)
	if os.IsNotExist(err) {
		return nil
	}
	require.NoError(s, err)
	return info.Sys().(*syscall.Stat_t)
}

// planNamesAttributes requires that the plan has named the old mode and the old owner of a file, if it has lost them.
func (s site) planNamesAttributes(plan planned, name string, old, now *syscall.Stat_t) {
	var said string
	for _, change := range plan.changes {
		if s.at("m1"+change.Path) == name {
			said = change.From
		}
	}
	if old.Mode != now.Mode {
		require.Contains(s, said, fmt.Sprintf("%o", old.Mode&0o7777), "the plan names the mode of %s", name)
	}
	if old.Uid != now.Uid || old.Gid != now.Gid {
		require.Regexp(s, fmt.Sprintf(`\b%d\b`, old.Uid), said, "the plan names the owner of %s", name)
	}
}

func (s site) rollbackKeepsForeignContent(target sharedTarget, run result, beforeRun map[string]string) {
	afterRun, foreignAfterRun := s.files(), s.script(target.Foreign)
	s.script(target.Change)
	beforeRollback, foreign := s.files(), s.script(target.Foreign)
	require.NotEqual(s, foreignAfterRun, foreign, "somebody else changes the target")

	rollback := s.tryRollback(run)
	require.Equal(s, foreign, s.script(target.Foreign), "the rollback keeps what belongs to others")
	changed := differing(beforeRollback, s.files())
	if target.Undone == "" {
		require.Empty(s, changed)
		require.Contains(s, rollback.stdout+rollback.stderr, target.Conflict)
		return
	}
	require.True(s, rollback.succeeded, "the rollback succeeds")
	s.script(target.Undone)
	for _, name := range changed {
		if !hasCopies.MatchString(name) {
			require.Contains(s, differing(beforeRun, afterRun), name, "the rollback only changes what the run has changed")
		}
	}
}
