package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/standalone"
	fleetview "certbook/cmd/internal/fleet/view"
	"certbook/cmd/internal/live"
	"certbook/engine"
	"certbook/engine/timer"
	"certbook/playbooks/launch"
	"certbook/schema/advice/command"
	"certbook/schema/display"
)

func fleetRunCommand(std streams) *cobra.Command {
	j := &fleetJob{std: std}
	var order standalone.Order
	cmd := &cobra.Command{
		Use:   "run FLEET [PLAYBOOK]",
		Short: "Roll a playbook out to the clusters (default: renew)",
		Long: `Runs a playbook on each cluster on which it would change something, wave after
wave, the earliest expiry first. Each cluster gets a health check after its run,
and a wave only opens while the clusters before it are healthy. If more clusters
fail than a wave allows, the rollout halts. Clusters that are offline, busy or
held back are retried. Without a terminal it needs --yes.

Ctrl-C starts nothing new, and lets the running clusters finish. A second Ctrl-C
stops them after their current steps. The same command continues a rollout that
has halted, was cancelled or killed, or has left clusters out.

A cluster that is not healthy after a change stops this and every later rollout,
of any playbook, until it is healthy, was rolled back, or is named in --dismiss.

Each cluster has its own runs, in RUN-DIR/fleets/FLEET/clusters/NAME. Give that
directory to resume, rollback and report as their --run-dir.

The exit code is 5 if a cluster needs manual attention, else 4 if one may expire
first, else 1 if one has failed or stayed offline or busy, else 3 if something
is left or needs attention.`,
		Example: `  certbook fleet run fleet.yaml
  certbook fleet run fleet.yaml --yes --approve prod
  certbook fleet run fleet.yaml ./mine.yaml -l env=dev`,
		Args: arguments(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error { return j.run(cmd.Context(), args, order) },
	}
	f := cmd.Flags()
	j.flags(f)
	j.hostFlags(f)
	j.playbookFlags(f)
	j.reporting.flags(f)
	f.StringVar(&j.sign.file, "sign-key", os.Getenv("CERTBOOK_SIGN_KEY"), "key `file` for signing the logs; see 'certbook run --help'")
	f.BoolVarP(&j.yes, "yes", "y", false, "do not ask for confirmation; this approves no wave")
	f.StringSliceVar(&order.Approve, "approve", nil, "approve these `waves`, as last shown by 'fleet plan' or 'fleet run'")
	f.BoolVar(&order.Restart, "restart", false, "begin a new rollout, without the approvals and failed runs of the last one; unhealthy clusters still stop it")
	f.StringSliceVar(&order.Dismiss, "dismiss", nil, "continue even if these `clusters` are unhealthy, offline or held back")
	f.StringVar(&j.progress, "progress", defaultProgress(), "`how` to show the progress on stderr: tty, plain, json, or auto")
	setChoices(f, "progress", progressModes)
	f.BoolVar(&j.forTimer, "unattended", false, "for timers: never prompt, and print nothing if nothing is due")
	f.BoolVar(&j.try, "try", false, "with --unattended: test the prerequisites without changing anything")
	return cmd
}

// errNoQuestions is why the process of a cluster cannot use -K.
var errNoQuestions = display.Errorf("--ask-sudo-pass: a rollout cannot ask; use --sudo-password-file, or sudo_password in the inventory's secrets")

func (j *fleetJob) run(ctx context.Context, args []string, order standalone.Order) error {
	if err := j.prepare(ctx, args, order); err != nil {
		j.recordFailure(ctx, err)
		return err
	}
	if j.try {
		return j.rehearse(ctx)
	}
	if !j.yes && !j.forTimer {
		if err := j.confirm(ctx, order.Dismiss); err != nil {
			return err
		}
		order.AskApproval = j.ask
	}
	surviveSIGPIPE()
	order.Playbook, order.Unattended, order.Command = j.playbook, j.forTimer, j.repeatCommand().String()
	if j.yes || j.forTimer {
		order.Command = j.repeatCommand().Add("--yes").String()
	}
	order.Alarm = func(doc *fleetview.FleetDocument) { j.alarm(ctx, order, doc) }
	return j.rollAndReport(ctx, order)
}

// recordFailure tells the status, the metrics and the channels that a timer has ended without the result of a rollout.
func (j *fleetJob) recordFailure(ctx context.Context, reason error) {
	if !j.isUnattended() {
		return
	}
	if j.Controller == nil {
		_ = j.readFleet() // If the document has an error, the metrics and the channels still work.
	}
	if err := j.NotStarted(ctx, j.file, reason); err != nil {
		fmt.Fprintln(j.std.err, display.Text(err.Error()))
	}
}

// alarm tells people that a cluster will expire while the rollout soaks.
func (j *fleetJob) alarm(ctx context.Context, order standalone.Order, doc *fleetview.FleetDocument) {
	doc.RunCommand = order.Command
	_ = doc.Text(j.prompts.out, j.std.style(j.std.err, false), j.all) // As for progress, nothing depends on the terminal.
	if err := j.Publish(ctx, doc, 0); err != nil {
		fmt.Fprintln(j.prompts.out, "warning:", display.Line(err.Error()))
	}
}

// rollAndReport drives a rollout or a rollback, reports its result, and returns the error for the exit code.
func (j *fleetJob) rollAndReport(ctx context.Context, order standalone.Order) error {
	doc, changed, sig, err := j.roll(ctx, order)
	if errors.Is(err, launch.ErrInterrupted) {
		return &exitError{code: signalCode(sig), text: display.Message("left the running clusters to themselves; to continue, repeat the command")}
	}
	if err != nil {
		j.recordFailure(ctx, err)
		return err
	}
	doc.RunCommand = order.Command
	j.adviseFixes(doc)
	doc.RollbackCommand = j.undoHaltCommand(doc) // also for the message
	if order.Undo != "" {
		standalone.MarkHarm(doc, j.OtherHarm(order.Undo, j.undoCommand))
	}
	if j.forTimer {
		doc.FailInLastDays()
	}
	code := doc.ExitCode()
	if j.forTimer && doc.Quiet() {
		code = 0
	}
	unreported := j.Publish(ctx, doc, changed)
	if countsAsSuccess := code == 0 || code == 3; unreported != nil && j.forTimer && countsAsSuccess {
		code = 4 // Otherwise nobody would notice that the results do not arrive.
	}
	besides := []error{unreported}
	if sig != nil && doc.Rollout.Phase != string(fleet.Complete) {
		code = signalCode(sig)
	}
	if !j.forTimer || changed > 0 || doc.ExitCode() != 0 {
		besides = append(besides, j.print(doc))
	}
	return exitWith(code, besides...)
}

// prepare finds all that is wrong with flags and documents.
func (j *fleetJob) prepare(ctx context.Context, args []string, order standalone.Order) (err error) {
	if err := j.open(args); err != nil {
		return err
	}
	if j.conn.askSudo {
		return usageError{errNoQuestions}
	}
	for _, name := range order.Approve {
		if !slices.ContainsFunc(j.Fleet.Waves, func(w fleet.Wave) bool { return w.Name == name && w.Approval }) {
			return usageError{display.Errorf("--approve %s: the fleet has no such wave that needs approval", name)}
		}
	}
	if err := j.CheckDismissed(order.Dismiss); err != nil {
		return usageError{err}
	}
	if err := j.prepareTasks(); err != nil {
		return err
	}
	j.HasYes = j.yes && !j.forTimer
	err = j.examine(ctx, standalone.Examination{Playbook: j.playbook, RefusesQuestions: !j.HasYes})
	if err == nil {
		return j.requireCanaries(order.Dismiss)
	}
	if errors.Is(err, launch.ErrInterrupted) {
		return err
	}
	err = withNext(err, j.StepsBeforeEdit()...)
	switch {
	case j.isUnattended():
		return j.afterRefusal(ctx, err, order.Dismiss)
	case !j.forTimer && errors.As(err, new(standalone.QuestionsError)):
		return withNext(err, display.Message("or answer yes for all clusters, and start the rollout: %s", j.commandWithYes(order)))
	}
	return err
}

// commandWithYes returns the command that was refused, with --yes.
func (j *fleetJob) commandWithYes(order standalone.Order) command.Line {
	again := j.repeatCommand().With("--approve", order.Approve...).With("--dismiss", order.Dismiss...)
	if order.Restart {
		again = again.Add("--restart")
	}
	return again.Add("--yes")
}

// requireCanaries refuses a rollout that leaves out the canary on which its playbook has failed. As long as that
// canary still has the change, the rollout halts instead.
func (j *fleetJob) requireCanaries(dismissed []string) error {
	canaries, err := j.LeftOutCanaries(j.playbook)
	if err != nil {
		return err
	}
	for _, canary := range canaries {
		if slices.Contains(dismissed, canary.Name) {
			continue
		}
		advice := display.Message("list that cluster in the first wave of the fleet")
		switch {
		case canary.Listed:
			advice = display.Message("to try it there first: %s", j.repeatCommand().Add("--limit", canary.Name))
		case canary.File != "":
			ofOtherFleet := j.command(command.ForWork, "run", canary.File, standalone.StoredName(j.playbook)).Absolute()
			advice = display.Message("to try it there first: %s", ofOtherFleet.Without("limit", "notify", "metrics"))
		}
		problem := display.Errorf("the playbook %s has made the canary %s unhealthy, and this rollout would leave that cluster out",
			j.playbook, canary.Name)
		risk := display.Message("or accept the risk, and go on without it: %s", j.repeatCommand().Add("--dismiss", canary.Name))
		return usageError{withNext(problem, advice, risk)}
	}
	return nil
}

// prepareTasks sets what the processes of the clusters are started with.
func (j *fleetJob) prepareTasks() (err error) {
	j.Flags = typedFlags(j.given, false).For("fleet task", command.ForWork).Words()
	j.Options.Prompter = nil // as in those processes
	j.Program, err = os.Executable()
	return err
}

func (j *fleetJob) rehearse(ctx context.Context) error {
	ctx, stop := untilSignal(ctx)
	defer stop()
	var windows timerWindows
	addWindows := func(_ string, _ *launch.Job, plan *engine.Plan) { windows.add(plan) }
	if _, err := j.Examine(ctx, standalone.Examination{Playbook: j.playbook, Compiled: addWindows}); err != nil {
		return err
	}
	missesWindow := windows.checkInstalled(j.std.err, timer.Dir, j.docs, j.file, j.playbook)
	if err := errors.Join(j.Rehearse(ctx, j.playbook), missesWindow); err != nil {
		return err
	}
	fmt.Fprintln(j.std.err, "an unattended rollout has what it needs")
	return nil
}

// confirm shows the plan and asks. The error is nil if the rollout may start.
func (j *fleetJob) confirm(ctx context.Context, dismiss []string) error {
	if !j.std.terminal() {
		if reason := j.whyWait(); reason != "" {
			return usageError{withNext(display.Errorf("no terminal to ask for confirmation"), reason)}
		}
		return usageError{display.Errorf("no terminal to ask for confirmation; check the plan with 'certbook fleet plan', then use --yes")}
	}
	doc, err := j.plan(ctx, dismiss)
	if err != nil {
		return err
	}
	if doc.ExitCode() == 0 { // the rollout verifies that
		return nil
	}
	if !j.agrees(ctx, doc, display.Message("Roll this out?")) {
		return &exitError{code: 1, text: display.Message("cancelled, nothing was changed")}
	}
	return nil
}

func (j *fleetJob) ask(ctx context.Context, wave string, plans *fleetview.FleetDocument) bool {
	plans.Rollout = nil // its advice is for those who cannot be asked
	return j.agrees(ctx, plans, display.Message("Approve the plans of wave %s?", wave))
}

// agrees shows a result and asks a question about it. Ctrl-C means no.
func (j *fleetJob) agrees(ctx context.Context, doc *fleetview.FleetDocument, question string) bool {
	ctx, stop := untilSignal(ctx)
	defer stop()
	var text strings.Builder
	_ = doc.Text(&text, j.std.style(j.std.err, false), j.all) // it writes to memory
	fmt.Fprintln(j.prompts.out, text.String())
	yes, _ := j.prompts.Confirm(ctx, question)
	return yes
}

// roll drives the rollout, and returns the last signal. The first one cancels the rollout, the second stops
// the clusters after their current steps, and the third ends the waiting for them.
func (j *fleetJob) roll(ctx context.Context, order standalone.Order) (doc *fleetview.FleetDocument, changed int, last os.Signal, err error) {
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	cancel, stop := make(chan struct{}), make(chan struct{})
	order.Cancel, j.Stop, order.Progress = cancel, stop, j.show()
	defer j.prompts.out.Stop()
	signals, watched := make(chan os.Signal, 3), make(chan struct{})
	signal.Notify(signals, stopSignals()...)
	defer signal.Stop(signals)
	go func() {
		defer close(watched)
		for n := 0; ; {
			var sig os.Signal
			select {
			case <-ctx.Done():
				return
			case sig = <-signals:
			}
			switch {
			case n == 0:
				close(cancel)
				fmt.Fprintf(j.prompts.out, "%s: starting nothing new; repeat to stop the running clusters after their current steps\n", sig)
			case sig == syscall.SIGHUP: // closing a terminal sends it several times
				continue
			case n == 1:
				close(stop)
				fmt.Fprintf(j.prompts.out, "%s: stopping the running clusters after their current steps\n", sig)
			default:
				leave()
			}
			n, last = n+1, sig
		}
	}()
	doc, changed, err = j.Roll(ctx, order)
	leave()
	<-watched
	return doc, changed, last, err
}

// lintFleets finds the errors in the fleets among the arguments, and in the documents of their clusters.
// The other arguments are playbooks.
func lintFleets(ctx context.Context, std streams, docs documents, args []string) error {
	books := slices.DeleteFunc(slices.Clone(args), isFleet)
	if len(books) == 0 {
		books = []string{playbookName(nil)}
	}
	if docs.Inventory != "" {
		return usageError{display.Errorf("--%s is for one cluster, but %s is a fleet; leave it out", "inventory", args[0])}
	}
	settings := newJob(std, docs, options{}).settings
	settings.Notices = live.WithoutRepeats(settings.Notices)
	for _, file := range slices.DeleteFunc(slices.Clone(args), func(name string) bool { return !isFleet(name) }) {
		f, err := fleet.Load(file)
		for i := 0; err == nil && i < len(books); i++ {
			c := standalone.Controller{Runner: fleet.Runner{Fleet: f}, Options: settings, Forks: 4}
			unused := map[string]bool{} // Clusters share their overlays.
			warn := warnOfQuestions(std)
			compiled := func(cluster string, job *launch.Job, plan *engine.Plan) {
				warn(cluster, job, plan)
				for _, note := range job.Unused(plan) {
					unused[note.Line()] = true
				}
			}
			_, err = c.Examine(ctx, standalone.Examination{Playbook: books[i], Compiled: compiled})
			for _, line := range slices.Sorted(maps.Keys(unused)) {
				fmt.Fprintln(std.err, display.Line(line))
			}
		}
		if err != nil {
			return usageError{err}
		}
		fmt.Fprintf(std.out, "%s: ok\n", file)
	}
	return nil
}

// warnOfQuestions returns a function that names the confirm steps for which a rollout is refused. Clusters share their
// overlays, so it names each step once.
func warnOfQuestions(std streams) func(cluster string, job *launch.Job, plan *engine.Plan) {
	isNamed := map[string]bool{}
	return func(_ string, job *launch.Job, plan *engine.Plan) {
		for _, line := range job.OpenQuestions(plan) {
			if !isNamed[line] {
				fmt.Fprintln(std.err, "warning:", display.Line(line))
			}
			isNamed[line] = true
		}
	}
}

// checkFleetTimer is checkTimer for a fleet.
func checkFleetTimer(cmd *cobra.Command, std streams, docs documents, opt options, args []string, compiled func(*engine.Plan)) error {
	for _, name := range []string{"inventory", "limit", "root", "masters", "workers", "etcd", "ansible-config", "cluster", "copy-checkpoint"} {
		if cmd.Flags().Changed(name) {
			return usageError{display.Errorf("--%s is for one cluster, but %s is a fleet; leave it out", name, args[0])}
		}
	}
	if opt.conn.askSudo {
		return usageError{errNoQuestions}
	}
	opt.output = "text"
	j := &fleetJob{std: std, docs: docs, options: opt, given: cmd.Flags()}
	if err := j.open(args); err != nil {
		return err
	}
	j.Options.Fleet = j.Fleet.Name // Otherwise the advice would be a command for one cluster, which bypasses the waves.
	e := standalone.Examination{Playbook: j.playbook, RefusesQuestions: true}
	e.Trust = func(file string) error { return trusted(file, "/etc/certbook") }
	e.Compiled = func(cluster string, job *launch.Job, plan *engine.Plan) {
		compiled(plan)
		warnings, notes := job.Differences()
		printDifferences(std, aboutCluster(cluster, warnings), aboutCluster(cluster, notes))
	}
	return j.examine(cmd.Context(), e)
}

// aboutCluster puts the name of a cluster before each message.
func aboutCluster(name string, messages []string) (named []string) {
	for _, message := range messages {
		named = append(named, display.Message("%s: %s", name, message))
	}
	return named
}
