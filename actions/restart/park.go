package restart

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// moveManifest moves the manifest out of the kubelet's directory, waits until the container
// has stopped, and moves it back, whatever happens in between.
func (a *RestartContainer) moveManifest(ctx context.Context, h engine.Host, c node.Containers, m kube.Manifest) error {
	parked := a.parkedPath(m.Path)
	if _, err := h.Exec(ctx, engine.Command{Argv: []string{"mkdir", "-p", "-m", "700", "--", h.Path(a.workspace.Parked())}, Flush: []string{a.workspace.Parked()}}); err != nil {
		return err
	}
	disarm, err := arm(ctx, h, parked, m.Path, a.grace(m.Component)+a.Wait.Std()+moveBackDelay)
	if err != nil {
		return fmt.Errorf("nothing was moved, because the host cannot be set up to move the manifest back by itself: %w", err)
	}
	defer disarm()
	err = move(ctx, h, m.Path, parked)
	if err == nil {
		err = a.awaitGone(ctx, h, c, m)
	}
	// After an error of the first move, the file may still have been moved.
	return errors.Join(err, MoveBack(context.WithoutCancel(ctx), h, parked, m.Path))
}

// move gives a manifest another path, which may be on another file system.
func move(ctx context.Context, h engine.Host, from, to string) error {
	_, err := h.Exec(ctx, engine.Script("move the manifest to "+to, moveScript, h.Path(from), h.Path(to)))
	return err
}

// moveBackDelay is the extra time that a host gives the controller before it moves a
// manifest back by itself.
const moveBackDelay = time.Minute

// arm is a dead man's switch: unless disarmed in time, the host itself moves the manifest
// back.
func arm(ctx context.Context, h engine.Host, parked, home string, within time.Duration) (disarm func(), err error) {
	unit := ""
	if h.Path("/") == "/" {
		unit = "certbook-move-back-" + strconv.FormatInt(time.Now().UnixNano(), 36)
	}
	out, err := h.Exec(ctx, engine.Script("schedule moving the manifest back", armScript, h.Path(parked), h.Path(home), strconv.Itoa(int(within.Seconds())), unit))
	if err != nil {
		return nil, err
	}
	kind, id, _ := strings.Cut(strings.TrimSpace(string(out.Stdout)), " ")
	return func() { // if this fails, there will be nothing to move
		_, _ = h.Exec(context.WithoutCancel(ctx), engine.Script("cancel moving the manifest back", disarmScript, kind, id))
	}, nil
}

// MoveBack moves a parked manifest back to home. It does nothing if the manifest is not
// parked, or if there is a newer one at home.
func MoveBack(ctx context.Context, h engine.Host, parked, home string) error {
	existing, err := h.ReadFiles(ctx, parked, home)
	if err == nil && len(existing) == 1 && existing[0].Path == parked {
		err = move(ctx, h, parked, home)
	}
	if err != nil {
		return display.Errorf("the manifest may still be at %s; move it back to %s: %w", parked, home, err)
	}
	return nil
}

// parkedPath returns the path at which a manifest is parked. Its name encodes the original
// path.
func (a *RestartContainer) parkedPath(manifest string) string {
	return path.Join(a.workspace.Parked(), strings.ReplaceAll(strings.TrimPrefix(manifest, "/"), "/", "@"))
}

// parked returns the path of a component's manifest that this or an earlier run has parked
// and not moved back, or "".
func (a *RestartContainer) parked(ctx context.Context, p engine.Probe, component string) (string, error) {
	files, err := p.ReadFiles(ctx, path.Join(engine.ParkedDir, "*", "*"))
	if err != nil {
		return "", err
	}
	for _, f := range files {
		if m, err := kube.ParseManifest(f.Path, f.Data); err == nil && m.Component == component {
			return f.Path, nil
		}
	}
	return "", nil
}

// unpark moves such a manifest back.
func (a *RestartContainer) unpark(ctx context.Context, h engine.Host, layout kube.Layout, component string) (moved bool, err error) {
	if _, exists := layout.Pods.Component(component); exists {
		return false, nil
	}
	parked, err := a.parked(ctx, h, component)
	if err != nil || parked == "" {
		return false, err
	}
	_, name, _ := strings.Cut(path.Base(parked), strings.ReplaceAll(strings.TrimPrefix(layout.ManifestsDir, "/"), "/", "@")+"@")
	if name == "" { // parked from a manifests directory that is no longer the kubelet's
		name = component + ".yaml"
	}
	return true, MoveBack(ctx, h, parked, path.Join(layout.ManifestsDir, name))
}
