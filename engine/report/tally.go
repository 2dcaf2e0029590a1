package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"certbook/engine"
	"certbook/schema/display"
)

// tally is everything that the steps of a run did with the same verb, such as all renewals.
type tally struct {
	label    string // what was done: "renewed"
	changed  bool   // false for evidence that changes have taken effect, and for removed backups
	object   string // what the subjects are, or "" if the steps differ in that
	kind     string // what the changes say that their subjects are; it replaces object
	subjects []*subject
}

// subject is what was changed, such as a certificate, on all hosts that have it.
type subject struct {
	name  string
	hosts []string
	ends  []string      // when its certificates expire, RFC 3339
	down  time.Duration // the longest that it was down, 0 if unknown
	why   string

	wentDownEarlier bool // On some host, nobody knows how long it was down.
	isElsewhere     bool // It is not on those hosts, and its name says where it is.
}

// tallies sums up what is changed and verified at the end of a run, in the order of its steps,
// then which old backups are gone, and where the new ones are.
func tallies(rep *engine.Report, s Style) []*tally {
	var list []*tally
	backups := &tally{label: s.Say("backup")}
	removed := &tally{label: s.past("remove"), object: oldBackup}
	count := func(host string, c engine.Change, like tally) *subject {
		i := slices.IndexFunc(list, func(t *tally) bool { return t.label == like.label && t.changed == like.changed && t.kind == like.kind })
		if i < 0 {
			i = len(list)
			list = append(list, &like)
		}
		if list[i].object != like.object {
			list[i].object = ""
		}
		return list[i].add(host, c)
	}
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			for _, dir := range step.Removed { // A rollback of the step does not bring them back.
				removed.add(host, engine.Change{Subject: dir})
			}
			changed := step.Status == engine.StatusChanged && changesHost(step)
			if !changed && (step.Status != engine.StatusOK || changesHost(step) || step.Discarded) {
				continue
			}
			done := step.Done
			if changed && len(done) == 0 {
				done = step.Changes // a command proves nothing
			}
			for _, c := range done {
				if c.Backup != "" {
					backups.add(host, engine.Change{Subject: c.Backup})
					backups.changed = true
					continue
				}
				if step.Action == engine.ExpiryAction {
					count(host, c, tally{label: s.past("renew"), changed: true, object: "certificate"})
					continue
				}
				if step.On != "" {
					c.Subject += " (" + strings.TrimSpace(place(step.On)) + ")"
				}
				label := s.Say("verified")
				if changed {
					label = s.past(verbOf(step, c))
				}
				counted := count(host, c, tally{label: label, changed: changed, object: step.Object, kind: c.Object})
				counted.isElsewhere = step.On != "" || c.Object == fetchedFile
				if changed && c.Restarts != "" {
					count(host, engine.Change{Subject: c.Restarts}, tally{label: s.past("restart"), changed: true, object: "component"})
				}
			}
		}
	}
	return append(list, removed, backups)
}

// verbOf returns what a step does to make one of its changes. To restore a host, it may have to remove a file.
func verbOf(step *engine.StepReport, c engine.Change) string {
	if step.Role == engine.RoleUndoesRun && c.To == "removed" {
		return display.Message("remove")
	}
	return step.Verb
}

func (t *tally) add(host string, c engine.Change) *subject {
	i := slices.IndexFunc(t.subjects, func(s *subject) bool { return s.name == c.Subject })
	if i < 0 {
		i = len(t.subjects)
		t.subjects = append(t.subjects, &subject{name: c.Subject})
	}
	s := t.subjects[i]
	if !slices.Contains(s.hosts, host) {
		s.hosts = append(s.hosts, host)
	}
	if end := c.After["not_after"]; end != "" {
		s.ends = append(s.ends, end)
	}
	s.down, s.why = max(s.down, time.Duration(c.Down)*time.Millisecond), cmp.Or(s.why, c.Why)
	s.wentDownEarlier = s.wentDownEarlier || c.Down == 0 && !c.DownSince.IsZero()
	if s.wentDownEarlier {
		s.down = 0
	}
	return s
}

// mostLines is how many lines a summary has for the same verb.
const mostLines = 6

// lines returns a line for the subjects that the same hosts have, at most so many; 0 is all. hosts
// is the number of hosts in the run.
func (t *tally) lines(hosts, most int, s Style) []Line {
	groups := map[string][]*subject{}
	var order []string
	for _, s := range t.subjects {
		key := strings.Join(s.hosts, ",")
		if s.down > 0 {
			key += " " + s.name // it has a line of its own, with how long it was down
		}
		if g := groups[key]; g != nil && !t.changed && g[0].why != "" && s.why != "" && g[0].why != s.why {
			key += " " + s.why // another kind of proof
		}
		if groups[key] == nil {
			order = append(order, key)
		}
		groups[key] = append(groups[key], s)
	}
	var list []Line
	for i, key := range order {
		if i == most && most > 0 {
			list = append(list, Line{t.label, s.Say("and more; --verbose lists all")})
			break
		}
		list = append(list, Line{t.label, t.text(groups[key], hosts, s)})
	}
	return list
}

// text says what happened to subjects that the same hosts have.
func (t *tally) text(group []*subject, all int, s Style) string {
	const most = 4
	var names, ends []string
	hosts := group[0].hosts
	for _, one := range group {
		names = append(names, withVisibleBreaks(one.name))
		ends = append(ends, one.ends...)
	}
	text := s.Names(names, mostSubjects)
	if isRestart := t.label == s.past("restart"); len(names) > most && !isRestart {
		text = s.Count(len(names)*len(hosts), cmp.Or(t.kind, t.object, "change"))
	}
	switch {
	case len(hosts) == all:
	case group[0].isElsewhere:
		text = s.Say("%s, for %s", text, s.Names(hosts, mostNames))
	default:
		text = s.Say("%s on %s", text, s.Names(hosts, mostNames))
	}
	text = s.withValidity(text, ends)
	if down := group[0].down; down > 0 {
		text = s.Say("%s, down for at most %s", text, s.Duration(down.Truncate(time.Second)+time.Second))
	}
	if why := group[0].why; !t.changed && why != "" {
		text += ": " + s.Text(why)
	}
	return text
}

// withValidity adds to a text until when some certificates are valid. If they end on different days, it
// gives the first and the last.
func (s Style) withValidity(text string, ends []string) string {
	var times []time.Time
	for _, end := range ends {
		if parsed, err := time.Parse(time.RFC3339, end); err == nil {
			times = append(times, parsed.UTC())
		}
	}
	if len(times) == 0 {
		return text
	}
	first := slices.MinFunc(times, time.Time.Compare).Format(s.Say("2 Jan 2006"))
	last := slices.MaxFunc(times, time.Time.Compare).Format(s.Say("2 Jan 2006"))
	if first == last {
		return s.Say("%s, valid until %s", text, first)
	}
	return s.Say("%s, valid until %s, some until %s", text, first, last)
}

// past returns the past tense of an action's verb: "backed up" for "back up". In Korean it is the
// same noun for both.
func (s Style) past(verb string) string {
	if verb == "" {
		return s.Say("changed")
	}
	if translated := s.Text(verb); translated != verb {
		return translated
	}
	word, rest, _ := strings.Cut(verb, " ")
	irregular := map[string]string{
		"write": "wrote", "run": "ran", "make": "made", "set": "set", "put": "put", "send": "sent", "stop": "stopped",
	}
	switch {
	case irregular[word] != "":
		word = irregular[word]
	case strings.HasSuffix(word, "e"):
		word += "d"
	default:
		word += "ed"
	}
	return strings.TrimSpace(word + " " + rest)
}
