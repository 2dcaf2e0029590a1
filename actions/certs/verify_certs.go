package certs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/startup"
	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// VerifyCerts proves that the control plane uses the certificates on disk.
type VerifyCerts struct {
	Components []string `yaml:"components" default:"[etcd, kube-apiserver, kube-controller-manager, kube-scheduler]" doc:"the control plane components to check"`
	Processes  bool     `yaml:"processes" default:"true" doc:"also prove that each process was started after the files that it reads only once were written"`
	Enabled    bool     `yaml:"enabled" default:"true" doc:"false skips the proof, with a warning"`
	Fail       bool     `yaml:"fail" default:"true" doc:"fail if something is not proven; if false, only report it in the outputs"`

	clusterInfos *trust.ClusterInfos // shared by all hosts of a run; nil if cluster-info is not checked
	onlyHost     bool                // The API server is not asked for the masters and nodes.
}

// Proofs is what VerifyCerts finds.
type Proofs struct {
	Uses    []node.Use `expr:"uses" doc:"one entry for each port and each process" json:"uses"`
	Stale   int        `expr:"stale" doc:"processes and ports that still use a certificate replaced on disk" json:"stale"`
	Refused int        `expr:"refused" doc:"processes whose certificate is no longer accepted" json:"refused"`
	Cluster trust.View `expr:"cluster" doc:"the other masters and the nodes, as this master sees them" json:"cluster,omitzero"`
}

// VerifyCertsSpec describes the action verify-certs.
func VerifyCertsSpec() engine.Spec {
	clusterInfos := &trust.ClusterInfos{}
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &VerifyCerts{clusterInfos: clusterInfos} },
		Outputs: Proofs{},
		Logged:  true,
		Object:  "process",
		Summary: "prove that the certificates on disk are in use",
		Doc: `Connects by TLS, from the host itself, to kube-apiserver and to etcd's client and
peer ports: each must serve the certificate on disk. kube-controller-manager and
kube-scheduler serve certificates that they generate in memory, and their health
endpoints return 200 even if their client certificate has expired. They read their
kubeconfigs only once, so the proof is that the container or systemd unit was
started after the file was written. If it was not, its last log lines show whether
the API server already rejects it.

A handshake cannot show which client certificates kube-apiserver presents to
etcd, kubelets and aggregated API servers. If it was started before such a file
was written, but its version reloads the file, the state is "by-version": known,
but not proven.

It fails, and names every port and process that uses another certificate; for a
certificate that kubeadm does not renew, and for other static pods that mount a
kubeconfig, such as kube-vip, this is only a finding. Use it with retries: a
process may need a second to reload a file.

With kube-apiserver among the components, it also asks that for the other masters
and for nodes that no longer report, and asks those masters for the certificates
that they serve. It is a finding if the ConfigMap cluster-info would keep nodes
from joining. This never fails the step; see check-expiry.`,
		Example: `- id: verify
  action: verify-certs
  retry: {attempts: 10, delay: 2s}`,
	}
}

var _ engine.Action = (*VerifyCerts)(nil)

// Check implements engine.Action.
func (a *VerifyCerts) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	if !a.Enabled {
		return engine.Result{Outputs: Proofs{}, Warnings: []string{"not proven that the new certificates are in use: verification is disabled"}}, nil
	}
	layout, now, err := node.SurveyNow(ctx, p)
	if err != nil {
		return engine.Result{}, err
	}
	var missing []engine.Finding
	if layout.Unused() || !a.Fail && !a.onlyHost {
		missing = startup.MissingManifests(ctx, p, layout)
	}
	if layout.Unused() && a.Fail {
		return engine.Result{}, fmt.Errorf("%s: %s", missing[0].What, missing[0].Cure)
	}
	if layout.Unused() {
		return engine.Result{Outputs: Proofs{}, Findings: missing}, nil
	}
	var manifests []kube.Manifest
	for _, component := range a.Components {
		if m, ok := layout.Pods.Component(component); ok {
			manifests = append(manifests, m)
		}
	}
	var processes []node.Use
	var runtimeProblem error
	ask := []func() error{func() error {
		processes, runtimeProblem = a.processes(ctx, p, layout, manifests, now)
		return nil
	}}
	var view trust.View
	if slices.Contains(a.Components, kube.APIServer) && !a.onlyHost {
		ask = append(ask, func() error { view = trust.Look(ctx, p, layout, now); return nil })
	}
	ports := make([]node.Use, 0, 2*len(manifests))
	for _, m := range manifests {
		for _, e := range m.Serves() {
			i := len(ports)
			ports = append(ports, node.Use{})
			ask = append(ask, func() error { ports[i] = node.PortUse(ctx, p, layout, m.Component, e, now); return nil })
		}
	}
	_ = node.Parallel(ask...) // these functions return no errors
	res := a.unchecked(runtimeProblem)
	res.Findings = append(res.Findings, missing...)
	if a.clusterInfos != nil {
		res.Findings = append(res.Findings, a.clusterInfos.Findings(ctx, p, layout, view, now)...)
	}
	return a.sumUp(res, Proofs{Uses: append(ports, processes...), Cluster: view}, layout.Foreign, runtimeProblem)
}

