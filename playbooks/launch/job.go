package launch

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"slices"
	"strings"
	"time"

	"certbook/actions"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/display"

	"golang.org/x/crypto/ssh"
)

// Job is a playbook that is ready to run on a cluster. It is never modified: a plan and the run
// after it are compiled from the same documents.
type Job struct {
	cluster  *Cluster
	docs     *loaded
	key      ssh.Signer            // signs the log; may be nil
	origin   engine.Origin         // why the run is started; fullOrigin adds by whom
	done     engine.Past           // what earlier runs did, which is not repeated
	ownsLock func(run string) bool // reports whether to take over the locks of a run; may be nil

	continues  *history.Operation      // what it resumes or rolls back; may be nil
	undo       *engine.Undo            // of a rollback: the operation
	missed     []history.MissedCleanup // what earlier runs have left undone; Run sets it
	unattended bool
	aside      bool // it finds out nothing about the cluster, whose status stays as it is
}

// Load reads the documents of a new run. playbook is the name of a shipped one, or a path. The
// overlays are applied after those of the options.
func (c *Cluster) Load(ctx context.Context, playbook string, overlays ...string) (*Job, error) {
	o := c.opt
	o.Overlays = slices.Concat(o.Overlays, overlays)
	j := &Job{cluster: c.with(o)}
	var err error
	if j.docs, err = j.cluster.load(ctx, playbook); err != nil {
		return nil, err
	}
	if j.origin.Invocation, err = o.invocation(playbook); err != nil {
		return nil, err
	}
	if j.origin.Invocation.Cluster, err = o.name(j.docs.inventory); err != nil {
		return nil, err
	}
	if j.key, err = c.signKey(ctx); err != nil {
		return nil, err
	}
	return j, nil
}

// Compile finds the errors that only show when the documents are put together. It connects to no
// host. Plans and runs do this themselves.
func (j *Job) Compile() (*engine.Plan, error) { return j.compile("", true) }

// compile makes a plan that only shows changes if plan is true, else one that makes them.
func (j *Job) compile(id string, plan bool) (*engine.Plan, error) {
	compiled, err := j.docs.cleaningUp(j.origin.Displaces).compile(j.actions(), id, plan)
	if err != nil {
		return nil, err
	}
	warnings := slices.Concat(j.docs.warnings, compiled.Warnings, shortThresholds(compiled), actions.WindowWarnings(compiled))
	if !j.unattended { // A timer prints nothing unless something is wrong.
		warnings = append(warnings, j.docs.overriddenVariables()...)
	}
	if j.cluster.opt.Lint { // Lint gets these from Unused, and knows whether another playbook applies them.
		for _, note := range compiled.NotApplied {
			warnings = slices.DeleteFunc(warnings, func(text string) bool { return text == note.Line() })
		}
	}
	j.warn(warnings...)
	return j.continued(compiled)
}

// warn prints the warnings that were not printed before.
func (j *Job) warn(warnings ...string) {
	for _, text := range warnings {
		j.cluster.noticeOnce("warning: " + display.Line(text))
	}
}

// actions returns what the actions need from the controller.
func (j *Job) actions() actions.Context {
	return actions.Context{Ask: j.ask, Now: time.Now, Lock: j.locking(), Exchange: cmp.Or(j.cluster.opt.Exchange, DefaultExchange),
		Unattended: j.unattended, Yes: j.cluster.opt.Yes, Excluded: j.excludedMasters()}
}

func (j *Job) ask(ctx context.Context, question string) (bool, error) {
	if j.cluster.opt.Yes {
		return true, nil
	}
	return j.cluster.opt.Prompter.Confirm(ctx, question)
}

// fullOrigin returns the origin of the run, including who started it and where.
func (j *Job) fullOrigin() engine.Origin {
	o := j.origin
	o.User, o.Version = "unknown", j.cluster.opt.Version
	if u, err := user.Current(); err == nil {
		o.User = u.Username
	}
	if sudo := os.Getenv("SUDO_USER"); sudo != "" {
		o.User = sudo + " as " + o.User
	}
	o.Machine, _ = os.Hostname() // "" if unknown
	return o
}

// locking returns the owner of the locks of this run, and which other locks it may take over:
// those of the runs that it resumes or undoes, and of runs that succeeded.
func (j *Job) locking() engine.Locking {
	o := j.fullOrigin()
	name, _, _ := strings.Cut(o.User, " as ")
	return engine.Locking{
		Owner: name + "@" + o.Machine, PID: os.Getpid(), Break: j.cluster.opt.BreakLock,
		Resumable: j.cluster.runs().Resumable, Final: j.isFinal, Flag: RunDirFlag(j.cluster.opt.RunDir),
		Related: func(run string) bool {
			return j.ownsLock != nil && j.ownsLock(run) || j.cluster.runs().Succeeded(run)
		},
	}
}

// isFinal reports whether a run of this machine can no longer be rolled back. The ID comes from a host.
func (j *Job) isFinal(id string) bool {
	if !history.IsID(id) {
		return false
	}
	run, err := j.cluster.runs().Run(id)
	return err == nil && !status.CanBeUndone(run)
}
