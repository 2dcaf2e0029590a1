package restart

import "time"

// outages measures how long each component did not serve, from just before it was stopped
// until it was seen healthy again. That is a little longer than it really was.
type outages map[string]outage

type outage struct {
	first time.Time // when it began
	since time.Time // zero while the component serves
	total time.Duration

	wentDownEarlier bool // The step has not stopped the component, so total is only the end of the outage.
}

// atMost returns how long the outage has lasted at most, or 0 if its beginning is unknown.
func (o outage) atMost() time.Duration {
	if o.wentDownEarlier {
		return 0
	}
	return o.total
}

// begin notes that a component is about to be stopped, or was found down. A second attempt to
// restart it belongs to the same outage.
func (o outages) begin(component string, wentDownEarlier bool) {
	if now := o[component]; now.since.IsZero() {
		now.since = time.Now()
		now.wentDownEarlier = now.wentDownEarlier || wentDownEarlier
		if now.first.IsZero() {
			now.first = now.since
		}
		o[component] = now
	}
}

// end notes that a component serves again. It does nothing for one that was not stopped.
func (o outages) end(component string) {
	if now := o[component]; !now.since.IsZero() {
		now.total += time.Since(now.since)
		now.since = time.Time{}
		o[component] = now
	}
}
