package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/standalone"
	fleetview "certbook/cmd/internal/fleet/view"
	"certbook/cmd/internal/fleet/work"
	"certbook/cmd/internal/live"
	"certbook/playbooks/launch"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func fleetCommand(std streams) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fleet",
		Short: "Check and renew many clusters, in waves",
		Long: `Works on all clusters that a fleet lists. Three clusters take five lines:

  version: 1
  clusters:
  - inventory: dev.yaml
  - inventory: staging.yaml
  - inventory: prod.yaml

An inventory can be a pattern, such as stores/*.yaml. Waves say which clusters
go first, how many at a time, and how many may fail; see docs/fleet.md.

'certbook lint' and 'certbook install-timer' take a fleet, too.`,
		Example: `  certbook fleet check fleet.yaml
  certbook fleet run fleet.yaml
  certbook fleet rollback fleet.yaml
  certbook demo --fleet 5 --try`,
		Args: arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(fleetRollbackCommand(std))
	cmd.AddCommand(fleetCheckCommand(std), fleetPlanCommand(std), fleetRunCommand(std), fleetStatusCommand(std), fleetTaskCommand(std))
	cmd.AddCommand(fleetReportCommand(std))
	return cmd
}

// fleetJob is a command on a fleet, with its flags.
type fleetJob struct {
	std  streams
	docs documents
	options
	limit []string
	all   bool

	given    *pflag.FlagSet
	file     string // of the fleet, as it was given
	playbook string
	prompts  *prompter
	*standalone.Controller
}

// flags adds the flags that all commands on a fleet have.
func (j *fleetJob) flags(f *pflag.FlagSet) {
	j.given = f
	f.StringSliceVarP(&j.limit, "limit", "l", nil, "use only these `clusters`: NAME or LABEL=VALUE, separated by commas")
	f.BoolVarP(&j.all, "all", "a", false, "list every cluster and every reason")
	outputFlag(f, &j.output, fleetFormats)
	j.runDirFlag(f)
}

// hostFlags adds the flags for reaching the clusters.
func (j *fleetJob) hostFlags(f *pflag.FlagSet) {
	j.conn.flags(f)
	f.Lookup("forks").Usage = "`number` of clusters to check in parallel"
	f.StringArrayVar(&j.docs.Identities, "age-identity", nil, "key `file` for decrypting inventory secrets; see 'certbook run --help'")
}

// playbookFlags adds the flags that change the playbook for all clusters.
func (j *fleetJob) playbookFlags(f *pflag.FlagSet) {
	f.StringArrayVarP(&j.docs.Overlays, "overlay", "f", nil, "overlay `file` for all clusters; can be repeated, the last one wins")
	f.StringArrayVar(&j.docs.Set, "set", nil, "set a variable: `NAME=VALUE`, with VALUE in YAML; can be repeated")
	j.docs.varsFlag(f)
	j.exchangeFlag(f)
}

// open checks the flags, and reads the fleet of the first argument. The second one is a playbook.
func (j *fleetJob) open(args []string) (err error) {
	j.file, j.playbook = args[0], playbookName(args[1:])
	if j.given.Lookup("forks") == nil {
		j.conn.Forks = 1
	}
	if err := cmp.Or(j.checkWith(fleetFormats), checkPage(j.std, j.output)); err != nil {
		return err
	}
	if err := j.readFleet(); err != nil {
		return err
	}
	if err := j.Limit(j.limit); err != nil {
		return usageError{err}
	}
	return nil
}

// readFleet makes the controller. Its Fleet is nil if the document has an error.
func (j *fleetJob) readFleet() (err error) {
	l := newJob(j.std, j.docs, j.options)
	l.settings.WhyWait = nil // The fleet holds the advice back itself.

	// Clusters share their documents, and each cluster reads them several times.
	l.settings.Notices = live.WithoutRepeats(l.settings.Notices)
	j.prompts, j.Controller = l.prompts, &standalone.Controller{Options: l.settings, Forks: j.conn.Forks}
	j.Options.Forks = 0 // of the hosts in one cluster
	if j.RunDir, err = filepath.Abs(j.runDir); err != nil {
		return err
	}
	loaded, err := fleet.Load(j.file)
	if err != nil {
		return usageError{err}
	}
	j.Controller = j.WithFleet(loaded)
	return nil
}

