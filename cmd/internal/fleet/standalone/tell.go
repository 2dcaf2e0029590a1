package standalone

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"certbook/cmd/internal/fleet/view"
	"certbook/engine/history"
	"certbook/engine/notify"
)

// told is the last message about problems that last.
type told struct {
	Problems string    `json:"problems"`
	At       time.Time `json:"at"`
}

// repeat is after what time these are reported again: a week, for a timer that does not start at the
// same second every time.
const repeat = 7*24*time.Hour - 12*time.Hour

// Tell sends the one message about a rollout, if there is news, and earlier ones that have not arrived.
// changed is what [Controller.Roll] has returned.
func (c *Controller) Tell(ctx context.Context, channels *notify.Config, doc *view.FleetDocument, changed int) error {
	m := doc.Message(history.NewID(doc.Time), changed)
	file := filepath.Join(c.dir(), "told-"+channels.Key()+".json")
	var last told
	c.warn(read(file, &last))
	now := told{doc.Problems(), doc.Time}
	isOnlyAReminder := m != nil && changed == 0 && !slices.Contains(m.About, notify.Failed)
	wasToldRecently := last.Problems == now.Problems && now.At.Sub(last.At) < repeat
	if isOnlyAReminder && wasToldRecently {
		m = nil
	} else {
		c.warn(write(file, now))
	}
	var errs []error
	for _, r := range channels.Deliver(ctx, filepath.Join(c.dir(), "outbox"), m) {
		if r.Err != nil {
			errs = append(errs, fmt.Errorf("cannot notify: %s: %w", r.Channel, r.Err))
		}
	}
	return errors.Join(errs...)
}
