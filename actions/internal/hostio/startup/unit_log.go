package startup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"certbook/engine"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// unitReloads matches what systemd itself writes into the journal of a unit that it reloads.
var unitReloads = lazy.Regexp(`^Reload(?:ing|ed| failed for) `)

// WithUnitLog adds to the failure of a unit the reason that it has logged since a time. If there is none, it adds the
// command that shows the whole log.
func WithUnitLog(ctx context.Context, p engine.Probe, failure error, unit string, since time.Time) error {
	recently := fmt.Sprintf("--since=-%ds", int(time.Since(since).Seconds())+2) // The host's clock may differ.
	// The lines are not limited, because systemd 219 would keep the first ones after --since, and not the last.
	argv := []string{"journalctl", "-q", "--no-pager", "-o", "cat", recently, "-u", unit}
	out, _ := p.Query(ctx, engine.Command{Argv: argv}) // A host may have no journal.
	log := reasons(slices.DeleteFunc(lastAttempt(string(out.Stdout)), unitReloads().MatchString))
	if len(log) == 0 {
		return display.Errorf("%w; see 'journalctl -u %s'", failure, unit)
	}
	return display.Errorf("%w; its log says: %s", failure, quoted(log))
}
