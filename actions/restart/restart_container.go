package restart

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/lookup"
	"certbook/actions/internal/quorum"
	"certbook/actions/internal/refusal"
	"certbook/actions/internal/startinputs"
	"certbook/actions/internal/startup"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// RestartContainer restarts static pods whose process was started before its certificates
// were written.
type RestartContainer struct {
	Components   []string        `yaml:"components" default:"[etcd, kube-apiserver, kube-controller-manager, kube-scheduler]" doc:"the components to restart, in this order"`
	Method       string          `yaml:"method" default:"auto" enum:"auto|container|manifest|none" doc:"container stops the container; manifest moves the manifest; auto uses container if a container tool is available, otherwise manifest; none restarts nothing"`
	All          bool            `yaml:"all" doc:"also restart components that reload changed files by themselves: etcd, and kube-apiserver from 1.26.2"`
	Others       bool            `yaml:"others" doc:"then also restart other running static pods, such as kube-vip, that still use an old certificate, key or kubeconfig"`
	Force        bool            `yaml:"force" doc:"also restart components that were started after their files were written"`
	Grace        schema.Duration `yaml:"grace" default:"5s" waits:"12" doc:"with the container method: how long a container may take to stop before it is killed (at least 30s for etcd); an API server finishes its requests quickly, but waits for watches the whole time"`
	Wait         schema.Duration `yaml:"wait" default:"3m" waits:"24" doc:"how long to wait until a new container is healthy"`
	MemoryBefore schema.Duration `yaml:"memory_before" default:"30d" doc:"also restart kube-apiserver if its loopback certificate expires within this time, or before the next renewal (this long before the certificates on disk expire); 0 disables the check"`
	Alone        bool            `yaml:"alone" doc:"the run covers only this node: if its etcd is waiting for other members, restart without waiting"`

	isAlone         bool              // etcd runs, and misses the other members
	restarted       map[string]string // component to the id of its stopped container
	outages         outages
	following       bool              // the files were reverted
	restartedBefore map[string]string // what was restarted before that
	drained         bool              // the API server was stopped before its etcd, and must still come up
	noQuorum        bool              // Apply has given up, because etcd cannot get a quorum, or would lose it
	notRunning      []string          // the components that had no process at the last Check
	leftRunning     []string          // the holders of a lease that Apply has just found running, and has not restarted
	onlyAwaited     []string          // the components that a try has stopped before it was cut off
	notStarted      string            // the component for which the step has waited in vain
	node            startinputs.Node  // what the last Check has read
	awaitedReloads  []string          // the components that have had their time to reload a certificate
	workspace       engine.Workspace

	settings map[string][]writtenSetting // The last Check has found these, by component.

	refusals startinputs.Refusals // A repair leaves these components running.
}

// restartOutputs is what RestartContainer did.
type restartOutputs struct {
	Restarted []string `expr:"restarted" doc:"the components that were restarted" json:"restarted"`
	Runtime   string   `expr:"runtime" doc:"docker, containerd, crio or cri" json:"runtime"`
	Tool      string   `expr:"tool" doc:"docker, crictl or ctr; empty if none is installed" json:"tool"`
}

