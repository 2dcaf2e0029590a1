package overview

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"certbook/actions/certs"
	"certbook/actions/internal/trust"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// screen is how many entries of a kind are shown before the others are only counted.
const screen = 6

// Command returns a command line of certbook with the flags for the same hosts, to be shown.
type Command func(args ...string) string

// Text writes what is not good, the earliest first, and what to do next. It is short for any
// number of hosts. It writes nothing if no host could be checked.
func Text(w io.Writer, o Overview, s report.Style, command Command) error {
	var out bytes.Buffer
	sentence := o.Sentence()
	if sentence == "" {
		return nil
	}
	fmt.Fprintln(&out, display.Wrap(sentence, s.Width, 0))
	if groups := o.groups(screen); len(groups) > 0 {
		fmt.Fprintln(&out)
		o.writeGroups(&out, groups, s)
	}
	o.writeNotes(&out, s, screen, command)
	o.writeNext(&out, s, true, command)
	_, err := w.Write(out.Bytes())
	return err
}

func (o Overview) writeGroups(w io.Writer, groups []group, s report.Style) {
	width := 0
	for _, g := range groups {
		width = max(width, display.Width(o.Text(g.state)))
	}
	for _, g := range groups {
		text := o.phrase(g)
		if len(o.Hosts) > 1 {
			text = strings.TrimSpace(o.Say("%s on %s", text, o.Names(g.hosts, most)))
		}
		line := strings.TrimPrefix(text+": "+o.Names(g.what, 24), ": ")
		state := paint(s, g.state, display.Pad(strings.ToUpper(o.Text(g.state)), width))
		fmt.Fprintf(w, "%s  %s\n", state, display.Wrap(line, s.Width, width+2))
	}
}

// phrase says what a state does not.
func (o Overview) phrase(g group) string {
	switch g.state {
	case string(kube.Due), string(kube.Expired):
		return o.Until(g.at, o.Time)
	case string(kube.NotYetValid):
		return o.Say("valid %s", o.Until(g.at, o.Time))
	case string(kube.Stale):
		return o.Say("old certificate in use")
	case string(kube.Refused):
		return o.Say("old certificate in use and no longer accepted")
	}
	return ""
}

// paint colors text by a state, which it contains.
func paint(s report.Style, state, text string) string {
	urgency := certs.Expiry{Certificates: []certs.Certificate{{State: state}}}.Urgency()
	switch {
	case urgency == certs.Urgent:
		return s.Red(text)
	case urgency == certs.Needed || state == string(kube.NotProven):
		return s.Yellow(text)
	}
	return text
}

// writeNotes writes the remarks and the findings, at most so many of each; 0 is all.
func (o Overview) writeNotes(w io.Writer, s report.Style, most int, command Command) {
	remarks, findings := o.remarks(most == 0), o.findings(most)
	if len(remarks)+len(findings) > 0 {
		fmt.Fprintln(w)
	}
	for _, n := range first(remarks, most) {
		fmt.Fprintln(w, display.Wrap(n.text(o.Language), s.Width, 4))
	}
	o.more(w, most, len(remarks)-most, "more remark")
	if len(findings) > 0 {
		fmt.Fprintln(w, s.Yellow(o.Say("Needs attention:")))
	}
	for _, n := range first(findings, most) {
		cure := o.Text(n.Cure)
		if fix := n.Advised(); isPlainRenewal(fix) {
			cure = command(append([]string{"run"}, renewalArguments(fix)...)...)
		}
		fmt.Fprintf(w, "  %s\n      %s\n", display.Wrap(n.text(o.Language), s.Width-2, 4), display.Fix(display.Line(cure), s.Width, 6))
	}
	o.more(w, most, len(findings)-most, "more problem")
}

// isPlainRenewal reports whether some advice is a renewal that needs no person to do something first. The text of
// one with a limit only gives the reason for that, which writeNext prints once.
func isPlainRenewal(fix advice.Advice) bool {
	return fix.Runs(advice.Renew, advice.Recover) && (fix.Text == "" || fix.Limit != "")
}

// writeNext counts the certificates by state and says what a user can do about them. With hint it
// says how to see the certificates.
func (o Overview) writeNext(w io.Writer, s report.Style, hint bool, command Command) {
	if len(o.problems()) == 0 {
		return
	}
	counts := o.counts()
	var texts []string
	for _, state := range states {
		if counts[state] > 0 {
			texts = append(texts, o.Say("%d %s", counts[state], o.Text(state)))
		}
	}
	text := o.Say("Certificates: %s.", strings.Join(texts, ", "))
	if hint {
		text = o.Say("Certificates: %s; --all lists them.", strings.Join(texts, ", "))
	}
	renewals := o.renewals()
	if len(renewals) == 0 {
		if len(texts) > 1 { // otherwise the sentence says it
			fmt.Fprintf(w, "\n%s\n", display.Wrap(text, s.Width, 0))
		}
		return
	}
	for _, renewal := range renewals {
		if renewal.Limit != "" {
			down := o.Names(strings.Split(renewal.Limit, ","), most)
			text += " " + o.Say("Repair %s first, because no working master may be restarted while another one is down.", down)
		}
	}
	text += " " + o.Say("See what a renewal would change, then renew:")
	fmt.Fprintf(w, "\n%s\n", display.Wrap(text, s.Width, 0))
	for _, renewal := range renewals[:min(len(renewals), screen)] {
		args := renewalArguments(renewal)
		fmt.Fprintf(w, "  %s\n  %s\n", command(append([]string{"plan"}, args...)...), command(append([]string{"run"}, args...)...))
	}
}

// renewalArguments returns what follows 'certbook run' or 'certbook plan' for a renewal, without the flags that
// a [Command] adds. The playbook renew is their default.
func renewalArguments(renewal advice.Advice) []string {
	renewal.Verb = advice.VerbRun
	renewal.Flags = ""
	if renewal.Playbook == advice.Renew {
		renewal.Playbook = ""
	}
	return renewal.Arguments()[1:]
}

// renewals returns the run for each cluster in which it has something to do.
func (o Overview) renewals() (list []advice.Advice) {
	add := func(cluster Overview, masters ...string) {
		if !cluster.renewable() {
			return
		}
		renewal := firstStep(slices.DeleteFunc(cluster.allFindings(), func(f engine.Finding) bool {
			return !f.Renewal || !f.Advised().Runs(advice.Renew, advice.Recover)
		}))
		if cluster.quorumLost() {
			renewal = advice.Run(advice.Recover)
		}
		renewal.Masters = strings.Join(masters, ",")
		list = append(list, renewal)
	}
	var model []trust.Host
	checks := map[string]HostCheck{}
	for _, h := range o.Hosts {
		if checks[h.Host] = h; h.Expiry != nil {
			model = append(model, trust.Host{Name: h.Host, Held: h.Expiry.Trust})
		}
	}
	several := trust.Several(model)
	if several == nil {
		add(o)
	}
	for _, masters := range several {
		var cluster Overview
		for _, name := range masters {
			cluster.Hosts = append(cluster.Hosts, checks[name])
		}
		add(cluster, masters...)
	}
	return list
}
