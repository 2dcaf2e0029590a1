package report

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

const (
	mostHosts    = 8  // named in one place
	mostSubjects = 12 // named in one row
	mostRows     = 8  // of one step
)

// summary says in a few sentences what a run would do, and what that costs.
func (p *planned) summary() string {
	if p.rep.Err != nil {
		return p.Say("This run would fail.")
	}
	if len(p.deeds) == 0 && p.unsure {
		return p.Say("What would change on %s is only known during the run.", p.on(p.rep.Order))
	}
	if len(p.deeds) == 0 {
		return p.Say("Nothing would change on %s.", p.on(p.rep.Order))
	}
	var deeds []string
	for _, d := range p.deeds {
		deeds = append(deeds, p.deed(d)...)
	}
	where := p.on(p.hosts)
	sparesHosts := len(p.hosts) < len(p.rep.Order) || p.rep.LeftOut != nil
	if sparesHosts && len(p.hosts) > 1 {
		where += " (" + p.Names(p.hosts, mostHosts) + ")"
	}
	if how := p.pace(); how != "" && len(p.hosts) > 1 {
		where += ", " + p.Text(how)
	}
	texts := append([]string{where + ": " + strings.Join(deeds, ", ") + "."}, p.costs()...)
	if len(HeldBack(p.rep)) > 0 {
		texts = append(texts, p.Say("What a closed gate guards has to wait until it opens."))
	}
	if later := p.perhaps(); later != "" {
		texts = append(texts, later)
	}
	if rest := len(p.rep.Order) - len(p.hosts); rest > 0 && !p.unsure {
		texts = append(texts, p.Say("Nothing would change on %s.", p.Count(rest, "other "+p.noun())))
	}
	return strings.Join(texts, " ")
}

// perhaps says what the run may do besides, as it depends on the changes: whoever agrees to the
// plan agrees to this, too.
func (p *planned) perhaps() string {
	var deeds, hosts []string
	for _, r := range p.rows {
		if !r.isConditional || r.step.Effect != engine.Changes || r.step.Object == "" {
			continue
		}
		if deed := p.Say("%s %s", p.Text(r.step.Verb), p.objects(r.step)); !slices.Contains(deeds, deed) {
			deeds = append(deeds, deed)
		}
		hosts = append(hosts, r.hosts...)
	}
	if len(deeds) == 0 {
		return ""
	}
	hosts = slices.DeleteFunc(slices.Clone(p.rep.Order), func(host string) bool { return !slices.Contains(hosts, host) })
	return p.Say("It may also %s on %s.", p.and(deeds), p.Names(hosts, mostHosts))
}

// objects returns the plural of what a step changes, such as "files".
func (p *planned) objects(step *engine.StepReport) string {
	_, plural, _ := strings.Cut(display.Count(2, step.Object), " ")
	return p.Text(plural)
}

// on names a single host, and counts several.
func (p *planned) on(hosts []string) string {
	if len(hosts) == 1 {
		return display.Line(hosts[0])
	}
	return p.Count(len(hosts), p.noun())
}

// noun returns "master" or "worker" if all plays work on that group, which have a meaning to
// Certbook, otherwise "host".
func (p *planned) noun() string {
	noun := ""
	for _, play := range p.rep.Plays {
		group := strings.TrimSuffix(play.Group, "s")
		if noun != "" && group != noun || group != "master" && group != "worker" {
			return "host"
		}
		noun = group
	}
	return cmp.Or(noun, "host")
}

// deed says what is done: with which subjects if there are few, otherwise with how many.
func (p *planned) deed(d *deed) []string {
	const few, short = 4, 80
	verb := p.Text(d.verb)
	if len(d.subjects) > few || len(strings.Join(d.subjects, "")) > short {
		return []string{p.Say("%s %s", verb, p.Count(d.count, d.object))}
	}
	var texts, everywhere []string
	for _, subject := range d.subjects {
		if d.object == fetchedFile || slices.Equal(d.hosts[subject], p.hosts) {
			everywhere = append(everywhere, unbroken(subject))
		} else {
			texts = append(texts, p.Say("%s %s on %s", verb, unbroken(subject), p.Names(d.hosts[subject], mostHosts)))
		}
	}
	if len(everywhere) > 0 {
		texts = append([]string{p.Say("%s %s", verb, p.and(everywhere))}, texts...)
	}
	return texts
}

// and joins names for a sentence.
func (p *planned) and(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return p.Say("%s and %s", strings.Join(names[:last], ", "), names[last])
}