// RestartContainerSpec describes the action restart-container.
func RestartContainerSpec() engine.Spec {
	return engine.Spec{
		New:                func(w engine.Workspace) engine.Action { return &RestartContainer{workspace: w} },
		Outputs:            restartOutputs{},
		Verb:               "restart",
		OnlyRestarts:       true,
		Object:             "component",
		RestartsKubernetes: onlyControlPlane,
		Role:               engine.RoleParksManifest,
		Summary:            "restart components that still use old certificates",
		Doc: `Restarting the kubelet does not restart static pods, and deleting the pod in the
API only deletes its mirror. This action stops the container, and the kubelet
starts a new one. Or it moves the manifest out, waits until the container has
stopped, and moves the manifest back.

A component is restarted if a certificate, key or kubeconfig in its flags, which
it reads only at startup, was written after its container was created; with all,
this includes files that it reloads; with force, it is always restarted. etcd
loads a changed certificate at the next handshake; kube-apiserver (1.26.2 and
later, or 1.24.11 and 1.25.7) serves it within a second, and uses its new client
certificate for kubelets within five minutes. These two are restarted only if they
still serve an old certificate after that. Because only the current state matters,
a run after a crash makes up for missed restarts, and nothing is restarted twice.

One that is listed in components is also restarted for any other file in its
flags, such as an audit policy, if this run has written or restored it. A rollback
makes one exception: an older encryption config may lack a key, so it only reports
that file. The built-in playbooks only report a file that a command has written.

If no step restarts a static pod that uses a replaced file, that is a finding at
the end of the run. With the method none, the restarts are left to you. Outside
the control plane, that includes a config file, certificate or key that a pod only
mounts singly, although only force restarts it for that. Such a pod is not reported
for its settings if a later command may have reloaded them.

At startup, kube-apiserver also generates a loopback certificate, which it keeps
only in memory: for 365 days up to 1.32, for three years from 1.33. Once that has
expired, no pod can be created through it, whatever is on disk. So kube-apiserver is
also restarted if this certificate expires within memory_before, or would expire
before the next renewal. That renewal is expected when the first certificate on disk
has only memory_before left. With certificates for a year, this happens at every
renewal up to 1.32, and at every third one from 1.33. Aggregated API servers such as
metrics-server have the same kind of certificate; restart those yourself.

The components are restarted one at a time, in the given order; each must be running
and healthy before the next one is restarted. There are two exceptions.
kube-controller-manager and kube-scheduler restart together, because neither has
clients. An API server that must restart with its etcd member is stopped first, so
clients never reach an API server without etcd. An etcd member that is part of a quorum
is only stopped if enough others are known to be up, or if the missing members run,
and wait for this one to load its files; restart_anyway overrules that. If etcd's
certificates have expired on so many other control-plane nodes that a quorum is
impossible, the step fails at once and suggests the recover playbook. If the kubelet,
the runtime or the component keeps exiting, it fails within 30 seconds and quotes the log.

The run is refused if a running component would not start again, or if the API
server has not loaded a changed encryption config; with force, the latter is only a
warning. A missing image is pulled first.

Before a manifest is moved out, the host is set up to move it back by itself in
case the controller loses its connection.

The runtime (docker, containerd, cri-o) is detected from the kubelet's
configuration; the tool is docker, crictl, or containerd's ctr if crictl is
missing. Without any of them, /proc tells when each process was started, and
manifests are moved. Containers are found by their exact labels: namespace
kube-system, the component's name, a static pod.

A component that runs as a systemd unit instead
(kube-apiserver.service, kube-controller-manager.service, kube-scheduler.service)
is restarted with systemctl. One of the four that the host lacks is skipped; if it has
certificates but none of them, the step fails. Another name that matches nothing is
a warning, or is refused if it resembles a component of the host.

A play for several hosts needs serial: 1, or serial: all for a recovery. The plan
warns if etcd could lose its quorum.`,
		Example: `- id: restart
  action: restart-container
  with: {components: [kube-controller-manager, kube-scheduler]}
  timeout: 10m`,
	}
}

var (
	_ engine.Follower     = (*RestartContainer)(nil)
	_ engine.Restarter    = (*RestartContainer)(nil)
	_ engine.Restorer     = (*RestartContainer)(nil)
	_ engine.Validator    = (*RestartContainer)(nil)
	_ engine.Describer    = (*RestartContainer)(nil)
	_ engine.StartChecker = (*RestartContainer)(nil)
	_ quorum.Waiter       = (*RestartContainer)(nil)

	_ engine.FinalChecker = (*RestartContainer)(nil)
)

