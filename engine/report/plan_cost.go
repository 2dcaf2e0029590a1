package report

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/engine"
	"certbook/schema/display"
)

// pace says how many hosts the plan changes at a time; "" if its plays differ.
func (p *planned) pace() string {
	text := ""
	for i, play := range p.plays {
		if i > 0 && pace(play) != text {
			return ""
		}
		text = pace(play)
	}
	return text
}

// pace says how many hosts a play works on at a time; "" if there is only one.
func pace(play engine.PlayReport) string {
	most := 0
	var sizes []string // of the batches that are larger than those before them
	for i, batch := range play.Batches {
		// The hosts without hooks may go together, before the workers with hooks take turns.
		beginsTurns := i == 1 && len(batch) < most && len(play.Batches) > 2
		if len(batch) > most || beginsTurns {
			most = len(batch)
			sizes = append(sizes, strconv.Itoa(most))
		}
	}
	switch {
	case len(play.Batches) == 1 && most == 1:
		return ""
	case len(play.Batches) == 1:
		return display.Message("all at once")
	case most == 1 && len(sizes) == 1:
		return display.Message("one after the other")
	}
	return display.Message("%s at a time", strings.Join(sizes, ", then "))
}

// costs says which services the changes interrupt and how long the run takes, as far as the
// changes tell.
func (p *planned) costs() []string {
	gaps := p.gaps()
	var services, delays []string
	down := map[string][]string{} // by service: the hosts on which it is down meanwhile
	failed := p.failed()
	for _, host := range p.hosts {
		for _, c := range p.changes(host) {
			delays = append(delays, p.Text(c.Cost.Delay))
			service := cmp.Or(c.Cost.Stops, c.Cost.Keeps)
			if service != "" && !slices.Contains(services, service) {
				services = append(services, service)
			}
			if c.Cost.Stops != "" && !slices.Contains(down[service], host) {
				down[service] = append(down[service], host)
			}
		}
	}
	var texts []string
	for _, service := range slices.Sorted(maps.Keys(failed)) {
		texts = append(texts, p.Say("The %s on %s is not healthy now.", service, p.Names(failed[service], mostHosts)))
		gaps.isTimeUnknown = true // nobody knows when it will
	}
	for _, service := range services {
		together, longest := p.outages(service)
		switch hosts := down[service]; {
		case len(failed[service]) > 0:
		case len(hosts) == 0 && gaps.isDowntimeUnknown:
		case len(hosts) == 0 && len(gaps.mayStop) > 0:
			texts = append(texts, p.Say("The %s stays up, unless it is stopped by %s.", service, p.steps(gaps.mayStop)))
		case len(hosts) == 0:
			texts = append(texts, p.Say("The %s stays up.", service))
		case len(hosts) > 1 && together == 1:
			texts = append(texts, p.Say("The %s is down on one %s at a time, for about %s.", service, p.Text(p.noun()), p.about(longest)))
		case together > 1 && len(hosts) > together:
			texts = append(texts, p.Say("The %s is down on up to %d hosts at a time, for about %s.", service, together, p.about(longest)))
		default:
			texts = append(texts, p.Say("The %s on %s is down for about %s.", service, p.Names(hosts, mostHosts), p.about(longest)))
		}
	}
	mayBeDown := gaps.outage.Stops != "" && len(down) == 0 && len(failed) == 0
	if mayBeDown {
		texts = append(texts, p.Say("If a restart is needed, the %s on that host is down for about %s.", gaps.outage.Stops, p.about(gaps.outage.Takes)))
	}
	switch {
	case gaps.isTimeUnknown && len(gaps.untimed) > 0: // A fleet shows only these sentences, so they must name the hooks.
		return append(texts, p.Say("This includes %s.", p.steps(gaps.untimed)))
	case mayBeDown:
		return append(texts, p.Say("This takes about %s, plus the time for what only the run can decide.", p.about(p.takes())))
	case gaps.isTimeUnknown:
		return texts
	case len(gaps.untimed) > 0:
		texts = append(texts,
			p.Say("This takes about %s, plus the time for %s.", p.about(p.takes()), p.steps(gaps.untimed)))
	default:
		texts = append(texts, p.Say("This takes about %s.", p.about(p.takes())))
	}
	delays = slices.DeleteFunc(delays, func(delay string) bool { return delay == "" })
	return append(texts, slices.Compact(delays)...)
}

// gaps is what the estimates of a plan do not cover.
type gaps struct {
	// The estimates name these steps as exceptions.
	untimed []string // They take an unknown time.
	mayStop []string // They may also stop a service.

	consequences []string // These steps depend on those in mayStop, so the same exception covers them.

	// There is no estimate if the changes of the playbook itself are not known well enough.
	isTimeUnknown, isDowntimeUnknown bool

	outage engine.Cost // This is the longest one that a pending step of the playbook itself may cause.
}

func (p *planned) gaps() (g gaps) {
	for _, host := range p.rep.Order {
		for _, s := range p.rep.Steps[host] {
			g.add(s)
		}
	}
	return g
}

