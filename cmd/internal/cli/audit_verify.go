package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"certbook/engine"
	"certbook/engine/audit"
	"certbook/engine/history"
	"certbook/engine/report"
	"certbook/playbooks/launch"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func auditVerifyCommand(std streams) *cobra.Command {
	v := verification{std: std}
	cmd := &cobra.Command{
		Use:   "verify [RUN|FILE]",
		Short: "Verify that a log was not tampered with",
		Long: `Verifies the log of a run, by default the newest. Each line has the hash of the
line before it. So verify finds the first line that was changed, removed,
inserted or moved, and a log that ends too early; the exit code is then 1.

Each log also has the hash of the previous run's log, so that verify checks all
earlier runs, too, and reports where one is missing. A log outside its run's
directory is verified alone.

Hashes alone cannot show that a whole log was rewritten. Signed checkpoints can:

  --allowed-signers  all checkpoints of the run (run --sign-key) must exist, be
                     signed by one of these keys, and match the log
  --copies           the copies of the last checkpoint on the hosts (run
                     --copy-checkpoint) must match the log; the exit code is 1
                     if one differs, a host cannot be reached, or no host has a
                     copy`,
		Example: `  certbook audit verify
  certbook audit verify --allowed-signers signers
  certbook audit verify --allowed-signers signers --copies -i inventory.yaml`,
		Args: arguments(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error { return v.run(cmd.Context(), args) },
	}
	f := cmd.Flags()
	outputFlag(f, &v.output, textFormats)
	f.StringVar(&v.runDir, "run-dir", launch.DefaultRunDir(), runDirUsage)
	f.StringVar(&v.signersFile, "allowed-signers", "", "require checkpoints signed by the keys in this `file`, in ssh-keygen -Y verify format")
	f.BoolVar(&v.copies, "copies", false, "compare the log with the checkpoints on the hosts")
	v.docs.hostFlags(f)
	v.conn.flags(f)
	return cmd
}

// verification has the flags of audit verify.
type verification struct {
	std                         streams
	docs                        documents
	conn                        connection
	output, runDir, signersFile string
	copies                      bool
}

func (v verification) run(ctx context.Context, args []string) error {
	if err := checkOutput(v.output, textFormats); err != nil {
		return err
	}
	return withLog(args, v.runDir, func(file string) error { return v.verify(ctx, file) })
}

func (v verification) verify(ctx context.Context, file string) (err error) {
	var signers *audit.Signers
	if v.signersFile != "" {
		if signers, err = audit.ReadSigners(v.signersFile); err != nil {
			return usageError{fmt.Errorf("--allowed-signers: %w", err)}
		}
	}
	var copies func(audit.Summary) []copyVerdict
	if v.copies {
		if copies, err = v.copyComparer(ctx, file, signers); err != nil {
			return err
		}
	}
	verdict, err := verifyLog(file, signers, copies, true)
	if v.output == "json" {
		verdict.OK = err == nil
		if err != nil {
			verdict.Error = err.Error()
		}
		return errors.Join(err, report.WriteJSON(v.std.out, verdict, ""))
	}
	verdict.print(v.std.out, err == nil)
	return err
}

// verifyLog verifies a log, its checkpoints, and on request the logs of earlier runs. signers and
// copies may be nil.
func verifyLog(file string, signers *audit.Signers, copies func(audit.Summary) []copyVerdict, earlier bool) (verdict, error) {
	sum, err := audit.VerifyFile(file)
	out := newVerdict(file, sum)
	if errors.As(err, new(*audit.LineError)) {
		return out, err
	}
	if err := history.CheckLocation(file, sum.Run); err != nil {
		return out, err
	}
	if earlier {
		trail, chainErr := history.VerifyEarlier(file, sum)
		out.addEarlier(sum.Previous, trail)
		if chainErr != nil {
			return out, errors.Join(err, chainErr)
		}
	}
	signed, signErr := audit.VerifyCheckpoints(file, signers)
	if signErr != nil {
		err = signErr // more specific than that the log ends too early
	}
	out.addCheckpoints(signed)
	if copies != nil && sum.Lines > 0 {
		out.Copies = copies(sum)
		if copyErr := copiesError(out.Copies); copyErr != nil {
			err = errors.Join(err, fmt.Errorf("audit log %q: %w", file, copyErr))
		}
	}
	return out, err
}

// verdict is the JSON that audit verify prints. If the log was changed, the fields from Run on
// describe the lines before the first wrong one.
type verdict struct {
	APIVersion  string         `json:"apiVersion" doc:"the version of this format"`
	File        string         `json:"file" doc:"path of the log"`
	OK          bool           `json:"ok" doc:"whether nothing is wrong with the log"`
	Error       string         `json:"error,omitempty" doc:"what is wrong"`
	Run         string         `json:"run" doc:"ID of the run"`
	Playbook    string         `json:"playbook" doc:"name of its playbook"`
	Lines       int            `json:"lines" doc:"number of lines"`
	Started     time.Time      `json:"started,omitzero" doc:"when the run started"`
	Finished    time.Time      `json:"finished,omitzero" doc:"when it ended"`
	Outcome     engine.Outcome `json:"outcome" doc:"how it ended; empty if the log has no end"`
	Redacted    int            `json:"redacted" doc:"number of secrets that were removed when the log was written"`
	Head        string         `json:"head" doc:"hash of the last line, which identifies the whole log"`
	Checkpoints int            `json:"checkpoints" doc:"number of checkpoints that match the log"`
	SignedBy    []string       `json:"signedBy,omitempty" examples:"[[ops@example.com]]" doc:"who signed the checkpoints; missing if the signatures were not verified"`
	Copies      []copyVerdict  `json:"copies,omitempty" doc:"what the copies of the last checkpoint on the hosts say"`
	Previous    string         `json:"previous,omitempty" doc:"ID of the run before this one"`
	Gone        bool           `json:"gone,omitempty" doc:"whether the log of that run is missing"`
	Earlier     int            `json:"earlier,omitempty" doc:"number of earlier runs whose logs are unchanged"`
	Unnamed     string         `json:"unnamed,omitempty" doc:"an older run that no later log refers to"`
	Missing     string         `json:"missing,omitempty" doc:"the newest earlier run whose log is missing"`
}

func newVerdict(file string, sum audit.Summary) verdict {
	return verdict{
		APIVersion: "certbook/v1", File: file, Run: sum.Run, Playbook: sum.Playbook, Lines: sum.Lines,
		Started: sum.Started, Finished: sum.Finished, Outcome: sum.Outcome, Redacted: sum.Redacted, Head: sum.Head,
	}
}

// addEarlier adds the result of verifying the logs of earlier runs.
func (v *verdict) addEarlier(p *engine.PreviousRun, t history.EarlierRuns) {
	v.Earlier, v.Missing, v.Unnamed = t.Verified, t.Missing, t.Unreferenced
	if p != nil {
		v.Previous, v.Gone = p.Run, t.Missing == p.Run
	}
}

// addCheckpoints adds the verified checkpoints.
func (v *verdict) addCheckpoints(signed []audit.Signed) {
	v.Checkpoints = len(signed)
	for _, s := range signed {
		if s.Signer != "" && !slices.Contains(v.SignedBy, s.Signer) {
			v.SignedBy = append(v.SignedBy, s.Signer)
		}
	}
}

// print shows what was verified. What is wrong is in the error.
func (v *verdict) print(w io.Writer, ok bool) {
	if ok {
		fmt.Fprintf(w, "%s: ok, %d lines, run %s of %s: %s\nhead %s\n",
			display.Line(v.File), v.Lines, display.Line(v.Run), display.Line(v.Playbook), display.Line(string(v.Outcome)), v.Head)
	}
	for _, note := range v.notes() {
		fmt.Fprintln(w, display.Line(note))
	}
	for _, c := range v.Copies {
		fmt.Fprintf(w, "%s: %s", display.Line(c.Host), c.State)
		if c.Reason != "" {
			fmt.Fprintf(w, ": %s", display.Line(c.Reason))
		}
		fmt.Fprintln(w)
	}
}

// notes says what else was verified besides the log itself.
func (v *verdict) notes() (list []string) {
	add := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	if v.Earlier > 0 {
		add("earlier runs: %d, unchanged", v.Earlier)
	}
	if v.Unnamed != "" {
		add("run %s is older, but no later log refers to it: it is from an older version of certbook, or a log was replaced", v.Unnamed)
	}
	if v.Missing != "" {
		add("the log of run %s is missing: removed, or not copied; earlier runs cannot be verified", v.Missing)
	}
	switch {
	case len(v.SignedBy) > 0:
		add("checkpoints %d, signed by %s", v.Checkpoints, strings.Join(v.SignedBy, ", "))
	case v.Checkpoints > 0:
		add("checkpoints %d, signatures not verified (use --allowed-signers)", v.Checkpoints)
	}
	return list
}