// unchecked reports that the processes could not be checked. If the step does not fail for
// it, this must not look like success.
func (a *VerifyCerts) unchecked(problem error) (res engine.Result) {
	if problem == nil {
		return res
	}
	what := display.Message("not proven that the processes were started after their kubeconfigs were written: %v", problem)
	switch {
	case !a.Fail && errors.Is(problem, node.ErrNoTool):
		res.Findings = []engine.Finding{{What: what, Cure: display.Message("install crictl on this host, and try again")}}
	case !a.Fail:
		res.Findings = []engine.Finding{{
			Code: codes.PartiallyExamined,
			What: what,
			Cure: display.Message("check that the container runtime is running on this host, and try again"),
		}}
	case errors.Is(problem, node.ErrNoTool):
		res.Warnings = []string{what}
	}
	return res
}

// processes returns which files the process of each component uses.
func (a *VerifyCerts) processes(ctx context.Context, p engine.Probe, layout kube.Layout, manifests []kube.Manifest, now time.Time) (uses []node.Use, err error) {
	if !a.Processes || len(manifests) == 0 {
		return nil, nil
	}
	c, err := node.FindRuntime(ctx, p, layout)
	if err != nil {
		return nil, err
	}
	for _, m := range layout.Pods.Manifests {
		if a.bystander(m.Component) && c.CanList(m.Component) && len(layout.Reads(m)) > 0 {
			manifests = append(slices.Clip(manifests), m)
		}
	}
	var components []string
	for _, m := range manifests {
		components = append(components, m.Component)
	}
	running, err := c.List(ctx, p, components...)
	if err != nil {
		return nil, err
	}
	var unseen error
	for _, m := range manifests {
		own := running.Of(m.Component)
		if a.bystander(m.Component) && len(own) == 0 {
			continue // it uses no certificate
		}
		isAgeAssumed := c.Tool == "" && m.Unit == "" && len(own) > 0 && own[0].Pid == 0
		if isAgeAssumed {
			unseen = fmt.Errorf("%s: %w", m.Component, c.Missing())
			continue
		}
		more, err := node.ProcessUses(ctx, p, own, layout, m, now)
		if err != nil {
			return uses, err
		}
		uses = append(uses, more...)
	}
	return uses, unseen
}

// bystander reports whether a static pod is neither of the control plane nor among the components.
func (a *VerifyCerts) bystander(component string) bool {
	return !slices.Contains(kube.Components(), component) && !slices.Contains(a.Components, component)
}

// inUse is what is proven for each component.
var inUse = display.Message("they use the certificates on disk")

// sumUp turns the uses into a result. Files that no run renews (foreign) never fail the
// step.
func (a *VerifyCerts) sumUp(res engine.Result, out Proofs, foreign func(file string) bool, problem error) (engine.Result, error) {
	uses := out.Uses
	var problems []string
	for _, u := range uses {
		switch kube.Usage(u.State) {
		case kube.Current:
			proven := slices.ContainsFunc(res.Done, func(c engine.Change) bool { return c.Subject == u.Component })
			doubted := slices.ContainsFunc(uses, func(o node.Use) bool {
				return o.Component == u.Component && kube.Usage(o.State) != kube.Current
			})
			switch {
			case u.Address != "":
				res.Done = append(res.Done, engine.Change{Subject: u.Component, To: "serves " + u.Path + " at " + u.Address + ", serial " + u.Serial, Why: inUse,
					After: map[string]string{"serial": u.Serial, "path": u.Path}})
			case !proven && !doubted:
				res.Done = append(res.Done, engine.Change{Subject: u.Component, To: "started after the files that it reads were written", Why: inUse})
			}
			continue
		case kube.ByVersion:
			res.Done = append(res.Done, engine.Change{Subject: u.Component, To: "reloads " + u.Path + " by itself in this version, which a handshake cannot show"})
			continue
		case kube.NotProven:
			if isRunning := u.Since != ""; isRunning { // Only its file's date is of no use, which no restart would change.
				res.Warnings = append(res.Warnings, describeUse(u))
				continue
			}
		case kube.Stale:
			out.Stale++
		case kube.Refused:
			out.Refused++
		}
		if kube.Usage(u.State) != kube.NotProven && (!a.Fail || a.bystander(u.Component)) {
			stale := engine.Finding{Code: codes.OldCertificateInUse, What: describeUse(u), Renewal: true, Component: u.Component}
			res.Findings = append(res.Findings, stale.With(advice.Run(advice.Renew)))
			if a.Fail {
				continue
			}
		}
		if a.Fail && foreign(u.Path) {
			res.Findings = append(res.Findings, engine.Finding{
				Code: codes.OldCertificateInUse, What: describeUse(u), Component: u.Component,
				Cure: display.Message("check that %s can read the file, and restart it", u.Component),
			})
			continue
		}
		problems = append(problems, describeUse(u))
	}
	if a.Fail && problem != nil && !errors.Is(problem, node.ErrNoTool) {
		problems = append(problems, problem.Error())
	}
	res.Outputs = out
	switch {
	case len(problems) > 0 && a.Fail:
		return res, errors.New(strings.Join(slices.Compact(problems), "; "))
	case len(problems) > 0:
		res.Warnings = append(res.Warnings, problems...)
	}
	return res, nil
}
