package saved

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// fact is something that a plan says about a host. Step is "" for a problem on the host, and
// subject is "" if it is only known during the run what the step does.
type fact struct{ step, subject string }

// byHost returns what the plan says about each host: facts with a value that must be the same.
func (p *Plan) byHost() map[string]map[fact]string {
	general := func(text string) string { return strings.ReplaceAll(text, p.Run, "RUN") } // as in the names of backups
	hosts := map[string]map[fact]string{}
	for _, h := range p.Hosts {
		facts := map[fact]string{}
		for _, f := range h.Findings {
			if !f.Urgent { // Such a finding says that a gate opens too late, so it is gone once the gate is open.
				facts[fact{subject: f.What}] = ""
			}
		}
		for _, s := range h.Steps {
			if s.Status == engine.StatusPending {
				facts[fact{step: s.ID}] = ""
			}
			for _, dir := range s.Removed {
				facts[fact{s.ID, dir}] = "removed"
			}
			for _, c := range s.Changes {
				facts[fact{s.ID, general(c.Subject)}] = strings.Join([]string{general(c.To), c.Before["serial"], c.Before["sha256"], c.After["sha256"],
					c.Before["modified"], c.After["modified"], c.After["without_secrets"]}, "\n")
			}
		}
		hosts[h.Name] = facts
	}
	return hosts
}

// hostDifferences compares what two plans say about all hosts. Hosts with the same difference
// share a line.
func hostDifferences(before, now map[string]map[fact]string) []string {
	var order []string
	hosts := map[string][]string{}
	all := maps.Clone(before)
	maps.Copy(all, now)
	for _, host := range slices.Sorted(maps.Keys(all)) {
		var lines []string
		switch {
		case before[host] == nil:
			lines = []string{"not in the plan"}
		case now[host] == nil:
			lines = []string{"only in the plan"}
		default:
			lines = differences(before[host], now[host])
		}
		for _, line := range lines {
			if hosts[line] == nil {
				order = append(order, line)
			}
			hosts[line] = append(hosts[line], host)
		}
	}
	for i, line := range order {
		order[i] = display.Names(hosts[line], 8) + ": " + display.Line(line)
	}
	return order
}

// differences compares what two plans say about one host.
func differences(before, now map[fact]string) []string {
	facts := maps.Clone(before)
	maps.Copy(facts, now)
	var order, pending []string
	subjects := map[string][]string{}
	for _, f := range slices.SortedFunc(maps.Keys(facts), func(a, b fact) int {
		return cmp.Or(strings.Compare(a.step, b.step), strings.Compare(a.subject, b.subject))
	}) {
		old, was := before[f]
		current, is := now[f]
		var text string
		switch {
		case was && is && old == current:
			continue
		case f.subject == "":
			pending = append(pending, fmt.Sprintf("what step %s does depends on other steps in one of the plans only", f.step))
			continue
		case f.step == "" && is:
			text = "new problem: "
		case f.step == "":
			text = "no longer a problem: "
		case was && is:
			text = fmt.Sprintf("step %s would change these, which are different now: ", f.step)
		case is:
			text = fmt.Sprintf("step %s would also change ", f.step)
		default:
			text = fmt.Sprintf("step %s would no longer change ", f.step)
		}
		if subjects[text] == nil {
			order = append(order, text)
		}
		subjects[text] = append(subjects[text], f.subject)
	}
	if len(order) == 0 {
		return pending // otherwise they follow from the changes
	}
	for i, text := range order {
		order[i] = text + strings.Join(subjects[text], ", ")
	}
	return order
}
