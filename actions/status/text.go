package status

import (
	"fmt"
	"io"
	"strings"
	"time"

	"certbook/actions/certs"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// Urgency returns how soon somebody has to act, as of now: certificates may have expired since
// the last check.
func (c Cluster) Urgency(now time.Time) certs.Urgency {
	urgency := c.overview().Urgency()
	if end := c.firstEnd(); !end.IsZero() && end.Before(now) {
		return certs.Urgent
	}
	if len(c.Next)+len(c.Locks) > 0 || c.Outcome != engine.OutcomeOK || !c.NextDue.IsZero() && c.NextDue.Before(now) {
		urgency = max(urgency, certs.Needed)
	}
	return urgency
}

// firstEnd returns when the first certificate expires that was valid at the last check, except
// those that the kubelet has renewed itself by then.
func (c Cluster) firstEnd() time.Time {
	for _, row := range c.overview().Rows("ends") {
		end, err := time.Parse(time.RFC3339, row.NotAfter)
		if err == nil && end.After(c.Checked) && row.State != string(kube.Unused) && row.RenewedBy != kube.ByKubelet {
			return end
		}
	}
	return time.Time{}
}

// NoTimer says that certificates are not renewed automatically, and how to change that.
const NoTimer = "This machine has no timer that renews certificates. To install one, use 'certbook install-timer'."

// Text writes what is known of the clusters, for a terminal with so many columns; 0 breaks no line.
// Without a timer it says how to install one.
func Text(w io.Writer, list []Cluster, now time.Time, timer bool, width int) {
	waiting := 0
	for _, c := range list {
		if c.Urgency(now) != certs.Fine {
			waiting++
		}
	}
	switch all := display.Count(len(list), "cluster"); {
	case len(list) == 0:
		fmt.Fprintln(w, "No cluster is known here yet. To begin: certbook check")
	case waiting == 0:
		fmt.Fprintf(w, "%s: nothing needs attention\n", all)
	case waiting == 1:
		fmt.Fprintf(w, "%s: 1 needs attention\n", all)
	default:
		fmt.Fprintf(w, "%s: %d need attention\n", all, waiting)
	}
	for _, c := range list {
		c.text(w, now, width)
	}
	if len(list) > 0 && !timer {
		fmt.Fprintf(w, "\n%s\n", display.Wrap(NoTimer, width, 0))
	}
}

func (c Cluster) text(w io.Writer, now time.Time, width int) {
	fmt.Fprintf(w, "\n%s\n", c.Name())
	line := func(name, format string, args ...any) {
		fmt.Fprintf(w, "  %-13s %s\n", name, display.Wrap(display.Line(fmt.Sprintf(format, args...)), width, 16))
	}
	if names := c.hostNames(); names != "" && names != c.Name() {
		line("hosts", "%s", names)
	}
	if r := c.Run; r != nil {
		text := fmt.Sprintf("%s, %s: %s", r.Playbook, display.Until(r.Ended, now), outcome(r.Outcome))
		if r.Postponed && r.Outcome == engine.OutcomeOK {
			text = fmt.Sprintf("%s, %s: postponed", r.Playbook, display.Until(r.Ended, now))
		}
		if r.Renewed > 0 {
			text += ", renewed " + display.Count(r.Renewed, "certificate")
		}
		line("last run", "%s", text)
	}
	if c.Run == nil || c.Checked.After(c.Run.Ended) {
		line("last check", "%s: %s", display.Until(c.Checked, now), outcome(c.Outcome))
	}
	for _, reason := range c.Postponed {
		line("not now", "%s", reason)
	}
	for _, u := range c.Unfinished {
		line("problem", "%s", u)
	}
	for _, l := range c.otherLocks() {
		line("problem", "%s: %s", l.Host, l.What)
	}
	if len(c.Unchecked) > 0 {
		line("certificates", "unknown on %s since a run changed them", display.Names(c.Unchecked, most))
	}
	if c.FromLogs {
		line("certificates", "only those that runs have replaced are known; 'certbook check' shows all")
	}
	if end := c.firstEnd(); !end.IsZero() {
		line("first expiry", "%s", display.Until(end, now))
	}
	if !c.NextDue.IsZero() {
		renew := "from " + c.NextDue.Format("2 Jan 2006")
		if c.NextDue.Before(now) {
			renew = "overdue since " + c.NextDue.Format("2 Jan 2006")
		}
		line("renew again", "%s", renew)
	}
	for problem := range strings.Lines(c.Error) {
		line("error", "%s", strings.TrimSpace(problem))
	}
	for _, p := range c.attention() {
		line("problem", "%s: %s", display.Names(p.hosts, most), p.What)
		fmt.Fprintf(w, "%16s%s\n", "", display.Fix(display.Line(p.Cure), width, 16))
	}
	for _, next := range c.Next {
		fmt.Fprintf(w, "  %-13s %s\n", "next", display.Line(next))
	}
}
