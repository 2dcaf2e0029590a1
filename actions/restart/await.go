package restart

import (
	"context"
	"fmt"
	"time"

	"certbook/actions/internal/quorum"
	"certbook/actions/internal/startinputs"
	"certbook/actions/internal/startup"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// startPatience is how long a kubelet gets to start a component that was not running, before it is restarted.
const startPatience = 30 * time.Second

// probation is how long the new container of a component that has exited before must run to count as started. Without
// it, each try of the kubelet would look like a start, and Certbook would forget how long the component has been failing.
const probation = 2 * time.Second

// awaitNew waits until a container other than old is running and healthy.
func (a *RestartContainer) awaitNew(ctx context.Context, h engine.Host, c node.Containers, layout kube.Layout, m kube.Manifest, old string) error {
	if a.isAlone {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, a.Wait.Std())
	defer cancel()
	if c.CanList(m.Component) {
		patience := a.Wait.Std() / 2
		if wasDown := old == ""; wasDown {
			patience = min(patience, startPatience)
		}
		nudgeAt := time.Now().Add(patience)
		watch := startup.ForComponent(h, layout, m.Component)
		var lastSeenDown time.Time
		err := node.Poll(ctx, node.PollInterval, func(ctx context.Context) (bool, string, error) {
			running, err := c.Running(ctx, h, m.Component)
			if err != nil {
				return false, "", err
			}
			if hasNewContainer := len(running) > 0 && running[0].ID != old; hasNewContainer {
				mayExitAgain := watch.BacksOff() && time.Since(lastSeenDown) < probation
				return !mayExitAgain, "", nil
			}
			lastSeenDown = time.Now()
			if err := watch.Check(ctx); err != nil {
				return false, "", err
			}
			exitedBefore := old == "" && watch.BacksOff()
			if m.Unit == "" && !nudgeAt.IsZero() && (exitedBefore || !time.Now().Before(nudgeAt)) {
				// The kubelet may have lost track of the static pod, or back off from restarting
				// it. Restarting the kubelet fixes both, and does not affect pods.
				nudgeAt = time.Time{}
				if err := restartKubeletIfSafe(ctx, h); err != nil {
					return false, "", fmt.Errorf("no new container, and the kubelet cannot be restarted: %w", err)
				}
			}
			return false, "no new container yet", nil
		})
		if err != nil {
			return err
		}
	}
	if m.Component == kube.Etcd {
		if err := a.findOutIfAlone(ctx, h, layout); err != nil || a.isAlone {
			return err
		}
	}
	return node.AwaitHealthy(ctx, h, layout, m, m.Component == kube.APIServer)
}

// restartKubeletIfSafe restarts the kubelet, unless it would not start again.
func restartKubeletIfSafe(ctx context.Context, h engine.Host) error {
	if startinputs.ObstacleToKubelet(ctx, h) != nil {
		return nil
	}
	return node.RestartUnit(ctx, h, "kubelet", false)
}

// findOutIfAlone sets isAlone if the run has only this master, and its etcd waits for the others. No component can
// become healthy then, so none is awaited.
func (a *RestartContainer) findOutIfAlone(ctx context.Context, h engine.Host, layout kube.Layout) (err error) {
	if a.Alone {
		a.isAlone, err = quorum.AwaitAlone(ctx, h, layout, a.Wait.Std())
	}
	return err
}

// awaitGone waits until a component has no running container.
func (a *RestartContainer) awaitGone(ctx context.Context, h engine.Host, c node.Containers, m kube.Manifest) error {
	ctx, cancel := context.WithTimeout(ctx, a.grace(m.Component)+a.Wait.Std())
	defer cancel()
	return node.Poll(ctx, node.PollInterval, func(ctx context.Context) (bool, string, error) {
		running, err := c.Running(ctx, h, m.Component)
		return err == nil && len(running) == 0, "its container is still running", err
	})
}