// writeUnreachable writes which hosts cannot be reached, and why.
func (p *planned) writeUnreachable(w io.Writer, s Style) {
	shown := 0
	for _, host := range p.rep.Order {
		if h := p.rep.Hosts[host]; h.Unreachable && h.Err != nil {
			if shown++; shown == 1 {
				fmt.Fprintln(w)
			}
			if shown <= mostRows {
				fmt.Fprintf(w, "  %s  %s\n", s.paint(red, s.Text(fails)), display.Wrap(display.Line(host+": "+s.Text(h.Err.Error())), s.Width, 8))
			}
		}
	}
	if more := shown - mostRows; more > 0 {
		fmt.Fprintf(w, "        %s\n", s.Say("and %d more hosts like these, which --verbose shows", more))
	}
}

// writeRows writes what steps do, below a title if there is one.
func (p *planned) writeRows(w io.Writer, title string, rows []*row, s Style) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintln(w)
	if title != "" {
		fmt.Fprintln(w, display.Line(title))
	}
	width := 0
	for _, r := range rows {
		width = max(width, display.Width(s.Text(r.verb)))
	}
	step, shown := "", 0
	for i, r := range rows {
		if r.step.ID != step {
			step, shown = r.step.ID, 0
		}
		if shown++; shown <= mostRows {
			p.writeRow(w, r, width, s)
		} else if i == len(rows)-1 || rows[i+1].step.ID != step {
			fmt.Fprintf(w, "  %-*s  %s\n", width, "", s.Say("and %d more like these, which --verbose shows", shown-mostRows))
		}
	}
}

// text says what a row is about, on which hosts, and why.
func (p *planned) text(r *row) string {
	subjects := make([]string, len(r.subjects))
	isLong := len(strings.Join(r.subjects, "")) > longList
	for i, subject := range r.subjects {
		subjects[i] = unbroken(subject)
		if r.step.Object == "command" { // A script would mean something else without its line breaks.
			subjects[i] = strings.NewReplacer(" ", glue, "\t", glue, "\n", lineBreak).Replace(display.Text(subject))
		}
		if isLong && i > 0 && path.IsAbs(subject) && path.Dir(subject) == path.Dir(r.subjects[i-1]) {
			subjects[i] = unbroken(path.Base(subject)) // The file before it has named the directory.
		}
	}
	text := strings.Join(subjects, ", ")
	if more := len(subjects) - mostSubjects; more > 0 {
		text = p.Say("%s and %d more", strings.Join(subjects[:mostSubjects], ", "), more)
	}
	hosts := p.hosts // which the summary has named
	if len(hosts) == 0 {
		hosts = p.rep.Order
	}
	where := ""
	if !slices.Equal(r.hosts, hosts) {
		where = p.Names(r.hosts, mostHosts)
	}
	if r.verb != check {
		where = strings.TrimSpace(where + place(r.step.On))
	}
	if where != "" {
		text += " (" + where + ")"
	}
	switch {
	case r.isConditional && r.step.DependsOn != "" && !isHookPoint(r.step.DependsOn) && !r.isUnnamed:
		text = p.Say("%s, depending on step %s", text, display.Line(r.step.DependsOn))
	case r.isConditional:
		text = p.Say("%s, if needed", text)
	}
	if r.why != "" {
		text += ": " + display.Line(p.Text(r.why))
	}
	return text
}

func (p *planned) writeRow(w io.Writer, r *row, width int, s Style) {
	verb := display.Pad(s.Text(r.verb), width)
	switch r.step.Status {
	case engine.StatusFailed:
		verb = s.paint(red, verb)
	case engine.StatusPending, engine.StatusSkipped:
		verb = s.paint(dim, verb)
	default:
		verb = s.paint(yellow, verb)
	}
	text := strings.ReplaceAll(display.Wrap(p.text(r), s.Width, width+4), lineBreak, "\n"+strings.Repeat(" ", width+6))
	fmt.Fprintf(w, "  %s  %s\n", verb, broken(text))
}

// glue stands for a space at which a line is not broken. It cannot occur in text from hosts,
// from which display.Line removes control characters.
const glue = "\x00"

// lineBreak likewise stands for the end of a line within a command.
const lineBreak = "\x01"

// unbroken returns a text that stays on one line when it is wrapped, such as a command.
func unbroken(text string) string {
	return strings.ReplaceAll(display.Line(withVisibleBreaks(text)), " ", glue)
}

// broken returns a wrapped text with its spaces.
func broken(text string) string { return strings.NewReplacer(glue, " ", lineBreak, " ").Replace(text) }

// writeDirectories says where on the hosts a run writes files.
func writeDirectories(w io.Writer, rep *engine.Report, s Style) {
	if dirs := directories(rep, rep.Order...); len(dirs) > 0 {
		fmt.Fprintf(w, "\n%s\n", display.Wrap(display.Line(s.Say("Files change in %s.", strings.Join(dirs, ", "))), s.Width, 2))
	}
}