// Follow implements engine.Follower.
func (a *RestartContainer) Follow() {
	a.following, a.restartedBefore, a.restarted = true, a.restarted, nil
}

// Awaits returns the components for which the step may wait.
func (a *RestartContainer) Awaits() []string {
	if a.Method == "none" {
		return nil
	}
	return a.Components
}

// Describe tells the engine whether a resumed run can see that the restart has happened.
// Without force, the age of a container shows that.
func (a *RestartContainer) Describe() engine.Description {
	description := engine.Description{RestartsEachTime: a.Force, Subject: strings.Join(a.MayRestart(), ", ")}
	for _, component := range a.MayRestart() {
		if cost := node.RestartCost(component); cost.Stops != "" {
			description.Outage = engine.Cost{Stops: cost.Stops, Takes: description.Outage.Takes + cost.Takes}
		}
	}
	return description
}

// MayRestart implements engine.Restarter.
func (a *RestartContainer) MayRestart() []string {
	switch {
	case a.Method == "none":
		return nil
	case a.Others || a.Components == nil: // Components may depend on another step.
		return slices.Concat(a.Components, []string{"other static pods"})
	}
	return a.Components
}

// Check implements engine.Action.
func (a *RestartContainer) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	leftRunning := a.leftRunning
	a.leftRunning = nil
	out := restartOutputs{}
	for _, c := range a.Components {
		if _, done := a.restarted[c]; done {
			out.Restarted = append(out.Restarted, c)
		}
	}
	if a.following && a.noQuorum && len(a.restartedBefore) == 0 {
		return engine.Result{Outputs: out}, nil // The rollback has restored the files that the processes have read.
	}
	if a.Method == "none" {
		findings, err := a.manual(ctx, p)
		res := engine.Result{Outputs: out, Findings: findings, Warnings: warningsWithoutRestart(p)}
		if a.Force {
			res.Warnings = append(res.Warnings, display.Message("force restarts nothing, because the method is none"))
		}
		return res, err
	}
	layout, err := node.SurveyRunning(ctx, p)
	if err != nil {
		return engine.Result{}, err
	}
	c, err := node.FindRuntime(ctx, p, layout)
	if err != nil {
		return engine.Result{}, err
	}
	out.Runtime, out.Tool = string(c.Runtime.Kind), c.Tool
	running, err := a.list(ctx, p, c, layout)
	if err != nil {
		return engine.Result{}, err
	}
	res := engine.Result{Outputs: out}
	a.node = startinputs.Node{Layout: layout, Runtime: c, Running: running}
	a.awaitedReloads = nil
	a.onlyAwaited = nil
	stopped := a.stoppedBeforeCut(p, running)
	if err := a.findSettings(ctx, p, layout); err != nil {
		return engine.Result{}, err
	}
	a.adopt(ctx, p, layout, running)
	a.notRunning = slices.DeleteFunc(slices.Clone(a.Components), func(component string) bool { return len(running.Of(component)) > 0 })
	notParked := slices.Clone(a.Components)
	for _, component := range a.Components {
		m, ok := layout.Pods.Component(component)
		if !ok {
			if parked, err := a.parked(ctx, p, component); err != nil || parked != "" {
				res.Changes = append(res.Changes, engine.Change{Subject: component, From: "its manifest is parked at " + parked, To: "moved back"})
				notParked = slices.DeleteFunc(notParked, func(name string) bool { return name == component })
			}
			continue
		}
		if a.isAlone && len(running.Of(component)) == 0 {
			continue // The kubelet keeps starting it, until etcd has a quorum.
		}
		if slices.Contains(leftRunning, component) && len(running.Of(component)) == 0 {
			continue // It has lost its lease while the API was down, and the kubelet starts it again.
		}
		change, done, err := a.judge(ctx, p, c, layout, m, running)
		if err != nil {
			return res, fmt.Errorf("%s: %w", component, err)
		}
		needsNoRestart := change == nil || slices.Contains(a.notRunning, component)
		if begun, wasStopped := stopped[component]; wasStopped && needsNoRestart {
			a.onlyAwaited = append(a.onlyAwaited, component)
			change = &begun
		}
		if change != nil {
			res.Changes = append(res.Changes, *change)
		} else if done != nil {
			if component == kube.APIServer || component == kube.Etcd { // the others have no clients
				done.Down, done.DownSince = a.outages[component].atMost().Milliseconds(), a.outages[component].first.UTC()
			}
			res.Done = append(res.Done, *done)
		}
	}
	res.Findings = a.refusals
	res.Unchanged = len(a.refusals) > 0 && len(a.restarted) == 0
	if !a.following { // A rollback may have removed a manifest.
		if res.Warnings, err = lookup.Components(layout, notParked); err != nil {
			return engine.Result{}, err
		}
	}
	slices.Sort(res.Warnings)
	return res, nil
}

