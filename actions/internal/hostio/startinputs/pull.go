package startinputs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/internal/hostio/startup"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// pull is an image that the kubelet would have to pull, because it is missing or its imagePullPolicy is Always.
type pull struct {
	runtime        node.Containers
	process, image string
	isMissing      bool
}

const pullTimeout = 5 * time.Minute

// pullAll returns the preparation that pulls some images, or nil if there are none.
func pullAll(ctx context.Context, p engine.Probe, pulls []pull, onlyWarns bool) Preparation {
	if len(pulls) == 0 {
		return nil
	}
	slices.SortStableFunc(pulls, func(a, b pull) int { return strings.Compare(a.image, b.image) })
	pulls = slices.CompactFunc(pulls, func(a, b pull) bool { return a.image == b.image })
	for _, one := range pulls {
		if one.isMissing && inrun.IsPlan(p) {
			engine.Warn(ctx,
				display.Message("the image %s is missing; the run pulls it first, and stops if it cannot", one.image))
		}
	}
	return func(ctx context.Context, h engine.Host) error {
		for _, one := range pulls {
			if err := one.run(ctx, h); err != nil && onlyWarns {
				engine.Warn(ctx, err.Error())
			} else if err != nil {
				return err
			}
		}
		return nil
	}
}

// needsLogin matches the answer of a registry that wants credentials.
var needsLogin = lazy.Regexp(
	`(?i)unauthorized|authorization failed|no basic auth|access denied|no pull access|forbidden`)

func (one pull) run(ctx context.Context, h engine.Host) error {
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	_, err := h.Exec(ctx, one.command(ctx, h))
	if err == nil {
		return nil
	}
	reason, lacksLogin := err.Error(), false
	if exit, ok := errors.AsType[*engine.ExitError](err); ok {
		reason, lacksLogin = lastCauses(exit.Stderr), needsLogin().MatchString(exit.Stderr)
	}
	reason = display.Verbatim(reason)
	switch {
	case one.isMissing:
		cause := display.Message("the image %s is missing, and cannot be pulled: %s", one.image, reason)
		return obstacle{cause, one.byHand()}.of(one.process)
	case lacksLogin: // The registry answers, and the kubelet may have the credentials.
		return nil
	}
	cause := display.Message("its imagePullPolicy is Always, and the image %s cannot be pulled: %s", one.image, reason)
	fix := display.Message("make the registry reachable, or set imagePullPolicy: IfNotPresent in its manifest")
	return obstacle{cause, fix}.of(one.process)
}

// lastCauses returns the end of a chain of errors. Its beginning only repeats the name of the image.
func lastCauses(stderr string) string {
	causes := strings.Split(strings.TrimRight(stderr, "\"\n "), ": ")
	return startup.LastLine(strings.Join(causes[max(0, len(causes)-3):], ": "))
}

func (one pull) command(ctx context.Context, p engine.Probe) engine.Command {
	if one.runtime.Tool != "ctr" {
		return toolCommand(one.runtime, "pull", one.image)
	}
	// Unlike the other tools, ctr does not ask the daemon to pull, so it has to be told about mirrors.
	const mirrors = "/etc/containerd/certs.d"
	if found, _ := p.ReadFiles(ctx, mirrors+"/*/"); len(found) > 0 {
		return toolCommand(one.runtime, "images", "pull", "--hosts-dir", mirrors, fullName(one.image))
	}
	return toolCommand(one.runtime, "images", "pull", fullName(one.image))
}

var tagOrDigest = lazy.Regexp(`[:@][^/]*$`)

// byHand says how to get the image without a registry.
func (one pull) byHand() string {
	save, load := "podman save -o image.tar "+one.image, "podman load -i image.tar"
	switch one.runtime.Runtime.Kind {
	case kube.Docker:
		save, load = "docker save -o image.tar "+one.image, "docker load -i image.tar"
	case kube.Containerd:
		name := fullName(one.image)
		repository := tagOrDigest().ReplaceAllString(name, "") // The archives of containerd 1.2 only have the tag.
		save = "ctr -n k8s.io images export image.tar " + name
		load = "ctr -n k8s.io images import --base-name " + repository + " image.tar"
	}
	return display.Message("run '%s' on a machine that has the image, copy that file to this node, and run '%s'",
		save, load)
}
