package judge

import (
	"slices"
	"strings"
)

// Command is a command of Certbook that has run, with all that was said before, during and after it.
type Command struct {
	Typed    Typed
	Exit     int      // It is negative if the command was killed.
	Text     string   // what it has printed for people, without the progress
	Progress []Event  // of all its runs
	Checked  []string // the masters that a check or a repair was asked to read
	IsCheck  bool     // It is 'certbook check'.
	Plan     *Plan    // It is nil if no plan can be made for the command, as for a resume.
	Status   string   // the output of 'certbook status' afterwards
	Metrics  string   // the file of --metrics, or ""
}

// Typed is what a user types around each command.
type Typed struct {
	Sudo        bool
	Inventory   string
	RunDir      string
	NamesRunDir bool // The run directory is not the default one, and was given with --run-dir.
}

// Event is a line of the progress, or of the log of a plan.
type Event struct {
	Event, Run, Host, Step, Action string

	Origin   struct{ Playbook string }
	Changes  []Change
	Removed  []string // the directories of old runs
	Warnings []string
	Stands   bool // A resumed run repeats what an earlier attempt has found.
}

// Change is something that a step would change.
type Change struct {
	Subject, Path string
	Also          []string // other files that are written with it
}

// CheckStatements returns what is untrue or missing in the statements about a command. It follows [Judge.Check].
func (j *Judge) CheckStatements(c Command) []string {
	known := j.learn(c)
	violations := slices.Concat(
		known.lateExpiries(c),
		j.lateRenewals(c),
		known.falseCalm(c),
		j.falseAlarm(c),
		j.unplannedChanges(c),
		lostWarnings(c),
		unusableAdvice(c),
	)
	slices.Sort(violations)
	return slices.Compact(violations)
}

func (c Command) hasEmptyStatus() bool { return strings.Contains(c.Status, "No cluster is known") }

func (c Command) wasKilled() bool { return c.Exit < 0 }

// hasSucceeded reports whether the command has done its work. It may have found a problem.
func (c Command) hasSucceeded() bool { return c.Exit == 0 || c.hasFoundProblem() }

func (c Command) hasFoundProblem() bool { return c.Exit == 3 || c.Exit == 4 }

// hasRead reports whether the command has read the certificates of a master, and has lived to note them.
func (c Command) hasRead(master string) bool {
	reads := func(e Event) bool {
		return e.Event == "step-ok" && e.Action == "check-expiry" && e.Host == master && !e.Stands
	}
	hasChecked := c.hasSucceeded() && slices.Contains(c.Checked, master)
	return hasChecked || !c.wasKilled() && slices.ContainsFunc(c.Progress, reads)
}

// oneLine joins the lines of a text, which may have been wrapped.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
