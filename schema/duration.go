package schema

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"certbook/schema/lazy"
)

// Duration is a duration as documents write it: 90s, 5m, 12h, 30d, 2w, 5y, or a combination
// such as 1d12h. A year has 365 days, as it has for kubeadm.
type Duration time.Duration

var durationPart = lazy.Regexp(`^(\d+(?:\.\d+)?)(ms|s|m|h|d|w|y)`)

// ParseDuration parses a Duration. 0 needs no unit. The maximum is 100 years.
func ParseDuration(s string) (Duration, error) {
	units := map[string]time.Duration{
		"ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour,
		"d": 24 * time.Hour, "w": 7 * 24 * time.Hour, "y": 365 * 24 * time.Hour,
	}
	errSyntax := fmt.Errorf("not a duration: %q (write 90s, 5m, 12h, 30d or 2w)", s)
	if s == "0" {
		return 0, nil
	}
	var sum float64
	for rest := s; rest != ""; {
		m := durationPart().FindStringSubmatch(rest)
		if m == nil {
			return 0, errSyntax
		}
		part, number, unit := m[0], m[1], m[2]
		n, err := strconv.ParseFloat(number, 64)
		if err != nil {
			return 0, errSyntax
		}
		sum += n * float64(units[unit])
		rest = rest[len(part):]
	}
	if s == "" {
		return 0, errSyntax
	}
	if sum > float64(100*366*24*time.Hour) {
		return 0, fmt.Errorf("duration %q is longer than 100 years", s)
	}
	return Duration(sum), nil
}

// String returns the duration in the format of ParseDuration.
func (d Duration) String() string {
	rest := time.Duration(d)
	if rest == 0 {
		return "0s"
	}
	var b strings.Builder
	if rest < 0 {
		b.WriteByte('-')
		rest = -rest
	}
	if days := rest / (24 * time.Hour); days > 0 {
		fmt.Fprintf(&b, "%dd", days)
		rest -= days * 24 * time.Hour
	}
	for _, u := range []struct {
		name string
		size time.Duration
	}{{"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}, {"ms", time.Millisecond}} {
		if n := rest / u.size; n > 0 {
			fmt.Fprintf(&b, "%d%s", n, u.name)
			rest -= n * u.size
		}
	}
	return b.String()
}

// Std returns the duration as a time.Duration.
func (d Duration) Std() time.Duration { return time.Duration(d) }