// examine returns the errors in the documents of all clusters. The job goes on with the controller for the playbook.
func (j *fleetJob) examine(ctx context.Context, e standalone.Examination) error {
	ctx, done := untilSignal(ctx)
	defer done()
	book, err := launch.ReadPlaybook(e.Playbook)
	if err != nil {
		return usageError{err}
	}
	if work.UndoesOneRun(book) {
		return usageError{withNext(display.Errorf("the playbook %s undoes a single run, and cannot be rolled out", e.Playbook),
			display.Message("to undo the last rollout: %s", j.rollbackCommand(j.Fleet.File)))}
	}
	if j.Controller, err = j.Examine(ctx, e); err != nil {
		return usageError{err}
	}
	return nil
}

// isFleet reports whether an argument names the file of a fleet.
func isFleet(name string) bool {
	src, err := schema.ReadSource(name)
	return err == nil && schema.IsFleet(src)
}

// show begins to show the progress. The caller stops j.prompts.out.
func (j *fleetJob) show() *fleetview.Progress {
	shown := j.std.progress(live.Mode(j.progress), false)
	p := &fleetview.Progress{W: j.prompts.out, Mode: shown.Mode, Style: shown.Style, Quiet: j.forTimer}
	shown.View = p.View
	j.prompts.out.Start(shown)
	return p
}

// survey looks at all clusters until a signal comes.
func (j *fleetJob) survey(ctx context.Context, look func(ctx context.Context, done func()) (*fleetview.FleetDocument, error)) (*fleetview.FleetDocument, error) {
	ctx, stop := untilSignal(ctx)
	defer stop()
	progress := j.show()
	defer j.prompts.out.Stop()
	return look(ctx, progress.Looking(len(j.Fleet.Clusters)))
}

func (j *fleetJob) plan(ctx context.Context, dismiss []string) (*fleetview.FleetDocument, error) {
	return j.survey(ctx, func(ctx context.Context, done func()) (*fleetview.FleetDocument, error) {
		doc, err := j.Plan(ctx, j.playbook, dismiss, done)
		if err != nil {
			return doc, err
		}
		status, unreadable := j.Status() // 'fleet status' reports a rollout that cannot be read.
		if isHalted := unreadable == nil && doc.ShowHalt(status); !isHalted {
			doc.RunNotes = j.differences(append(dueIn(doc), doc.Lacks.Clusters()...))
		}
		return doc, nil
	})
}

// print prints a result in the format of --output.
func (j *fleetJob) print(doc *fleetview.FleetDocument) error {
	doc.RollbackCommand = j.undoHaltCommand(doc)
	switch j.output {
	case "json":
		return printJSON(j.std, doc)
	case "html":
		return doc.HTML(j.std.out)
	case "csv":
		return doc.CSV(j.std.out)
	case "prometheus":
		return doc.Metrics(j.std.out)
	}
	return doc.Text(j.std.out, j.std.style(j.std.out, false), j.all)
}

// exitWith returns the error for an exit code. What has failed besides turns success into 3.
func exitWith(code int, besides ...error) error {
	if err := errors.Join(besides...); err != nil {
		return &exitError{code: cmp.Or(code, 3), text: err.Error()}
	}
	if code == 0 {
		return nil
	}
	return &exitError{code: code}
}

