package workloads

import (
	"context"
	"slices"

	"certbook/actions/internal/kubeapi"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/rotate"
	"certbook/engine"
	"certbook/schema/display"
)

// findCopies reports the Secrets and ConfigMaps that a rotation or an extension leaves behind.
type findCopies struct {
	Rotations []pki.Rotation `yaml:"rotations" examples:"[[{name: ca, from: m1}]]" doc:"the output rotations of plan-rotation"`
	Extended  []pki.ChosenCA `yaml:"extended" examples:"[[{name: ca, from: m1}]]" doc:"for an extension: the output cas of choose-cas"`
	Stages    []string       `yaml:"stages" examples:"[[trust, sign]]" doc:"the output stages of plan-rotation"`
	Ahead     bool           `yaml:"ahead" doc:"before these stages: fail if one of them would break a copy"`
	Update    []string       `yaml:"update" examples:"[[kube-system/calico-etcd-secrets]]" doc:"the objects that update-copies is going to update, as NAMESPACE/NAME"`
	LeaveOut  []string       `yaml:"leave_out" examples:"[[\"shop/*\"]]" doc:"objects and pods that may stop working, as NAMESPACE/NAME, with * for any text"`
}

// FindCopiesSpec describes the action find-copies.
func FindCopiesSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &findCopies{} },
		Summary: "report Secrets and ConfigMaps with a CA that changes, or with a certificate of it",
		Doc: `Searches all Secrets and ConfigMaps for certificates in PEM, also inside kubeconfigs,
other texts and base64. The search runs on the master, and only certificates and public
keys leave it. Objects that Kubernetes or Certbook keep up to date are skipped.

Each copy that is not going to be updated is a finding. It changes nothing.`,
		Example: rotate.Example + `
- id: copies
  action: find-copies
  once: true
  with: {rotations: "${steps.course.rotations}"}`,
	}
}

func (a *findCopies) search() copySearch {
	return copySearch{rotations: a.Rotations, extended: a.Extended, update: a.Update, leaveOut: a.LeaveOut}
}

// Validate implements engine.Validator.
func (a *findCopies) Validate() error {
	if err := validateStages(a.Stages); err != nil {
		return err
	}
	return a.search().validate()
}

func validateStages(stages []string) error {
	for _, stage := range stages {
		if !slices.Contains(stageOrder, stage) {
			return display.Errorf("there is no stage %q; choose among trust, sign and drop", stage)
		}
	}
	return nil
}

// Check implements engine.Action.
func (a *findCopies) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	if kubeapi.Simulated(p) {
		return res, nil
	}
	copies, err := a.search().find(ctx, p)
	if err != nil {
		return res, err
	}
	res.Findings = describeCopies(copies, slices.Contains(a.Stages, pki.StageDrop))
	if !a.Ahead || len(a.Stages) == 0 {
		return res, nil
	}
	last := a.Stages[len(a.Stages)-1]
	if err := a.search().requireNoneBreaks(copies, last); err != nil {
		return res, err
	}
	return res, a.requirePodsCanFollow(ctx, p, copies, last)
}

// maxCopyFindings is how many findings name a copy. All findings of a step must fit into one line of the log.
const maxCopyFindings = 200

// describeCopies returns the findings for what Certbook does not update. To trust the other CA as well is
// only wrong after the drop.
func describeCopies(copies []caCopy, drops bool) (findings []engine.Finding) {
	for _, c := range copies {
		var own []engine.Finding
		for _, n := range c.needs {
			lacksTargetToo := slices.ContainsFunc(c.needs, func(o need) bool { return o.kind == lacksTarget && isSameBlock(o.block, n.block) })
			isHarmless := n.kind == trustsOther && (!drops || lacksTargetToo)
			if finding := c.describe(n); !c.willMeet(n) && !isHarmless && !slices.Contains(own, finding) {
				own = append(own, finding)
			}
		}
		findings = append(findings, own...)
	}
	if more := len(findings) - maxCopyFindings; more > 0 {
		findings = append(findings[:maxCopyFindings], engine.Finding{
			What: display.Message("Secrets and ConfigMaps have %d more such copies", more),
			Cure: display.Message("update those that are named; the next run names the others"),
		})
	}
	return findings
}

// requirePodsCanFollow returns an error if a run would have to stop between two stages, because a pod that uses
// an updated copy cannot be replaced.
func (a *findCopies) requirePodsCanFollow(ctx context.Context, p engine.Probe, copies []caCopy, last string) error {
	changedAt := map[string]string{}
	for _, c := range copies {
		if slices.ContainsFunc(c.needs, func(n need) bool { return c.willMeet(n) && n.breaksBy(last) }) {
			changedAt[c.String()] = afterAllPods
		}
	}
	var r rolling
	if err := a.search().planRolling(ctx, p, &r, changedAt, true); err != nil {
		return err
	}
	pods, _ := r.remaining()
	if len(pods) == 0 {
		return nil
	}
	err := r.explain(display.Errorf("these pods use a copy that is to be updated, and cannot be rolled: %s; "+
		"name them in leave_out, or go only as far as --set stage=%s and replace them yourself", display.Names(pods, maxListed), stageBefore(last)))
	return &engine.AttentionError{What: err.Error()}
}
