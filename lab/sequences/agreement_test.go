//go:build linux && full

package sequences

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"certbook/lab/sequences/internal/judge"
)

// Rule 7 of the search: 'certbook repair' does what it has shown, and nothing else. It gives no master the
// identity of another one, and restarts no process with a key that its peers refuse. The files and the processes of the
// masters say what it has done.

// footprint has the content of each file of a master, and what identifies each of its processes.
type footprint map[string]string

// process is in front of the name of a process in a footprint.
const process = "process "

// footprints returns the footprint of each master that is on.
func (c *cluster) footprints(trees ...string) map[string]footprint {
	all := map[string]footprint{}
	for _, master := range slices.DeleteFunc(slices.Clone(masters), func(m string) bool { return m == c.off }) {
		root := os.DirFS(c.root(master))
		kubelet, _ := fs.ReadFile(root, "run/demo/kubelet.service") // It is missing until the first restart.
		found := footprint{process + "kubelet": string(kubelet)}
		for _, container := range c.running(master) {
			found[process+container.Metadata.Name] = container.ID
		}
		for _, tree := range trees {
			require.NoError(c, fs.WalkDir(root, tree, func(name string, entry fs.DirEntry, err error) error {
				if err == nil && !entry.IsDir() {
					text, _ := fs.ReadFile(root, name) // A link may lead to a file that is lost.
					found[name] = string(text)
				}
				return err
			}))
		}
		all[master] = found
	}
	return all
}

// differences returns the names of the files and processes that are not the same.
func (f footprint) differences(other footprint) []string {
	names := slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(f)), maps.Keys(other))))
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return f[name] == other[name] })
}

// requireNoChange runs a command that must leave every byte and every process of the masters alone.
func (c *cluster) requireNoChange(args ...string) *step {
	c.Helper()
	before := c.footprints("etc", "var")
	s := c.ask(args...)
	for master, after := range c.footprints("etc", "var") {
		changed := after.differences(before[master])
		c.expect(len(changed) == 0, "rule 7: certbook %v has changed %v on %s:\n%s", args, changed, master, s.output+s.errors)
	}
	return s
}

// shownStep is a step in the JSON of a repair.
type shownStep struct {
	Kind   string
	Advice struct{ Verb, Playbook, Limit, Set, Kubeconfig string }
	Cost   struct {
		Hosts, Restarts, Keys []string
		API                   string
		CleansUp              string `json:"cleans_up"`
	}
}

// repairOnce runs one repair that gives up soon.
func (c *cluster) repairOnce(s *step, killAfter int, flags []string) {
	c.Helper()
	s.playbook = "renew"
	c.judgeRepair(s, killAfter, append([]string{"-f", shortWaits(c.T, "renew")}, flags...))
}

// judgeRepair makes a dry run and one repair, and judges what that has done. The text of the repair becomes the output of s.
func (c *cluster) judgeRepair(s *step, killAfter int, flags []string) {
	c.Helper()
	args := slices.Concat([]string{"repair", "-o", "json"}, c.site(), flags)
	dry := c.requireNoChange(append(slices.Clip(args), "--dry-run")...)
	var document repairDocument
	c.expect(json.Unmarshal([]byte(dry.output), &document) == nil, "rule 7: the dry run has failed:\n%s", dry.output+dry.errors)

	s.op = &judge.Operation{}
	s.checked = c.selected(s.command)
	before, stages, impersonations := c.footprints(judged...), c.stages(), c.judge.Impersonations()
	c.execute(s, killAfter, append(args, "--yes", "--progress", "json"))
	ending := s.output
	s.output = s.errors
	c.requireShown(s)
	c.expect(!slices.ContainsFunc(judge.Authorities, func(a judge.Authority) bool { return c.judge.Stage(a) > stages[a] }),
		"rule 7: the repair has carried a rotation to another stage:\n%s", s.output)
	for master, after := range c.footprints(judged...) {
		for _, name := range after.differences(before[master]) {
			change := change{master: master, name: name, old: before[master][name], new: after[name]}
			objection := c.objection(change, s, document.Check.Route)
			c.expect(objection == "", "rule 7: the repair has changed %s on %s, %s:\n%s\nThe dry run:\n%s", name, master, objection, s.output, dry.errors)
		}
	}
	for _, impersonation := range c.judge.Impersonations() {
		c.expect(slices.Contains(impersonations, impersonation), "rule 7: after the repair, %s:\n%s", impersonation, s.output)
	}
	if s.exit != killed {
		c.requireSoundEnding(s, ending, flags)
	}
}

