package launch

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"certbook/actions"
	"certbook/actions/certs"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema"
	"certbook/schema/display"
)

// dialer connects to the hosts of an inventory.
type dialer struct {
	Options
	*known
	inventory *schema.Inventory
	plan      *engine.Plan // nil if the hosts are only read
	dialed    atomic.Int64 // how many connections of a plan were begun
}

// usualMasters is how many masters most clusters have. It is unknown which of them will make the requests that a
// check needs once, so each prepares them. That saves a round trip, and costs the same with any number of hosts.
const usualMasters = 3

func (c *Cluster) dialer(inv *schema.Inventory) *dialer {
	return &dialer{Options: c.opt, known: c.known, inventory: inv}
}

// notice writes a notice about a connection, once.
func (d *dialer) notice(text string) {
	if _, again := d.noticed.LoadOrStore(text, true); !again {
		fmt.Fprintln(d.Notices, display.Line(text))
	}
}

// dial connects to the host called name. Steps on the controller run here, with the rights of this
// process; their own timeouts limit them.
func (d *dialer) dial(ctx context.Context, name string) (engine.Machine, error) {
	if _, listed := d.inventory.Hosts[name]; name == engine.Controller && !listed {
		return host.Local(ctx, host.LocalOptions{CommandTimeout: -1})
	}
	h, err := d.connect(ctx, name)
	if err != nil {
		return nil, dialError{err, name}
	}
	if d.mayLackRoot(name) {
		if err := node.CheckKeys(ctx, h); err != nil {
			h.Close()
			return nil, dialError{err, name}
		}
	}
	return h, nil
}

// mayLackRoot reports whether the plan reads keys on a host where nothing has made sure that
// commands run as root.
func (d *dialer) mayLackRoot(name string) bool {
	if d.plan == nil || !slices.ContainsFunc(d.plan.Plays, func(p engine.PlannedPlay) bool {
		return slices.ContainsFunc(slices.Concat(p.Steps, p.Finally), func(s engine.PlannedStep) bool { return s.Off == "" && actions.NeedRoot(s.Action) })
	}) {
		return false
	}
	if d.inventory.Hosts[name].Connection == "local" {
		return os.Geteuid() != 0
	}
	return d.inventory.SSHOf(name).Sudo == "never"
}

// dialError says why a host cannot be reached. It leaves out the host's name, as the engine adds
// it.
type dialError struct {
	error
	name string
}

func (e dialError) Error() string { return strings.TrimPrefix(e.error.Error(), e.name+": ") }

func (e dialError) Unwrap() error { return e.error }

func (d *dialer) connect(ctx context.Context, name string) (engine.Machine, error) {
	h := d.inventory.Hosts[name]
	if err := h.Refused.Err(); err != nil {
		return nil, err
	}
	s := d.inventory.SSHOf(name)
	if h.Connection == "local" {
		if err := d.checkRoot(h.Root); err != nil {
			return nil, err
		}
		return host.Local(ctx, host.LocalOptions{Root: h.Root, CommandTimeout: timeoutOption(s.CommandTimeout)})
	}
	opt := host.SSHOptions{
		Name: name, Address: h.Address.Value, Port: s.Port, User: s.User.Value,
		Identity: values(s.Identity), Jump: values(s.Jump), KnownHosts: values(s.KnownHosts),
		HostKeys: values(d.inventory.HostKeys(name)), Warn: d.notice,
		AcceptNew: d.AcceptNew, OnRecorded: func(key string) error { return d.keyRecorded(name, key) }, ConfigFile: d.SSHConfig, Sudo: sudoMode(s.Sudo),
		Passphrase: d.passphrase, SudoPassword: d.sudo, Answer: d.answer,
		ConnectTimeout: timeoutOption(s.ConnectTimeout), KeepAlive: timeoutOption(s.KeepAlive), CommandTimeout: timeoutOption(s.CommandTimeout),
	}
	if d.plan != nil && d.plan.Run.Plan {
		opt.Expect = certs.Expected
		if d.dialed.Add(1) <= usualMasters {
			opt.Expect = certs.ExpectedFirst
		}
	}
	if opt.Address == "" {
		opt.Address = name
	}
	if d.needsSecrets(name) {
		if err := d.checkKeySource(name); err != nil {
			return nil, err
		}
	}
	made, err := host.Dial(ctx, opt)
	d.trials.end(name, err)
	if err != nil {
		return nil, err
	}
	return made, nil
}

// timeoutOption converts a timeout of the inventory for package host: 0 means the default, and
// a negative value no timeout, which is 0 in the inventory.
func timeoutOption(d *schema.Duration) time.Duration {
	if d == nil {
		return 0
	}
	return cmp.Or(d.Std(), -1)
}

func values(list []schema.Text) []string {
	var out []string
	for _, t := range list {
		out = append(out, t.Value)
	}
	return out
}

func sudoMode(s string) host.SudoMode {
	switch s {
	case "always":
		return host.SudoAlways
	case "doas":
		return host.SudoDoas
	case "never":
		return host.SudoNever
	}
	return host.SudoAuto
}
