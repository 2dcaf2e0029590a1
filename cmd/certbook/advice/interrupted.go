package advice

import (
	"strings"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/display"
)

// Interrupted says where a run was interrupted and what to do next.
func (r Run) Interrupted(l display.Language) string {
	if r.Run.Plan {
		return l.Say("interrupted; nothing was changed")
	}
	texts := []string{l.Say("interrupted")}
	if len(r.Left) > 0 {
		texts = append(texts, l.Say("not done: %s", summarizeLeft(r.Left, l)))
	}
	if finish := r.stopped().Finish(r.scope()); r.Origin.Invocation != nil && finish.HasCommand() {
		texts = append(texts, l.Say("continue with '%s'", finish.Command()))
	}
	for _, name := range r.Order {
		if r.Hosts[name].Outcome == engine.OutcomePartial {
			texts = append(texts, l.Say("%s needs manual attention", display.Line(name)))
		}
	}
	return strings.Join(texts, l.Say("; "))
}

// stopped returns the run as an operation that has not come to its end, as check and status will find it.
func (r Run) stopped() status.Stopped {
	run := &history.Run{ID: r.Run.ID, Origin: r.Origin, Outcome: r.Outcome}
	return status.Stopped{Operation: history.Operation{Attempts: history.Runs{run}}}
}

// summarizeLeft lists the steps that were not done. If there are many, it names only the
// first one for each host.
func summarizeLeft(left []string, l display.Language) string {
	const most = 8
	if len(left) <= most {
		return strings.Join(left, ", ")
	}
	var hosts []string
	first, count := map[string]string{}, map[string]int{}
	for _, one := range left {
		host, step, _ := strings.Cut(one, "/")
		if count[host] == 0 {
			hosts = append(hosts, host)
			first[host] = step
		}
		count[host]++
	}
	var texts []string
	for _, host := range hosts[:min(len(hosts), most)] {
		if count[host] == 1 {
			texts = append(texts, host+"/"+first[host])
			continue
		}
		texts = append(texts, l.Say("%s from step %s on (%d steps)", host, first[host], count[host]))
	}
	if more := len(hosts) - most; more > 0 {
		texts = append(texts, l.Say("and %d more hosts", more))
	}
	return strings.Join(texts, ", ")
}