// list returns the running containers of all static pods on the host.
func (a *RestartContainer) list(ctx context.Context, p engine.Probe, c node.Containers, layout kube.Layout) (node.Listing, error) {
	names := slices.Clone(a.Components)
	for _, m := range layout.Pods.Manifests {
		if !slices.Contains(names, m.Component) {
			names = append(names, m.Component)
		}
	}
	return c.List(ctx, p, slices.DeleteFunc(names, func(name string) bool { return !c.CanList(name) })...)
}

// adopt makes the other static pods that must restart components of this step.
func (a *RestartContainer) adopt(ctx context.Context, p engine.Probe, layout kube.Layout, running node.Listing) {
	if a.Others {
		a.Components = slices.Concat(a.Components, a.others(ctx, p, layout, running))
	}
}

// others returns the sorted names of the other static pods that still use an old file, such as
// a load balancer that uses a lease of the API server.
func (a *RestartContainer) others(ctx context.Context, p engine.Probe, layout kube.Layout, running node.Listing) (names []string) {
	for _, m := range layout.Pods.Manifests {
		if slices.Contains(a.Components, m.Component) || !isOtherPod(m) {
			continue
		}
		containers := running.Of(m.Component)
		if len(containers) > 0 && a.older(ctx, p, layout, m, containers[0].StartedAt) != "" {
			names = append(names, m.Component)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isOtherPod reports whether a static pod is no part of the control plane.
func isOtherPod(m kube.Manifest) bool { return !slices.Contains(kube.Components(), m.Component) }

// Apply implements engine.Applier.
func (a *RestartContainer) Apply(ctx context.Context, h engine.Host) error {
	err := a.restartAll(ctx, h)
	a.noQuorum = quorum.IsLost(err) || startinputs.IsMemberNeeded(err)
	if err != nil {
		a.leftRunning = nil
	}
	return err
}

// prepareNotes makes room for what the step notes about its restarts.
func (a *RestartContainer) prepareNotes() {
	if a.restarted == nil {
		a.restarted, a.outages = map[string]string{}, outages{}
	}
}

func (a *RestartContainer) restartAll(ctx context.Context, h engine.Host) error {
	layout, err := node.SurveyRunning(ctx, h)
	if err != nil {
		return err
	}
	c, err := node.FindRuntime(ctx, h, layout)
	if err != nil {
		return err
	}
	a.prepareNotes()
	a.drained = false
	movedBack := false
	for _, component := range a.Components {
		moved, err := a.unpark(ctx, h, layout, component)
		if err != nil {
			return fmt.Errorf("%s: %w", component, err)
		}
		movedBack = movedBack || moved
	}
	if movedBack {
		if layout, err = node.SurveyRunning(ctx, h); err != nil {
			return err
		}
	}
	if quorum.Needed(a) {
		if err := quorum.BeforeWaiting(ctx, h, layout); err != nil {
			return err
		}
	}
	if !slices.Contains(a.Components, kube.Etcd) {
		if err := a.findOutIfAlone(ctx, h, layout); err != nil {
			return err
		}
	}
	running, err := a.list(ctx, h, c, layout)
	if err != nil {
		return err
	}
	for _, component := range a.Components {
		if m, ok := layout.Pods.Component(component); ok {
			a.awaitReload(ctx, h, layout, m, running)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	restarted := false
	for _, group := range groups(a.Components) {
		if restarted { // others may have stopped in the meantime
			if running, err = a.list(ctx, h, c, layout); err != nil {
				return err
			}
		}
		if restarted, err = a.restart(ctx, h, c, layout, group, running); err != nil {
			return err
		}
	}
	return nil
}

// groups returns the components that restart together, in order. Neither kube-controller-manager
// nor kube-scheduler has clients, and those of another master can take over.
func groups(components []string) (list [][]string) {
	for i, c := range components {
		if i == 0 || !holdsLease(c) || !holdsLease(components[i-1]) {
			list = append(list, nil)
		}
		list[len(list)-1] = append(list[len(list)-1], c)
	}
	return list
}

// holdsLease reports whether a component exits if it cannot reach the API for about ten seconds.
func holdsLease(component string) bool {
	return component == kube.ControllerManager || component == kube.Scheduler
}

// restart restarts those components of a group that need it, and waits until they are healthy. It
// reports whether there are any.
func (a *RestartContainer) restart(ctx context.Context, h engine.Host, c node.Containers, layout kube.Layout, group []string, running node.Listing) (bool, error) {
	var stopped []kube.Manifest
	for _, component := range group {
		m, ok := layout.Pods.Component(component)
		if !ok {
			continue
		}
		if component == kube.APIServer && a.drained {
			a.drained = false
			stopped = append(stopped, m)
			continue
		}
		change, _, err := a.judge(ctx, h, c, layout, m, running)
		switch {
		case err != nil:
		case slices.Contains(a.onlyAwaited, component):
			stopped = append(stopped, m)
		case change != nil:
			stopped = append(stopped, m)
			err = a.stop(ctx, h, c, layout, m, newestID(running, component))
		case slices.Contains(a.notRunning, component):
			// The kubelet has started it meanwhile. It may be about to exit again, and only a wait finds out why.
			stopped = append(stopped, m)
		case holdsLease(component) && !a.following: // In a rollback, no later step would wait for it.
			a.leftRunning = append(a.leftRunning, component)
		}
		if err != nil {
			return false, aboutComponent(component, err)
		}
	}
	for _, m := range stopped {
		if err := a.awaitNew(ctx, h, c, layout, m, a.restarted[m.Component]); err != nil {
			a.notStarted = m.Component
			return false, startup.NotStarted(m.Component, aboutComponent(m.Component, err))
		}
		a.outages.end(m.Component)
	}
	return len(stopped) > 0, nil
}

// aboutComponent puts the name of a component in front of an error, unless that says itself what does not start.
func aboutComponent(component string, err error) error {
	if startup.IsBlocked(err) {
		return err
	}
	return fmt.Errorf("%s: %w", component, err)
}

// newestID returns the ID of a component's newest container, or "" if none runs.
func newestID(running node.Listing, component string) string {
	if containers := running.Of(component); len(containers) > 0 {
		return containers[0].ID
	}
	return ""
}

// stop stops one component, so that it restarts. judged is the container that the component had when that was
// decided, or "" if it had none.
func (a *RestartContainer) stop(ctx context.Context, h engine.Host, c node.Containers, layout kube.Layout, m kube.Manifest, judged string) error {
	if m.Component == kube.Etcd {
		if err := quorum.BeforeRestart(ctx, h); err != nil {
			return err
		}
		if err := a.awaitSpare(ctx, h, layout, m); err != nil {
			return err
		}
		if err := a.drain(ctx, h, c, layout); err != nil {
			return err
		}
	}
	if m.Component != kube.Etcd && m.Component != kube.APIServer {
		// These two exit if they lose their lease, and then restart with a growing backoff.
		if err := a.awaitAPIServer(ctx, h, layout); err != nil {
			return err
		}
	}
	running, err := c.List(ctx, h, m.Component)
	if err != nil {
		return err
	}
	old := newestID(running, m.Component)
	wentDownEarlier := old == "" || old != judged
	a.outages.begin(m.Component, wentDownEarlier)
	if old != judged {
		// The kubelet may have started a container during the waits above. That one stays if it has read the new files.
		if change, _, err := a.judge(ctx, h, c, layout, m, running); change == nil {
			a.restarted[m.Component] = judged
			return err
		}
	}
	switch {
	case m.Unit != "":
		err = node.RestartUnit(ctx, h, m.Unit, true)
	case old == "" && c.Tool != "": // the kubelet is starting it
	case a.Method == "manifest" || c.Tool == "":
		err = a.moveManifest(ctx, h, c, m)
	default:
		err = c.Stop(ctx, h, m.Component, old, a.grace(m.Component))
	}
	if err == nil {
		a.restarted[m.Component] = old
	}
	return err
}

// etcdGrace is the kubelet's grace period for static pods. An etcd leader transfers its
// leadership at the very end of its shutdown; if it is killed before, the others must hold an
// election, and writes fail in the meantime.
const etcdGrace = 30 * time.Second

func (a *RestartContainer) grace(component string) time.Duration {
	if component == kube.Etcd {
		return max(etcdGrace, a.Grace.Std())
	}
	return a.Grace.Std()
}

// drain stops the API server of an etcd member that is about to be restarted, if it must be
// restarted anyway: clients switch to another one in an orderly way, instead of reaching an
// API server without etcd, and etcd, now unused, stops immediately. Apply then waits for the
// new API server.
func (a *RestartContainer) drain(ctx context.Context, h engine.Host, c node.Containers, layout kube.Layout) error {
	m, ok := layout.Pods.Component(kube.APIServer)
	if !ok || m.Unit != "" || !slices.Contains(a.Components, kube.APIServer) || c.Tool == "" || a.Method == "manifest" {
		return nil
	}
	running, err := c.List(ctx, h, kube.APIServer)
	if err != nil {
		return err
	}
	change, _, err := a.judge(ctx, h, c, layout, m, running)
	containers := running.Of(kube.APIServer)
	if err != nil || change == nil || len(containers) == 0 {
		return err
	}
	a.outages.begin(kube.APIServer, false)
	if err := c.Stop(ctx, h, kube.APIServer, containers[0].ID, a.grace(kube.APIServer)); err != nil {
		return err
	}
	a.restarted[kube.APIServer] = containers[0].ID
	a.drained = true
	return nil
}

// awaitAPIServer waits for this host's API server.
func (a *RestartContainer) awaitAPIServer(ctx context.Context, h engine.Host, layout kube.Layout) error {
	m, ok := layout.Pods.Component(kube.APIServer)
	if !ok || a.isAlone {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, a.Wait.Std())
	defer cancel()
	_, restarted := a.restarted[kube.APIServer]
	if err := node.AwaitHealthy(ctx, h, layout, m, restarted); err != nil {
		return fmt.Errorf("waiting for kube-apiserver first: %w", err)
	}
	return nil
}

// Validate implements engine.Validator.
func (a *RestartContainer) Validate() error {
	for i, c := range a.Components {
		if c == "" || strings.ContainsAny(c, "*?[]/ ,\"'") {
			return fmt.Errorf("components: %q is not a container's name", c)
		}
		if slices.Contains(a.Components[:i], c) {
			return fmt.Errorf("components: %q is listed twice", c)
		}
	}
	return refusal.ForNewRuns(refusal.IfNoTime("wait", a.Wait))
}
