package restart

import "time"

// outages measures how long each component did not serve, from just before it was stopped
// until it was seen healthy again. That is a little longer than it really was.
type outages map[string]outage

type outage struct {
	first time.Time // when it began
	since time.Time // zero while the component serves
	total time.Duration
}

// begin notes that a component is about to be stopped. A second attempt to restart it belongs
// to the same outage.
func (o outages) begin(component string) {
	if now := o[component]; now.since.IsZero() {
		now.since = time.Now()
		if now.first.IsZero() {
			now.first = now.since
		}
		o[component] = now
	}
}

// end notes that a component serves again. It does nothing for one that was not stopped.
func (o outages) end(component string) {
	if o[component].since.IsZero() {
		return
	}
	o[component] = outage{first: o[component].first, total: o[component].total + time.Since(o[component].since)}
}
