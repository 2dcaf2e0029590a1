package schema

import (
	"time"

	"certbook/schema/display"
)

// Lifetime is a [Duration] for which a certificate is issued. The minimum is a day, because whoever writes 6m
// means six months, and would get a certificate for six minutes. 0 leaves the choice to the action.
type Lifetime Duration

func (l *Lifetime) unmarshal(d *Decoder, v Value) {
	(*Duration)(l).unmarshal(d, v)
	if err := l.Check(); err != nil {
		d.Add(v.Pos(), "%v", err)
	}
}

// Check returns an error if the lifetime is too short. Decoding a document does this by itself.
func (l Lifetime) Check() error {
	if l != 0 && l.Std() < 24*time.Hour {
		return display.Errorf("a validity of %s is less than a day; m means minutes: six months are 180d, and ten years are 3650d", Duration(l))
	}
	return nil
}

// Std returns the lifetime as a time.Duration.
func (l Lifetime) Std() time.Duration { return time.Duration(l) }
