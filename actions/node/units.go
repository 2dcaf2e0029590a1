package node

import (
	"certbook/actions/kube/cri"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/actions/internal/model/refusal"
	"certbook/engine"
	"certbook/schema/display"
)

// Unit is the state of a systemd unit.
type Unit struct {
	Load, Active, Sub string
	Invocation        string    // changes with every start
	file              string    // enabled, disabled, static, ...
	Started           time.Time // accurate to about 10 ms
	CannotReload      bool      // systemd would refuse to reload it, usually because it has no ExecReload
}

// ShowUnit returns the state of a systemd unit. If it does not exist, Load is not-found.
func ShowUnit(ctx context.Context, p engine.Probe, name string) (Unit, error) {
	out, err := p.Query(ctx, engine.Script("systemctl show "+name, unitScript, name))
	if err != nil {
		return Unit{}, refusal.OfProgram(err, "systemctl")
	}
	var u Unit
	var began, uptime, now float64 // seconds
	var start string
	for line := range strings.Lines(string(out.Stdout)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		number, _ := strconv.ParseFloat(value, 64) // 0 for what is not a number
		switch key {
		case "LoadState":
			u.Load = value
		case "ActiveState":
			u.Active = value
		case "SubState":
			u.Sub = value
		case "UnitFileState":
			u.file = value
		case "CanReload":
			u.CannotReload = value == "no"
		case "InvocationID":
			u.Invocation = value
		case "ExecMainStartTimestampMonotonic":
			began, start = number/1e6, value
		case "Uptime":
			uptime = number
		case "Now":
			now = number
		}
	}
	if began > 0 {
		u.Invocation = cmp.Or(u.Invocation, start) // systemd has no InvocationID before 232
	}
	// A start in the future shows that the clocks differ. The unit then counts as older than any file.
	if began > 0 && uptime+1 > began && now > 0 {
		u.Started = time.UnixMicro(int64((now - uptime + began) * 1e6)).UTC()
	}
	if u.Load == "" {
		return u, fmt.Errorf("systemctl show %s: no LoadState in its output", name)
	}
	return u, nil
}

// RestartUnit restarts a systemd unit, after a daemon-reload if reload is set.
func RestartUnit(ctx context.Context, h engine.Host, name string, reload bool) error {
	if reload {
		if _, err := h.Exec(ctx, engine.Command{Argv: []string{"systemctl", "daemon-reload"}}); err != nil {
			return err
		}
	}
	_, err := h.Exec(ctx, engine.Command{Argv: []string{"systemctl", "restart", "--", name}})
	return err
}

// runningUnits lists the components that run as units, in the form of containers, and
// returns the other components.
func (c Containers) runningUnits(ctx context.Context, p engine.Probe, components []string) (running Listing, others []string, err error) {
	var names []string
	for _, component := range components {
		if c.units[component] != "" {
			names = append(names, component)
		} else {
			others = append(others, component)
		}
	}
	units := make([]Unit, len(names))
	var ask []func() error
	for i, component := range names {
		ask = append(ask, func() (err error) { units[i], err = ShowUnit(ctx, p, c.units[component]); return err })
	}
	if err := Parallel(ask...); err != nil {
		return nil, others, err
	}
	for i, u := range units {
		name := c.units[names[i]]
		switch {
		case u.Active == "active":
			running = append(running, cri.UnitProcess(names[i], u.Invocation, u.Started))
		case u.Active == "inactive" && slices.Contains([]string{"disabled", "masked"}, u.file):
			return nil, others, display.Errorf("%s exists, but is stopped and %s; start it ('systemctl enable --now %s'), or remove the unit if it is no longer used", name, u.file, name)
		}
	}
	return running, others, nil
}
