package cluster

import (
	"context"
	"time"
)

// Names of the snapshots.
const (
	young = "state"
	aged  = "aged"
)

// Halt stops the kubelet and all containers of a node without a graceful shutdown. etcd
// tolerates this, and it is ten times as fast.
func (l *Lab) Halt(ctx context.Context, nodes ...Node) error {
	return each(nodes, func(n Node) error {
		if !l.bare(n) {
			if _, err := l.Shell(ctx, n, "systemctl stop kubelet\n"+l.release().runtime().halt); err != nil {
				return err
			}
		}
		if err := l.controlComponentUnits(ctx, n, "stop"); err != nil {
			return err
		}
		return l.etcdUnit(ctx, n, "stop")
	})
}

// wake starts what Halt has stopped.
func (l *Lab) wake(ctx context.Context, nodes ...Node) error {
	return each(nodes, func(n Node) error {
		if err := l.etcdUnit(ctx, n, "start", "--no-block"); err != nil || l.bare(n) {
			return err
		}
		if err := l.controlComponentUnits(ctx, n, "start"); err != nil {
			return err
		}
		_, err := l.Run(ctx, n, "systemctl", "restart", "kubelet")
		return err
	})
}

// save saves the state of the nodes for Reset under a name.
func (l *Lab) save(ctx context.Context, name string) error {
	if err := l.Halt(ctx, l.all()...); err != nil {
		return err
	}
	l.say("halted")
	err := each(l.all(), func(n Node) error {
		_, err := l.Run(ctx, n, "sh", "-ec", saveScript, "sh", name)
		return err
	})
	if err != nil {
		return err
	}
	l.say("saved")
	return l.resume(ctx)
}

// Reset restores the lab to its state after Up. If Aged is set and the lab is not aged
// yet, it ages it first.
func (l *Lab) Reset(ctx context.Context) error {
	l.started = time.Now()
	if err := l.docker.start(ctx, l.Out); err != nil {
		return err
	}
	if err := each(l.all(), func(n Node) error { return l.revive(ctx, n) }); err != nil {
		return err
	}
	if err := l.Halt(ctx, l.all()...); err != nil {
		return err
	}
	l.say("halted")
	from := young
	if l.Aged && l.has(ctx, aged) {
		from = aged
	}
	if err := l.restore(ctx, from); err != nil {
		return err
	}
	l.say("restored")
	if err := l.resume(ctx); err != nil {
		return err
	}
	if l.Aged && from == young {
		if err := l.grow(ctx); err != nil {
			return err
		}
	}
	if err := l.externalCA(ctx); err != nil {
		return err
	}
	return l.note()
}

// revive starts a node that a fault has paused or switched off, and waits until its systemd has booted. It does not wait
// for any one service, because a fault may have stopped that too.
func (l *Lab) revive(ctx context.Context, n Node) error {
	_ = l.Unpause(ctx, n) // This fails for a node that is not paused.
	if _, err := l.docker.run(ctx, nil, "start", container(n.Host)); err != nil {
		return err
	}
	return l.await(ctx, patience, func(ctx context.Context) error {
		_, err := l.Run(ctx, n, "systemctl", "is-active", "-q", "multi-user.target")
		return err
	})
}

// has reports whether all nodes have a snapshot.
func (l *Lab) has(ctx context.Context, name string) bool {
	return each(l.all(), func(n Node) error {
		_, err := l.Run(ctx, n, "test", "-e", "/var/lab/"+name+".tar")
		return err
	}) == nil
}

// restore restores the files of stopped nodes.
func (l *Lab) restore(ctx context.Context, name string) error {
	return each(l.all(), func(n Node) error {
		_, err := l.Run(ctx, n, "sh", "-ec", restoreScript, "sh", name)
		if err == nil && name == aged {
			_, err = l.Shell(ctx, n, fillScript)
		}
		return err
	})
}

// resume starts the kubelets and waits for the cluster.
func (l *Lab) resume(ctx context.Context) error {
	if err := l.wake(ctx, l.all()...); err != nil {
		return err
	}
	return l.ready(ctx)
}
