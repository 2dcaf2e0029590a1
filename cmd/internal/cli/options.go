package cli

import (
	"slices"
	"strings"

	"certbook/playbooks/launch"
	"certbook/schema/display"

	"github.com/spf13/pflag"
)

// options are the flags that control how a plan is run. No command has all of them.
type options struct {
	conn      connection
	sign      signing
	reporting reporting
	output    string // format of the report: text or json, and for a plan also those of package evidence
	progress  string // how to show the progress, see package live
	runDir    string
	cluster   string // its name
	exchange  string // directory in which copy-file may read and write secrets
	yes       bool
	verbose   bool
	breakLock bool   // take over locks that any other run left behind
	queries   bool   // --run-queries: a plan runs the read-only programs of documents
	diff      bool   // --diff: a plan shows how files change
	out       string // --out: the file in which to save a plan
	expect    string // --expect: the file with a saved plan

	forTimer bool // --unattended
	try      bool
}

// isUnattended reports whether this is the real run of a timer, and not its trial.
func (o *options) isUnattended() bool { return o.forTimer && !o.try }

// check returns an error for invalid values of flags.
func (o *options) check() error { return o.checkWith(textFormats) }

// checkWith is like check, for a command with other formats of the output.
func (o *options) checkWith(formats []string) error {
	if err := o.reporting.check(); err != nil && !o.isUnattended() { // A timer renews nevertheless, and then reports the fault.
		return err
	}
	if err := checkOutput(o.output, formats); err != nil {
		return err
	}
	if o.progress != "" && !slices.Contains(progressModes, o.progress) {
		return usageError{display.Errorf("--progress %s: must be one of %s", o.progress, strings.Join(progressModes, ", "))}
	}
	if o.try && !o.forTimer {
		return usageError{display.Errorf("--try requires --unattended")}
	}
	if o.sign.copies && o.sign.file == "" {
		return usageError{display.Errorf("--copy-checkpoint requires --sign-key")}
	}
	return o.conn.check()
}

// timerFlags adds the flags of a run that can also be given to install-timer.
func (o *options) timerFlags(f *pflag.FlagSet) {
	o.conn.flags(f)
	o.exchangeFlag(f)
	o.sign.flags(f)
	o.reporting.flags(f)
	o.runDirFlag(f)
	f.StringVar(&o.cluster, "cluster", "", "`name` of the cluster in its status, notifications and metrics (default: from the inventory)")
}

// runFlags adds the flags of every command that starts one run.
func (o *options) runFlags(f *pflag.FlagSet) {
	o.changeFlags(f)
	outputFlag(f, &o.output, textFormats)
}

// changeFlags adds the flags of every command that starts runs.
func (o *options) changeFlags(f *pflag.FlagSet) {
	o.timerFlags(f)
	f.BoolVar(&o.breakLock, "break-lock", false, "take over locks that another run left behind, and clean up after it; never affects an active run")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "show the plan with all steps by host, and every command, every file written and every change")
	f.StringVar(&o.progress, "progress", defaultProgress(), "`how` to show the progress on stderr: tty (updated in place), plain (lines), json (events), or auto: tty on a terminal, else plain")
	setChoices(f, "progress", progressModes)
}

func (o *options) unattendedFlags(f *pflag.FlagSet) {
	f.BoolVar(&o.forTimer, "unattended", false, "for timers: never prompt, print nothing if nothing is due, and wait while another run is active")
	f.BoolVar(&o.try, "try", false, "with --unattended: test the prerequisites of a future renewal without changing anything")
}

func (o *options) runDirFlag(f *pflag.FlagSet) {
	f.StringVar(&o.runDir, "run-dir", launch.DefaultRunDir(), runDirUsage)
}

const runDirUsage = "`directory` for logs, with a subdirectory for each run"

func (o *options) exchangeFlag(f *pflag.FlagSet) {
	f.StringVar(&o.exchange, "exchange", launch.DefaultExchange, "local `directory` where copy-file may read and write keys and other secrets")
}

// checkOutput returns an error if --output has none of the allowed formats.
func checkOutput(format string, allowed []string) error {
	if slices.Contains(allowed, format) {
		return nil
	}
	return usageError{display.Errorf("--output %s: must be one of %s", format, strings.Join(allowed, ", "))}
}
