package status

import (
	"cmp"
	"fmt"
	"time"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/notify"
	"certbook/schema/lazy"
)

// repeat is after what time a problem that is still there is reported again: a week, for a timer
// that does not start at the same second every time.
const repeat = 7*24*time.Hour - 12*time.Hour

// topic is something that needs attention, and about which a timer sends a message.
type topic struct {
	key       string // It stays the same while the problem lasts. The store records under it when that was last reported.
	formerKey string // Releases up to 0.7.0 have recorded the problem under this key, if that was another one.
	about     string // It is the kind of message, such as notify.Due.
}

// topics returns all that needs attention in the cluster.
func (c Cluster) topics() (list []topic) {
	if c.Outcome == engine.OutcomeOK { // The message about a failure has these anyway.
		for _, u := range c.Unfinished {
			list = append(list, topic{key: "unfinished: " + u.Run, about: notify.Findings})
		}
		for _, l := range c.otherLocks() {
			list = append(list, topic{key: l.Host + ": locked by " + l.Run, about: notify.Findings})
		}
	}

	// Problems of one kind are numbered, so that one more of them is news.
	count := map[string]int{}
	addNumbered := func(kind, formerKey string) {
		count[kind]++
		list = append(list, topic{key: fmt.Sprintf("%s #%d", kind, count[kind]), formerKey: formerKey, about: notify.Findings})
	}
	for _, fault := range c.Faults {
		addNumbered("fault", withoutNumbers(fault))
	}
	for _, h := range c.Hosts {
		for _, f := range h.Findings {
			addNumbered(h.Host+": "+kindOf(f), h.Host+": "+withoutNumbers(f.What))
		}
		if h.Expiry == nil {
			continue
		}
		for _, cert := range h.Expiry.Certificates {
			if cert.State != string(kube.OK) && cert.State != string(kube.Unused) {
				list = append(list, topic{key: h.Host + ": " + cert.Name + " is " + cert.State, about: notify.Due})
			}
		}
	}
	return list
}

// kindOf returns what stays the same about a finding from one check to the next: its code, its file or component, and
// its fix. Its description does not, because that often says how long something has lasted.
func kindOf(f engine.Finding) string {
	return fmt.Sprintf("%q", []string{f.Code, f.Path, f.Component, f.Cure})
}

// recentlyReported returns when each of these topics was reported, without those that it is time to repeat.
func recentlyReported(topics []topic, reported map[string]time.Time, now time.Time) map[string]time.Time {
	recent := map[string]time.Time{}
	for _, p := range topics {
		at := cmp.Or(reported[p.key], reported[p.formerKey])
		if !at.IsZero() && now.Sub(at) < repeat {
			recent[p.key] = at
		}
	}
	return recent
}

// withoutNumbers returns a text as releases up to 0.7.0 have stored it. It only serves to read their records.
func withoutNumbers(text string) string { return numbers().ReplaceAllString(text, "") }

var numbers = lazy.Regexp(`[0-9]+[smhd]?`)