func (g *gaps) add(s *engine.StepReport) {
	isPending := s.Status == engine.StatusPending
	lacksTime, lacksCost := isPending, isPending
	for _, c := range s.Changes {
		lacksTime = lacksTime || c.Cost.Takes == 0
		lacksCost = lacksCost || c.Cost == engine.Cost{}
	}
	mayWaitLater := s.Effect == engine.Waits && s.Status == engine.StatusOK
	isHarmlessCommand := s.Object == "command" && !changesHost(s)
	switch {
	case s.FromOverlay || isHarmlessCommand:
		if (lacksTime || mayWaitLater) && !slices.Contains(g.untimed, s.ID) {
			g.untimed = append(g.untimed, s.ID)
		}
		if lacksCost && mayStopServices(s) && !slices.Contains(g.mayStop, s.ID) {
			g.mayStop = append(g.mayStop, s.ID)
		}
	case slices.Contains(g.mayStop, s.DependsOn), slices.Contains(g.consequences, s.DependsOn):
		if !slices.Contains(g.consequences, s.ID) {
			g.consequences = append(g.consequences, s.ID)
		}
	case changesHost(s):
		g.isTimeUnknown = g.isTimeUnknown || lacksTime
		g.isDowntimeUnknown = g.isDowntimeUnknown || lacksCost
		if s.Outage.Takes > g.outage.Takes {
			g.outage = s.Outage
		}
	}
}

// mayStopServices reports whether a user's step may stop a service. To write a file stops nothing, unless it is
// the manifest of a static pod. A plan may not know yet which file it is.
func mayStopServices(s *engine.StepReport) bool {
	file := cmp.Or(s.Subject, subjects(s.Changes, mostSubjects))
	isNoManifest := path.IsAbs(file) && !strings.Contains(file, "/manifests")
	isHarmlessFile := s.Object == "file" && (isNoManifest || writesElsewhere(s))
	return changesHost(s) && !isHarmlessFile
}

// writesElsewhere reports whether the file of a step is known to be on the controller or in a home directory. Only
// those may have a relative path in the arguments.
func writesElsewhere(s *engine.StepReport) bool {
	isFetched := slices.ContainsFunc(s.Changes, func(c engine.Change) bool { return c.Controller != "" })
	return isFetched || s.Subject != "" && !path.IsAbs(s.Subject)
}

// steps names some steps in a sentence.
func (p *planned) steps(ids []string) string {
	if len(ids) == 1 {
		return p.Say("step %s", display.Line(ids[0]))
	}
	return p.Say("steps %s", p.Names(ids, mostSubjects))
}

// outages returns on how many hosts at most a service is down at the same time, and for how long one play keeps
// it down on a host. Only the hosts of one batch are changed together.
func (p *planned) outages(service string) (together int, longest time.Duration) {
	for _, play := range p.rep.Plays {
		for _, batch := range play.Batches {
			down := 0
			for _, host := range batch {
				if pause, stops := outage(p.rep.Steps[host], play.Name, service); stops {
					down++
					longest = max(longest, pause)
				}
			}
			together = max(together, down)
		}
	}
	return together, longest
}

// outage returns for how long the steps of a play stop a service on a host.
func outage(steps []*engine.StepReport, play, service string) (pause time.Duration, stops bool) {
	for _, s := range steps {
		for _, c := range s.Changes {
			if s.Play == play && changesHost(s) && c.Cost.Stops == service {
				pause += c.Cost.Takes
				stops = true
			}
		}
	}
	return pause, stops
}

// failed returns the hosts on which a service is down already, so that the run has to wait for it.
func (p *planned) failed() map[string][]string {
	hosts := map[string][]string{}
	for _, host := range p.rep.Order {
		for _, s := range p.rep.Steps[host] {
			for _, c := range s.Changes {
				service := c.Cost.Restores
				if s.Effect == engine.Waits {
					service = c.Cost.Stops
				}
				if service != "" && !slices.Contains(hosts[service], host) {
					hosts[service] = append(hosts[service], host)
				}
			}
		}
	}
	return hosts
}

// changes returns what the plan changes on a host.
func (p *planned) changes(host string) []engine.Change {
	var list []engine.Change
	for _, s := range p.rep.Steps[host] {
		if changesHost(s) {
			list = append(list, s.Changes...)
		}
	}
	return list
}

// takes estimates how long the run takes: what the plan needed to look, once more for what is
// changed, and the typical time of each change. The hosts of a batch are changed together.
func (p *planned) takes() time.Duration {
	total := time.Duration(0)
	for _, play := range p.rep.Plays {
		for _, batch := range play.Batches {
			longest := time.Duration(0)
			for _, host := range batch {
				longest = max(longest, stepsTake(p.rep.Steps[host], play.Name))
			}
			total += longest
		}
	}
	return total
}

func stepsTake(steps []*engine.StepReport, play string) time.Duration {
	total := time.Duration(0)
	for _, s := range steps {
		if s.Play != play {
			continue
		}
		total += s.Duration
		if len(s.Changes) > 0 {
			total += s.Duration
		}
		for _, c := range s.Changes {
			total += c.Cost.Takes
		}
	}
	return total
}

// about rounds an estimate up.
func (p *planned) about(d time.Duration) string {
	const unit = 10 * time.Second
	if d < 2*time.Minute-unit {
		return p.Say("%d seconds", (d+unit-1)/unit*unit/time.Second)
	}
	return p.Say("%d minutes", (d+time.Minute-1)/time.Minute)
}
