package report

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// Plan writes what a run would change: a summary, and then each change once for all hosts that
// have it, in the order in which a run makes them. With s.Verbose it lists all steps by host.
func Plan(w io.Writer, rep *engine.Report, s Style) {
	if !s.Verbose {
		Summary(w, rep, s)
	}
	PlanDetails(w, rep, s)
}

// PlanDetails writes a [Plan] without its summary.
func PlanDetails(w io.Writer, rep *engine.Report, s Style) {
	if s.Verbose {
		planSteps(w, rep, s)
		return
	}
	p := readPlan(rep, s)
	p.writeUnreachable(w, s)
	if len(p.plays) < 2 {
		p.writeRows(w, "", p.rows, s)
	} else {
		for _, play := range rep.Plays {
			rows := slices.DeleteFunc(slices.Clone(p.rows), func(r *row) bool { return r.step.Play != play.Name })
			if !slices.ContainsFunc(rows, func(r *row) bool { return r.verb != check }) {
				continue // a play that changes nothing
			}
			p.writeRows(w, strings.TrimSuffix(play.Name+": "+s.Text(pace(play)), ": "), rows, s)
		}
	}
	writeSkipped(w, rep, s)
	writeDirectories(w, rep, s)
	writePrinted(w, rep, s)
	if len(Warnings(rep)) > 0 {
		fmt.Fprintln(w)
		writeWarnings(w, rep, s)
	}
	if len(Problems(rep)) > 0 {
		fmt.Fprintln(w)
	}
	Findings(w, rep, s)
}

// Summary writes the sentences with which [Plan] begins: what a run would do, and what that costs.
func Summary(w io.Writer, rep *engine.Report, s Style) {
	p := readPlan(rep, s)
	fmt.Fprintln(w, p.paint(bold, broken(display.Wrap(p.summary(), p.Width, 0))))
}

// Planned returns what a run would change: in a few sentences, and each change once for all hosts
// that have it.
func Planned(rep *engine.Report) (summary string, changes []Line) {
	p := readPlan(rep, Style{})
	for _, r := range p.rows {
		changes = append(changes, Line{r.verb, broken(p.text(r))})
	}
	return broken(p.summary()), changes
}

// planned is what a plan has found out, with the hosts that agree joined.
type planned struct {
	Style
	rep    *engine.Report
	plays  []engine.PlayReport // those that would change something
	hosts  []string            // those that would be changed
	deeds  []*deed
	rows   []*row
	unsure bool // a step depends on changes that only a run makes, and may itself change something

	isOfUser map[string]bool // By ID, these are the steps that the user has written.
}

// row is what one step does with the same subjects, for the same reason.
type row struct {
	step     *engine.StepReport // on the first of the hosts
	verb     string
	object   string // what the subjects are, if the changes say so
	subjects []string
	general  []string // the subjects without the host's name
	checks   []string // the names of the steps in a row of checks, not translated
	why      string
	hosts    []string
	place    int // among the rows of its step, on the host where it comes last

	isConditional bool // Only the run can tell whether the step does this.
	isUnnamed     bool // The row is conditional, and the user has written neither its step nor the one that it depends on.
}

// deed is everything that is done with objects of one kind, such as all renewals of
// certificates.
type deed struct {
	verb, object string
	subjects     []string
	hosts        map[string][]string // by subject
	count        int
}

const (
	fails  = "FAIL"    // the verb of steps that would fail
	check  = "verify"  // the verb of steps that only look at the result of the changes
	notNow = "not now" // the verb of steps that leave a play to a later run
)

// disabled begins the reason of steps that an overlay disables.
const disabled = "disabled: "

func readPlan(rep *engine.Report, s Style) *planned {
	p := &planned{Style: s, rep: rep, isOfUser: map[string]bool{}}
	for _, steps := range rep.Steps {
		for _, step := range steps {
			p.isOfUser[step.ID] = !step.IsBuiltIn && !isHookPoint(step.Action)
		}
	}
	for _, id := range stepOrder(rep) {
		var rows []*row
		for _, host := range rep.Order {
			i := slices.IndexFunc(rep.Steps[host], func(s *engine.StepReport) bool { return s.ID == id })
			if i < 0 {
				continue
			}
			for place, r := range append(p.rowsOf(rep.Steps[host][i]), removalOf(rep.Steps[host][i])...) {
				r.place = place
				rows = join(rows, r, host)
			}
		}
		slices.SortStableFunc(rows, func(a, b *row) int { return a.place - b.place })
		p.rows = joinChecks(append(p.rows, byHosts(rows, rep.Order)...))
	}
	p.rows = slices.CompactFunc(p.rows, (*row).repeats)
	changed := map[string]bool{}
	for _, r := range p.rows {
		p.unsure = p.unsure || r.isConditional && changesHost(r.step)
		if r.changes() {
			p.add(r)
			for _, host := range r.hosts {
				changed[host] = true
			}
		}
	}
	p.hosts = slices.DeleteFunc(slices.Clone(rep.Order), func(host string) bool { return !changed[host] })
	for _, play := range rep.Plays {
		if slices.ContainsFunc(p.rows, func(r *row) bool { return r.step.Play == play.Name && r.changes() }) {
			p.plays = append(p.plays, play)
		}
	}
	return p
}

