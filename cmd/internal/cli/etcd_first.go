package cli

import (
	"context"
	"errors"
	"fmt"

	"certbook/playbooks/launch"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// finishEtcd prints the report of external-etcd, if a timer has run that before the renewal whose result is given. It
// returns an error if that has failed. What still needs attention is left to the later result, which is newer.
func (l job) finishEtcd(ctx context.Context, renewal result) error {
	if renewal.Etcd == nil {
		return nil
	}
	etcd := result{new(*renewal.Etcd), renewal.signal}
	var errs []error
	if !etcd.Report.Run.Plan {
		etcd.Report = withoutFindings(etcd.Report)
		if l.output != "json" || renewal.Report.Run.Plan { // The standard output has room for one document.
			errs = append(errs, l.printReport(etcd))
		}
		l.printWhereToLook(etcd)
		errs = append(errs, etcd.LogErr, l.copyCheckpoint(ctx, etcd))
	}
	if etcd.Outcome.OK() || etcd.Outcome == launch.Waiting {
		return errors.Join(errs...)
	}
	failure := l.outcome(etcd)
	if exit, isExit := errors.AsType[*exitError](failure); isExit {
		exit.text = display.Message("%s has failed: %s", advice.ExternalEtcd, exit.text)
	}
	return failure
}

// printWhereToLook names the log of a run, and the files that it has left on hosts.
func (l job) printWhereToLook(r result) {
	std := l.prompts.std
	style := std.style(std.err, false)
	for _, line := range l.leftovers(r) {
		fmt.Fprintln(std.err, display.Wrap(style.Text(line), style.Width, 2))
	}
	fmt.Fprintln(std.err, style.Say("audit log: %s", r.Log))
}

// worseOf returns the error of external-etcd or that of the renewal after it, whichever decides the exit code. It prints
// the other one. A failure goes before a request for attention, and changes that remain go before any other failure.
func (l job) worseOf(etcdErr, renewalErr error, renewal result) error {
	if etcdErr == nil {
		return renewalErr
	}
	hasFailed := !renewal.Outcome.OK() && renewal.Outcome != launch.Waiting
	if hasFailed && renewal.Etcd.Outcome != launch.Manual || renewalErr != nil && renewal.Etcd.Outcome.OK() {
		exitCode(l.prompts.std, etcdErr)
		return renewalErr
	}
	if renewal.News == "" || hasFailed { // That message would only repeat the failure.
		exitCode(l.prompts.std, renewalErr)
	}
	return etcdErr
}
