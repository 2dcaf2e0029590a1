package clitest

import (
	"context"
	"io"

	"certbook/engine"
)

// A run can be killed with something partly done before and after each durable event, each command
// that changes something, and each call that writes files. These are its points.

// marked is a host whose changes are such points.
type marked struct {
	engine.Host
	engine.Locker // nil where it acts as a user
	io.Closer
	name  string
	point func(name string)
}

func (h marked) around(what string, do func() error) error {
	h.point("before " + h.name + " " + what)
	err := do()
	h.point("after " + h.name + " " + what)
	return err
}

// Lock implements engine.Host.
func (h marked) Lock(ctx context.Context, by engine.Holder, take func(engine.Lock) error) (held engine.Held, err error) {
	err = h.around("lock", func() error {
		held, err = h.Locker.Lock(ctx, by, take)
		return err
	})
	if held != nil {
		held = markedLock{held, h}
	}
	return held, err
}

// Exec implements engine.Host.
func (h marked) Exec(ctx context.Context, c engine.Command) (out engine.Output, err error) {
	err = h.around("command "+c.Argv[0], func() error {
		out, err = h.Host.Exec(ctx, c)
		return err
	})
	return out, err
}

// WriteFile implements engine.Host.
func (h marked) WriteFile(ctx context.Context, path string, data []byte, opt engine.FileOptions) error {
	return h.around("file "+path, func() error { return h.Host.WriteFile(ctx, path, data, opt) })
}

// Install implements engine.Host.
func (h marked) Install(ctx context.Context, src, dst string, opt engine.FileOptions) error {
	return h.around("file "+dst, func() error { return h.Host.Install(ctx, src, dst, opt) })
}

// InstallAll implements engine.Host.
func (h marked) InstallAll(ctx context.Context, files []engine.Copy, opt engine.FileOptions) error {
	return h.around("files", func() error { return h.Host.InstallAll(ctx, files, opt) })
}

// Remove implements engine.Host.
func (h marked) Remove(ctx context.Context, path, save string) error {
	return h.around("removal of "+path, func() error { return h.Host.Remove(ctx, path, save) })
}

// ActAs implements engine.Host.
func (h marked) ActAs(user string) engine.Host {
	return marked{Host: h.Host.ActAs(user), name: h.name, point: h.point}
}

// markedLock is a lock whose release is such a point.
type markedLock struct {
	engine.Held
	h marked
}

// Release implements engine.Held.
func (l markedLock) Release(ctx context.Context) error {
	return l.h.around("unlock", func() error { return l.Held.Release(ctx) })
}

// mark adds the points to the changes and durable events of a runner.
func mark(r *engine.Runner, point func(name string)) {
	dial, emit := r.Dial, r.Emit
	r.Dial = func(ctx context.Context, name string) (engine.Machine, error) {
		h, err := dial(ctx, name)
		if err != nil {
			return nil, err
		}
		return marked{h, h, h, name, point}, nil
	}
	r.Emit = func(e engine.Event) error {
		if !e.Kind.Durable() {
			return emit(e)
		}
		what := string(e.Kind) + " " + e.Host + "/" + e.Step
		point("before " + what)
		err := emit(e)
		point("after " + what)
		return err
	}
}
