package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"certbook/actions/access"
	"certbook/engine"
	"certbook/playbooks/launch"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func kubeconfigCommand(std streams) *cobra.Command {
	var docs documents
	var opt options
	var request access.Request
	var validity string
	var plan bool
	cmd := &cobra.Command{
		Use:   "kubeconfig",
		Short: "Update your kubeconfig, or issue one for a user",
		Long: `Updates this cluster's entries in your kubeconfig with the current admin.conf
certificate and the current CA. It recognizes them by the CA, and keeps their
names, their server address and all other entries. If there are none, it adds
them. The old file is saved beside it. If kubectl still could not use one of
this cluster's contexts, it says why and how to repair that, and exits with 3.

With --user it issues a certificate for a person or a CI job instead, into
NAME.kubeconfig. The key is created on this machine, and the CA key stays on the
control-plane node. The certificate cannot be revoked, and has no permissions
until you grant them to its user or groups. Run it again to renew it when it is
due.

An API server must accept a certificate before it is written. No host is
changed, and a second run changes nothing.`,
		Example: `  certbook kubeconfig -i inventory.yaml
  certbook kubeconfig -i inventory.yaml --user jane --group dev --validity 90d
  certbook kubeconfig -i inventory.yaml --user ci --kubeconfig ci.conf --plan`,
		Args: onlyFlags,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := opt.conn.check(); err != nil {
				return err
			}
			if err := completeRequest(&request, cmd.Flags().Changed, validity); err != nil {
				return usageError{err}
			}
			return updateKubeconfig(cmd.Context(), newJob(std, docs, opt), request, plan)
		},
	}
	f := cmd.Flags()
	f.StringArrayVar(&request.Files, "kubeconfig", nil, "the `file` to update or create; can be repeated, in the order of $KUBECONFIG (default $KUBECONFIG or ~/.kube/config; with --user, NAME.kubeconfig)")
	f.StringVar(&request.Context, "context", "", "update or add only the context with this `name`, even if its CA differs, as after a rotation")
	f.StringVar(&request.Server, "server", "", "`URL` of the API server (default: that in the file, or in admin.conf)")
	f.StringVar(&request.User, "user", "", "issue a certificate for the Kubernetes user with this `name`")
	f.StringSliceVar(&request.Groups, "group", nil, "group `name` for that user; can be repeated (default: the existing certificate's groups)")
	f.StringVar(&validity, "validity", "", "validity `time`, such as 8h or 90d, up to the CA's expiry (default: the existing certificate's, or 365d)")
	f.BoolVar(&plan, "plan", false, "show what would change, without changing it")
	f.BoolVarP(&opt.yes, "yes", "y", false, "do not ask before changing a context that may be another cluster's or another user's")
	docs.hostFlags(f)
	opt.conn.flags(f)
	opt.runDirFlag(f)
	return cmd
}

// completeRequest adds the flags that need parsing or have a default. An empty value is a mistake:
// with an unset variable for --user, a script would hand out the administrator's key.
func completeRequest(r *access.Request, given func(flag string) bool, validity string) error {
	if given("user") && r.User == "" {
		return access.CheckName("--user", "", false)
	}
	if given("group") && len(r.Groups) == 0 {
		return access.CheckName("--group", "", false)
	}
	if given("validity") {
		d, err := schema.ParseDuration(validity)
		if err != nil {
			return fmt.Errorf("--validity: %w", err)
		}
		if r.Validity = d.Std(); d == 0 {
			return display.Errorf("--validity %s: must be at least 10m (m is minutes); for six months, write 180d", validity)
		}
	}
	switch {
	case given("kubeconfig"):
	case r.User != "":
		r.Files = []string{access.FileOf(r.User)}
	default:
		r.Files = access.OwnFiles()
	}
	return nil
}

func updateKubeconfig(ctx context.Context, l job, request access.Request, plan bool) error {
	ctx, done := untilSignal(ctx)
	defer done()
	request.Confirmed = l.yes || plan // A plan changes nothing, so it only warns.
	r, err := runKubeconfig(ctx, l, request, plan)
	switch {
	case err != nil:
		return err
	case r.Outcome == launch.Interrupted: // there is nothing to resume
		return &exitError{code: 130, text: display.Message("interrupted")}
	case !r.Outcome.OK():
		return l.outcome(result{Result: r})
	}
	std := l.prompts.std
	printKubeconfig(std, request, r)
	if r.Log != "" {
		fmt.Fprintln(std.err, std.style(std.err, false).Say("audit log: %s", r.Log))
	}
	if r.Attention && !plan {
		return &exitError{code: 3}
	}
	return r.LogErr
}

// runKubeconfig fulfils a request. On a terminal, it asks before it changes a context that may be somebody else's.
func runKubeconfig(ctx context.Context, l job, request access.Request, plan bool) (*launch.Result, error) {
	cluster := launch.New(l.settings)
	r, err := cluster.Kubeconfig(ctx, request, plan)
	if err != nil {
		return nil, err
	}
	unconfirmed, needsAnswer := errors.AsType[access.Unconfirmed](r.Err)
	if !needsAnswer || !l.prompts.std.terminal() {
		return r, nil
	}
	if request.Confirmed, err = l.prompts.Confirm(ctx, unconfirmed.Question()); err != nil || !request.Confirmed {
		return r, err
	}
	return cluster.Kubeconfig(ctx, request, plan)
}

// printKubeconfig says what was changed in each file, or would be.
func printKubeconfig(std streams, request access.Request, r *launch.Result) {
	style, master := std.style(std.out, false), r.Report.Order[0]
	step := r.Report.Steps[master][0]
	line := func(indent, text string) { fmt.Fprintln(std.out, indent+display.Line(style.Text(text))) }
	changes := step.Done
	if r.Report.Run.Plan {
		changes = step.Changes
	}
	findings := r.Report.Hosts[master].Findings
	if len(changes) == 0 && len(findings) == 0 {
		line("", display.Message("%s: nothing to change", strings.Join(request.Files, ", ")))
	}
	for i, c := range changes {
		file := c.After["file"]
		switch {
		case i > 0 && changes[i-1].After["file"] == file:
		case r.Report.Run.Plan:
			line("", display.Message("would update %s from %s:", file, master))
		default:
			line("", display.Message("updated %s from %s:", file, master))
		}
		line("  ", display.Message("%s: %s (before: %s)", c.Subject, c.To, c.From))
		if c.Why != "" {
			line("    ", c.Why)
		}
		if server := c.After["accepted_by"]; server != "" {
			line("    ", display.Message("the API server %s accepts it", server))
		}
		if old := c.After["saved"]; old != "" && (i+1 == len(changes) || changes[i+1].After["file"] != file) {
			line("  ", display.Message("to undo this: %s", display.Command(engine.Command{Argv: []string{"cp", "--", old, file}}.Line())))
		}
	}
	for _, w := range step.Warnings {
		fmt.Fprintf(std.err, "warning: %s\n", display.Line(style.Text(w)))
	}
	for _, f := range findings {
		line("", f.What)
		line("  ", f.Cure)
	}
}

// kubeconfigHint names the command that updates the user's own kubeconfig, if that needs it.
func (l job) kubeconfigHint(rep result) string {
	file, command := l.OutdatedKubeconfig(rep.Result)
	if file == "" {
		return ""
	}
	style := l.prompts.std.style(l.prompts.std.err, false)
	return display.Labeled(style.Say("%s has an older certificate than the masters; to update it:", display.Line(file)), style.Text(command), style.Width)
}
