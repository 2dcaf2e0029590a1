package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"certbook/engine/history"
	"certbook/engine/saved"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

// planOf returns a plan as it is saved.
func (l job) planOf(rep result) *saved.Plan {
	var overlays []string
	for _, name := range slices.Concat(l.settings.Overlays, l.settings.Vars) {
		overlays = append(overlays, rep.Origin.Documents[name])
	}
	return saved.New(rep.Report, version(), rep.Origin.Documents, l.settings.Queries).With(l.settings.Set, overlays)
}

// savePlan saves a plan in the file of --out.
func (l job) savePlan(rep result) error {
	var text bytes.Buffer
	err := l.planOf(rep).Write(&text)
	if err == nil {
		err = history.Dir(l.runDir).SavePlan(rep.Report.Run.ID, l.out, text.Bytes())
	}
	if err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	return nil
}

// expectedPlan returns the saved plan that the run has to match: that of --expect, or the one
// that was named instead of a playbook. The latter also sets the playbook and all flags that it
// was made with. The plan is nil if there is none.
func expectedPlan(docs *launch.Options, opt options, playbook *string) (*saved.Plan, error) {
	file := cmp.Or(opt.expect, *playbook)
	if opt.expect == "" && !strings.ContainsAny(file, "/.") {
		return nil, nil
	}
	plan, data, err := saved.Read(file)
	switch {
	case opt.expect != "" && err != nil:
		return nil, usageError{fmt.Errorf("--expect: %w", err)}
	case errors.As(err, new(saved.TooLargeError)): // a playbook cannot be that large either
		return nil, usageError{err}
	case err != nil: // it is a playbook, or the error is reported when it is read as one
		return nil, nil
	case opt.forTimer:
		return nil, usageError{display.Errorf("--unattended: cannot be used with a saved plan")}
	case opt.expect != "":
		docs.Expect = file
		docs.Queries = plan.Queries && opt.yes // otherwise a plan from somebody else could run programs before the question
		return plan, nil
	case len(docs.Flags(docs.Inventory)) > 0 || docs.Root != "/" || docs.Limit != "" || len(docs.Overlays)+len(docs.Vars)+len(docs.Set) > 0:
		return nil, usageError{display.Errorf("%s is a saved plan, which is run with the flags that it was made with; to give them again, name the playbook and use --expect %[1]s", file)}
	}
	run, err := history.Dir(opt.runDir).SavedPlan(plan.Run, data)
	if err != nil {
		return nil, withNext(fmt.Errorf("%s: %w", file, err), "name the playbook, the inventory and everything else yourself, and use --expect "+file)
	}
	*playbook, docs.Queries, docs.SavedPlan = run.Origin.Invocation.Playbook, plan.Queries, file
	return plan, docs.Repeat(run)
}

// checkExpected returns an error if the plan differs from the one that was saved.
func (l job) checkExpected(rep result) error {
	if l.expected == nil {
		return nil
	}
	differences := l.expected.Differences(l.planOf(rep))
	if len(differences) == 0 {
		return nil
	}
	const most, longest = 20, 500 // the plan may be from somebody else
	for i := range differences {
		differences[i] = display.Short(differences[i], longest)
	}
	if more := len(differences) - most; more > 0 {
		differences = append(differences[:most], fmt.Sprintf("and %d more differences", more))
	}
	problem := errors.New("nothing was changed, because the plan of " + display.Line(l.expected.Started.UTC().Format("2 Jan 2006, 15:04 UTC")) + " is out of date:\n  " +
		strings.Join(differences, "\n  "))
	return withNext(problem, "make and check a new plan: "+l.planCommand())
}