// judged are the directories that the components read.
var judged = []string{"etc", "var/lib/kubelet"}

// change is a file or a process that a repair has changed. The content of a file that does not exist is "".
type change struct{ master, name, old, new string }

// objection returns why a repair should not have made a change, or "". shown are the steps of its dry run.
func (c *cluster) objection(made change, repair *step, shown []shownStep) string {
	if len(shown) == 0 {
		return "although it had nothing to do"
	}
	first := shown[0].Cost
	component, isRestart := strings.CutPrefix(made.name, process)
	announcing := shown
	if len(repair.started) == 1 {
		announcing = shown[:1]
	}
	namesHost := func(s shownStep) bool { return slices.Contains(s.Cost.Hosts, made.master) }
	namesRestart := func(s shownStep) bool { return namesHost(s) && slices.Contains(s.Cost.Restarts, component) }
	isCleanUp := first.CleansUp != "" && !isRestart && (made.new == "" || c.hadBefore(made))
	switch {
	case isLeftOut(made.master, repair.command):
		return "which --limit leaves out"
	case strings.Contains(repair.command, "frozen ") && first.API != "ongoing" && !isCleanUp:
		return "in a freeze"
	case !slices.ContainsFunc(announcing, namesHost):
		return "which is not among the hosts of its dry run"
	case isRestart && !slices.ContainsFunc(announcing, namesRestart):
		return "which is not among the restarts of its dry run"
	}
	if refused := c.judge.RefusedFiles(made.master, component); isRestart && len(refused) > 0 {
		return "although the other masters refuse its " + strings.Join(refused, " and ")
	}
	for _, a := range judge.Authorities {
		isNamed := slices.ContainsFunc(shown, func(s shownStep) bool { return slices.Contains(s.Cost.Keys, a.Name) })
		replacesAuthority := (made.name == a.Key || made.name == a.Trusted) && made.old != ""
		if replacesAuthority && !isNamed && !isCleanUp {
			return "without saying that it changes " + a.Name
		}
	}
	return ""
}

// hadBefore reports whether a file has got a content that it had before some earlier command.
func (c *cluster) hadBefore(made change) bool {
	for command := range c.history {
		if old, err := os.ReadFile(filepath.Join(c.backupOf(made.master, command+1), made.name)); err == nil && string(old) == made.new {
			return true
		}
	}
	return false
}

// isLeftOut reports whether the limit at the end of a command leaves out a master.
func isLeftOut(master, command string) bool {
	_, limit, isLimited := strings.Cut(command, "--limit=")
	return isLimited && strings.Contains(limit, master) == strings.HasPrefix(limit, "!")
}

// requireShown checks that a repair has printed the command of each playbook before it has begun with that.
func (c *cluster) requireShown(s *step) {
	c.Helper()
	parts := strings.Split(s.output, "\n==> ")
	for i, playbook := range s.started {
		printed := strings.Join(parts[:min(i+1, len(parts))], "")
		c.expect(strings.Contains(printed, "certbook run "+playbook+" "), "rule 7: the repair has not shown %s:\n%s", playbook, s.output)
	}
}

func (c *cluster) stages() map[judge.Authority]judge.Stage {
	stages := map[judge.Authority]judge.Stage{}
	for _, a := range judge.Authorities {
		stages[a] = c.judge.StageBeforeLoss(a)
	}
	return stages
}

// freeze returns an overlay that forbids all changes, and also changes a step that only some playbooks have.
func (c *cluster) freeze() string {
	return c.writeOverlay("freeze", `steps: [{id: healthy_after, timeout: 30m}]
insert:
  - at: before_run
    steps:
      - {id: freeze, action: maintenance-window, with: {zone: UTC, freezes: [{from: 2020-01-01, to: 2099-01-01, reason: frozen}]}}`)
}