// stepOrder returns the ids of all steps in the order in which they run.
func stepOrder(rep *engine.Report) []string {
	var order []string
	seen := map[string]bool{}
	for _, play := range rep.Plays {
		for _, host := range rep.Order {
			for _, s := range rep.Steps[host] {
				if s.Play == play.Name && !seen[s.ID] {
					seen[s.ID] = true
					order = append(order, s.ID)
				}
			}
		}
	}
	return order
}

// rowsOf returns what a step would do on one host.
func (p *planned) rowsOf(s *engine.StepReport) []*row {
	switch {
	case s.Status == engine.StatusFailed && !s.Tolerated: // otherwise it is a finding
		return []*row{{step: s, verb: display.Message(fails), subjects: []string{"step " + s.ID}, why: s.Reason}}
	case s.Disabled:
		return []*row{{step: s, verb: display.Message("skip"), subjects: []string{s.ID}, why: strings.TrimPrefix(s.Reason, disabled)}}
	case s.Postponed != "":
		return []*row{{step: s, verb: display.Message(notNow), subjects: []string{s.Play}, why: s.Postponed}}
	case isHookPoint(s.Action): // Only its hooks do something.
		return nil
	case s.Withheld != "":
		return []*row{{step: s, verb: display.Message("query"), subjects: []string{s.Withheld},
			why: display.Message("a plan does not run it; --run-queries does")}}
	case s.Status == engine.StatusPending && s.Effect != engine.Reads:
		return []*row{p.conditionalRow(s)}
	case s.Status == engine.StatusPending && s.Printed == "":
		return []*row{{step: s, verb: display.Message(check), checks: []string{s.Name},
			subjects: []string{cmp.Or(p.Text(s.Name), p.Say("step %s", s.ID))}}}
	}
	var rows []*row
	for _, c := range s.Changes {
		verb, why := verbOf(s, c), cmp.Or(c.Why, c.From)
		i := slices.IndexFunc(rows, func(r *row) bool { return r.verb == verb && r.why == why })
		if i < 0 {
			i = len(rows)
			rows = append(rows, &row{step: s, verb: verb, object: c.Object, why: why})
		}
		rows[i].subjects = append(rows[i].subjects, c.Subject)
	}
	return rows
}

// isHookPoint reports whether the ID or the action of a step is that of a hook point, such as after_host.
func isHookPoint(name string) bool { return slices.Contains(schema.PlaceNames(), name) }

// conditionalRow returns what a step may do, depending on the steps before it.
func (p *planned) conditionalRow(s *engine.StepReport) *row {
	r := &row{step: s, verb: cmp.Or(s.Verb, "run"), isConditional: true}
	r.isUnnamed = s.IsBuiltIn && !p.isOfUser[path.Base(s.DependsOn)] // The step of another host is HOST/ID.
	subject := p.Say("step %s", s.ID)
	switch {
	case r.verb == "run" || s.Object == "":
	case r.isUnnamed:
		subject = p.objects(s)
	default:
		subject = p.objects(s) + " (" + subject + ")"
	}
	r.subjects = []string{cmp.Or(s.Subject, subject)}
	if s.DependsOn == "" {
		r.why = s.Reason
	}
	return r
}

// oldBackup is what a directory is called that a run removes, whether it has a backup or replaced files.
const oldBackup = "old backup"

// fetchedFile is what a change calls a file on the controller. Its subject says where it is.
const fetchedFile = "fetched file"

// removalOf returns a row for the directories of old runs that would be removed after a step, if there are any.
func removalOf(s *engine.StepReport) []*row {
	if len(s.Removed) == 0 {
		return nil
	}
	why := display.Message("only the last runs are kept (keep_backups), and only for a time (keep_for)")
	return []*row{{step: s, verb: display.Message("remove"), object: oldBackup, subjects: s.Removed, why: why}}
}

// join adds a host's row to the same row of other hosts. Rows are also the same if they differ
// only in the host's name, as a command does that has it as an argument.
func join(rows []*row, r *row, host string) []*row {
	r.general = generalize(r.subjects, host)
	i := slices.IndexFunc(rows, func(other *row) bool {
		return r.isAlike(other) && (slices.Equal(other.subjects, r.subjects) || slices.Equal(other.general, r.general))
	})
	if i >= 0 && !slices.Equal(rows[i].subjects, r.subjects) {
		rows[i].subjects = r.general
	}
	if i < 0 {
		i = len(rows)
		rows = append(rows, r)
	}
	rows[i].hosts, rows[i].place = append(rows[i].hosts, host), max(rows[i].place, r.place)
	return rows
}