func fleetCheckCommand(std streams) *cobra.Command {
	j := &fleetJob{std: std}
	var warn string
	cmd := &cobra.Command{
		Use:   "check FLEET",
		Short: "Show when each cluster expires, and which need attention",
		Long: `Runs 'certbook check' on all clusters. It changes nothing. With -o html it
writes a web page, and with -o csv a table for spreadsheets. It also says if the
last rollout has halted or is waiting.

A cluster whose inventory has an error fails; the others are still checked.

The exit code is 4 if a certificate has expired, else 1 if a cluster could not
be checked, else 3 if one is due or needs attention.`,
		Args: arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := schema.ParseDuration(cmp.Or(warn, defaultWarn)); err != nil {
				return usageError{fmt.Errorf("--warn: %w", err)}
			}
			if err := j.open(args); err != nil {
				return err
			}
			broken := j.examine(cmd.Context(), standalone.Examination{Playbook: "check"}) // These clusters will fail; the others are still checked.
			if errors.Is(broken, launch.ErrInterrupted) {
				return broken
			}
			doc, err := j.survey(cmd.Context(), func(ctx context.Context, done func()) (*fleetview.FleetDocument, error) {
				return j.Check(ctx, warn, done)
			})
			if err != nil {
				return err
			}
			var threshold []string
			if warn != "" {
				threshold = []string{"renew_before=" + warn}
			}
			j.adviseRenewal(doc, threshold...)
			status, unreadable := j.Status()
			if unreadable == nil {
				doc.ShowRollout(status)
			}
			j.adviseFixes(doc)
			return cmp.Or(j.print(doc), exitWith(doc.ExitCode(), broken, unreadable, j.WriteMetrics(doc, j.reporting.metrics)))
		},
	}
	j.flags(cmd.Flags())
	j.hostFlags(cmd.Flags())
	cmd.Flags().StringVar(&warn, "warn", "", "report clusters that expire within this `time` as due (default: their renew_before, or 30d)")
	cmd.Flags().StringVar(&j.reporting.metrics, "metrics", "", "write metrics to this `file` for node_exporter's textfile collector")
	return cmd
}

func fleetPlanCommand(std streams) *cobra.Command {
	j := &fleetJob{std: std}
	var detailed bool
	cmd := &cobra.Command{
		Use:   "plan FLEET [PLAYBOOK]",
		Short: "Show what a rollout would change, and in which order",
		Long: `Plans a playbook (default: renew) on all clusters. It changes nothing. The exit
code is 1 if a cluster is offline or unhealthy, or its run would fail.`,
		Args: arguments(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := j.open(args); err != nil {
				return err
			}
			if err := j.examine(cmd.Context(), standalone.Examination{Playbook: j.playbook, Compiled: warnOfQuestions(std)}); err != nil {
				return err
			}
			doc, err := j.plan(cmd.Context(), nil)
			if err != nil {
				return err
			}
			if len(doc.Lacks) == 0 || len(doc.RunNotes) == 0 {
				doc.RunCommand = j.runCommand(j.file, j.playbook).String()
			}
			j.adviseFixes(doc)
			if err := j.print(doc); err != nil || doc.ExitCode() == 3 && !detailed {
				return err
			}
			return exitWith(doc.ExitCode())
		},
	}
	j.flags(cmd.Flags())
	j.hostFlags(cmd.Flags())
	j.playbookFlags(cmd.Flags())
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit with code 3 if something would change or needs attention")
	return cmd
}

func fleetStatusCommand(std streams) *cobra.Command {
	j := &fleetJob{std: std}
	cmd := &cobra.Command{
		Use:   "status FLEET",
		Short: "Show the last rollout and each cluster's state",
		Long: `Shows where the last rollout stands, also while it is running, and what it or a
later check has found. It connects to no host.

The exit code is 4 if a certificate has expired, and 3 if a cluster is due,
needs attention, or was never checked.`,
		Args: arguments(1, 1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := j.open(args); err != nil {
				return err
			}
			doc, err := j.Status()
			if err != nil {
				return err
			}
			j.adviseRenewal(doc)
			j.adviseFixes(doc)
			return cmp.Or(j.print(doc), exitWith(doc.ExitCode()))
		},
	}
	j.flags(cmd.Flags())
	return cmd
}
