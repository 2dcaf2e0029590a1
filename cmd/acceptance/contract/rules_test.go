package contract_test

import (
	"encoding/json"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

// keepsContract plans a case, runs it, runs it again, and rolls it back.
func (s site) keepsContract(action string, c *testCase) {
	s.script(c.Given)
	s.writePlaybook(action, c)
	files, processes := s.files(), s.processes()

	plan := s.plan()
	require.Empty(s, differing(files, s.files()), "a plan changes nothing")
	require.Equal(s, c.Refused == "", plan.succeeded, "a plan fails if the step is refused")
	run := s.run()
	require.Equal(s, c.Refused+c.Fails == "", run.succeeded, "whether the run succeeds")
	changed, restarted := differing(files, s.files()), differing(processes, s.processes())
	require.ElementsMatch(s, c.Restarts, restarted, "what is restarted")
	for _, text := range []string{c.Fails, c.Warns, c.Says} {
		require.Contains(s, run.stderr+run.stdout, text)
	}
	s.script(c.Judge)

	if c.Refused != "" {
		require.Contains(s, plan.stderr+plan.Error, c.Refused)
		require.Empty(s, changed, "a refusal comes before any change")
	}
	if !run.succeeded {
		return
	}
	s.planWarns(plan, c.Warns)
	if c.Warns == "" {
		require.NotContains(s, run.stdout, "Warnings:")
	}
	if action != "run-command" { // Nobody knows what a command will do.
		s.planNames(plan, changed, restarted)
	}
	for _, name := range restarted {
		verb := "restarted"
		if strings.HasSuffix(s.processes()[name], "reload "+name+"\n") {
			verb = "reloaded"
		}
		require.Regexp(s, `(?s)\n +`+verb+` .*`+name, run.stdout, "the summary names every restart")
	}
	hasActed := len(changed)+len(restarted) > 0
	if hasActed {
		require.NotContains(s, run.stdout, "nothing to change")
	}
	if c.Undone == "" && !c.Repeats && len(plan.changes) > 0 {
		s.secondRunChangesNothing()
	}
	needsUndo := action == "run-command" || action == "http-request"
	if c.Undone != "" || !needsUndo && !strings.Contains(run.stdout, "nothing to change") {
		s.rollbackRestores(c, run, files)
	}
}

// rollbackRestores rolls a run back, and compares the files with those before it.
func (s site) rollbackRestores(c *testCase, run result, before map[string]string) {
	after := s.files()
	rollback := s.rollBack(run)
	require.Empty(s, differing(restorable(before), restorable(s.files())), "a rollback restores all files")
	s.script(c.Undone)

	nextNeedsFiles := c.Then != nil && c.Undone == "" && len(differing(after, s.files())) > 0
	switch {
	case !nextNeedsFiles:
	case !c.Earlier.IsZero(): // The next case may rely on which processes are older than the files of that step.
		require.True(s, s.run().succeeded)
	default:
		s.rollBack(rollback)
		require.Empty(s, differing(restorable(after), restorable(s.files())), "a rollback can be rolled back")
	}
}

func (s site) rollBack(run result) result {
	rollback := s.tryRollback(run)
	require.True(s, rollback.succeeded, "the rollback succeeds")
	return rollback
}

func (s site) tryRollback(run result) result {
	args := []string{"rollback", runID.FindStringSubmatch(run.stdout)[1], "--yes"}
	if !s.running {
		args = append(args, "--set", "restart=none", "--set", "verify_served=false")
	}
	return s.certbook(args...)
}

var (
	runID     = regexp.MustCompile(`(?m)^run (\S+):`)
	hasCopies = regexp.MustCompile(`/var/backups/|/certbook-exchange($|/\.replaced|/\.gitignore$)`)
	inode     = regexp.MustCompile(` inode \d+`)
)

// restorable returns descriptions without what no rollback brings back: the inodes, and the absence of backups.
func restorable(files map[string]string) map[string]string {
	all := map[string]string{}
	for name, description := range files {
		if !hasCopies.MatchString(name) {
			all[name] = inode.ReplaceAllString(description, "")
		}
	}
	return all
}

func (s site) run() result { return s.certbook("run", s.at("case.yaml"), "--yes") }

func (s site) secondRunChangesNothing() {
	files, processes := s.files(), s.processes()
	require.Contains(s, s.run().stdout, "ok, nothing to change")
	require.Empty(s, differing(files, s.files()))
	require.Empty(s, differing(processes, s.processes()))
}

// planned is what 'certbook plan' has printed.
type planned struct {
	result
	report.Document
	changes  []engine.Change
	removed  []string
	findings []string
}

func (s site) plan() planned {
	plan := planned{result: s.certbook("plan", s.at("case.yaml"), "-o", "json")}
	if plan.stdout != "" { // An invalid playbook has no plan.
		require.NoError(s, json.Unmarshal([]byte(plan.stdout), &plan.Document))
	}
	for _, host := range plan.Hosts {
		for _, step := range host.Steps {
			plan.changes = append(plan.changes, step.Changes...)
			plan.removed = append(plan.removed, step.Removed...)
		}
		for _, finding := range host.Findings {
			plan.findings = append(plan.findings, finding.What)
		}
	}
	return plan
}

// planWarns requires a warning or finding with a text, or no warning if that is "".
func (s site) planWarns(plan planned, text string) {
	if text == "" {
		require.Empty(s, plan.Warnings)
		require.NotContains(s, plan.stderr, "warning")
	}
	require.Contains(s, plan.stderr+strings.Join(slices.Concat(plan.Warnings, plan.findings), "\n"), text)
}

// planNames requires that the plan has named each changed file, or a directory above it, and each restart.
func (s site) planNames(plan planned, changed, restarted []string) {
	var named, processes []string
	for _, dir := range plan.removed {
		named = append(named, s.at("m1"+dir))
	}
	for _, change := range plan.changes {
		processes = append(processes, strings.TrimSuffix(change.Subject, ".service"), change.Restarts)
		for _, file := range append(change.Also, change.Path) {
			if file != "" {
				named = append(named, s.at("m1"+file))
			}
		}
		if change.Backup != "" { // The run has another ID than its plan.
			named = append(named, s.at("m1"+path.Join(change.Backup, "../..")))
		}
		if file, isFetched := strings.CutSuffix(change.Subject, " on the controller"); isFetched {
			named = append(named, s.at("controller/"+file))
			named = append(named, s.at("controller/certbook-exchange/.gitignore")) // It comes with the directory.
		}
	}
	for _, link := range named {
		if target, err := filepath.EvalSymlinks(link); err == nil {
			named = append(named, target)
		}
	}
	for _, file := range changed {
		covers := func(name string) bool {
			return strings.HasPrefix(file+"/", name+"/") || strings.HasPrefix(name, file+"/")
		}
		require.True(s, slices.ContainsFunc(named, covers), "the plan does not name %s", file)
	}
	require.Subset(s, processes, restarted, "the plan names every restart")
}