// isAlike reports whether two rows of a step do the same, for the same reason.
func (r *row) isAlike(other *row) bool {
	hasSameCondition := other.isConditional == r.isConditional && other.step.DependsOn == r.step.DependsOn
	return other.verb == r.verb && other.why == r.why && (hasSameCondition || r.verb == check)
}

// repeats reports whether two rows would read the same, because they are of built-in steps that only the run can decide.
func (r *row) repeats(other *row) bool {
	areUnnamed := r.isUnnamed && other.isUnnamed
	doTheSame := r.verb == other.verb && r.why == other.why && slices.Equal(r.subjects, other.subjects)
	runInTheSamePlace := r.step.Play == other.step.Play && r.step.On == other.step.On && slices.Equal(r.hosts, other.hosts)
	return areUnnamed && doTheSame && runInTheSamePlace
}

// longList is the length of a list of subjects that is too long to be read twice.
const longList = 300

// byHosts divides the long rows of a step that differ only in some subjects, so that each subject is named once,
// with all hosts that have it.
func byHosts(rows []*row, order []string) (list []*row) {
	for _, r := range rows {
		if len(strings.Join(r.subjects, "")) <= longList {
			list = append(list, r)
			continue
		}
		for _, subject := range r.subjects {
			part := *r
			part.subjects = nil
			part.hosts = slices.DeleteFunc(slices.Clone(order), func(host string) bool {
				return !slices.ContainsFunc(rows, func(other *row) bool {
					return r.isAlike(other) && slices.Contains(other.hosts, host) &&
						slices.Contains(other.subjects, subject)
				})
			})
			i := slices.IndexFunc(list, func(other *row) bool {
				return r.isAlike(other) && slices.Equal(other.hosts, part.hosts)
			})
			if i < 0 {
				i = len(list)
				list = append(list, &part)
			}
			if !slices.Contains(list[i].subjects, subject) {
				list[i].subjects = append(list[i].subjects, subject)
			}
		}
	}
	return list
}

// generalize replaces a host's name in texts by the expression for it in a playbook.
func generalize(texts []string, host string) []string {
	name := regexp.MustCompile(`(^|[^\w-])` + regexp.QuoteMeta(host) + `($|[^\w-])`)
	list := make([]string, len(texts))
	for i, text := range texts {
		list[i] = name.ReplaceAllString(text, "${1}$${host.name}${2}")
	}
	return list
}

// joinChecks joins rows of the same hosts that only say that something is checked.
func joinChecks(rows []*row) []*row {
	last := len(rows) - 1
	if last < 1 || rows[last].verb != check || rows[last-1].verb != check || !slices.Equal(rows[last].hosts, rows[last-1].hosts) || rows[last].step.Play != rows[last-1].step.Play {
		return rows
	}
	joined, next := rows[last-1], rows[last]
	if !joined.verifies(next.step.Name) {
		joined.subjects = append(joined.subjects, next.subjects...)
		joined.checks = append(joined.checks, next.checks...)
	}
	return rows[:last]
}

// verifies reports whether the row already has a check of this name. A check named "A and B" also stands for "A".
func (r *row) verifies(name string) bool {
	for _, earlier := range r.checks {
		if name != "" && (earlier == name || strings.HasPrefix(earlier, name+" and ")) {
			return true
		}
	}
	return false
}

// changes reports whether the row is about changes of a host.
func (r *row) changes() bool { return r.step.Status == engine.StatusPlanned && changesHost(r.step) }

func changesHost(s *engine.StepReport) bool {
	return s.Effect == engine.Changes || s.Effect == engine.Prepares
}

// add counts what a row changes.
func (p *planned) add(r *row) {
	object := cmp.Or(r.object, r.step.Object)
	i := slices.IndexFunc(p.deeds, func(d *deed) bool { return d.verb == r.verb && d.object == object })
	if i < 0 {
		i = len(p.deeds)
		p.deeds = append(p.deeds, &deed{verb: r.verb, object: object, hosts: map[string][]string{}})
	}
	d, hosts := p.deeds[i], r.hosts
	if r.step.On != "" {
		hosts = []string{r.step.On}
	}
	for _, subject := range r.subjects {
		if d.hosts[subject] == nil {
			d.subjects = append(d.subjects, subject)
		}
		fresh := hosts
		if len(d.hosts[subject]) > 0 { // a later play may do the same again
			fresh = slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return slices.Contains(d.hosts[subject], h) })
		}
		d.hosts[subject] = append(d.hosts[subject], fresh...)
		d.count += len(r.hosts) - len(hosts) + len(fresh)
	}
}
