package rotate

import (
	"context"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/engine"
	"certbook/schema/display"
)

// planRotation reads from the hosts how far a rotation is, and decides what a run does.
type planRotation struct {
	Found    []pki.HostCA `yaml:"found" required:"true" examples:"[[{name: ca, host: m1}]]" doc:"the output cas of read-cas, of all masters and hosts of etcd, in one list"`
	Names    []string     `yaml:"names" default:"[ca, etcd-ca, front-proxy-ca]" doc:"which of ca, etcd-ca, front-proxy-ca and sa"`
	Stage    string       `yaml:"stage" default:"sign" enum:"trust|sign|drop|back" doc:"how far to go; back returns to the old keys and drops the new ones"`
	Stepwise bool         `yaml:"stepwise" doc:"go at most one stage further than the hosts are, because somebody else restarts"`
}

// course is what planRotation decides.
type course struct {
	Rotations []pki.Rotation `expr:"rotations" doc:"each pair that changes" json:"rotations"`
	Names     []string       `expr:"names" examples:"[[ca]]" doc:"their names" json:"names"`
	Stages    []string       `expr:"stages" examples:"[[trust, sign]]" doc:"the stages that this run makes, or makes up for" json:"stages"`
	Sign      bool           `expr:"sign" doc:"whether this run goes on to the stage sign" json:"sign"`
	Drop      bool           `expr:"drop" doc:"whether it goes on to the stage drop" json:"drop"`
	Open      bool           `expr:"open" doc:"whether a master or host of etcd still trusts a key that is to go" json:"open"`
}

// PlanRotationSpec describes the action plan-rotation.
func PlanRotationSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &planRotation{} },
		Outputs: course{},
		Summary: "read from the hosts how far a rotation of keys is, and decide what this run does",
		Doc: `With the stages trust and sign, it continues a rotation that has begun, or begins one.
With drop, the new key must sign on all hosts. With back, all must still have the old one.

It fails if the hosts disagree or have damaged files, or if a CA has expired, is signed by
another CA or has its key elsewhere. It changes nothing.`,
		Example: Example,
	}
}

const Example = `- id: own_cas
  action: read-cas
- id: course
  action: plan-rotation
  once: true
  with:
    found: ${flatten(map(values(hosts), .steps?.own_cas?.cas ?? []))}`

const back = "back"

// Validate implements engine.Validator.
func (a *planRotation) Validate() error { return pki.CheckNames(a.Names) }

// Check implements engine.Action.
func (a *planRotation) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	now, err := p.Now(ctx)
	if err != nil {
		return engine.Result{}, err
	}
	out, reached := course{}, dropped
	for _, name := range pki.Names {
		holders := pki.Where(a.Found, func(h pki.HostCA) bool { return h.Name == name && (h.Master || name == pki.EtcdCA) })
		if len(holders) == 0 || !slices.Contains(a.Names, name) {
			continue
		}
		r, ok, err := a.plan(holders, now)
		if err != nil {
			return engine.Result{}, err
		}
		if !ok {
			continue
		}
		out.Rotations, out.Names, out.Open = append(out.Rotations, r), append(out.Names, name), out.Open || r.Other != ""
		for _, h := range holders {
			reached = min(reached, positionOf(r, h))
		}
	}
	if len(out.Rotations) == 0 {
		return engine.Result{}, display.Errorf("there is no rotation of %s to finish or to back out of; 'certbook check' shows one that has begun", strings.Join(a.Names, ", "))
	}
	if a.Stage == pki.StageDrop && reached < signing {
		return engine.Result{}, display.Errorf("the old key still signs; first run: %s", pki.RotateCommand(pki.StageSign, out.Names...))
	}
	goal := map[string]position{pki.StageTrust: trusted, pki.StageSign: signing, pki.StageDrop: dropped, back: dropped}[a.Stage]
	if a.Stepwise {
		goal = min(goal, reached+1)
	}
	out.Sign, out.Drop = goal >= signing, goal >= dropped
	out.Stages = []string{pki.StageTrust, pki.StageSign, pki.StageDrop}[:goal]
	return engine.Result{Outputs: out}, nil
}

// position is how far a host is on the way to the target of a rotation.
type position int

const (
	untouched position = iota
	trusted
	signing
	dropped
)

func positionOf(r pki.Rotation, h pki.HostCA) position {
	b, target := h.Members(), pki.FirstMember(r.Target)
	switch own, other := b.Index(target.ID), slices.IndexFunc(b, target.Related); {
	case own < 0:
		return untouched
	case other < 0:
		return dropped
	case own < other:
		return signing
	}
	return trusted
}

// plan decides about one pair. ok is false if there is nothing to finish or to back out of.
func (a *planRotation) plan(holders []pki.HostCA, now time.Time) (r pki.Rotation, ok bool, err error) {
	old, fresh, begun, err := keysOf(holders)
	if err != nil {
		return r, false, err
	}
	r.Name = holders[0].Name
	leftovers := pki.Where(holders, func(h pki.HostCA) bool { return len(h.Kept) > 0 })
	switch {
	case begun && a.Stage == back:
		r.Target, r.Other = old.Text, fresh.Text
		if gone := pki.Where(holders, func(h pki.HostCA) bool { return h.Members().Index(old.ID) < 0 }); len(gone) > 0 {
			return r, false, display.Errorf("%s no longer trusts the old key, so it is too late to back out; finish with: %s", gone[0].Host, pki.RotateCommand(pki.StageDrop, r.Name))
		}
	case begun:
		r.Target, r.Other = fresh.Text, old.Text
	case a.Stage == pki.StageDrop && (old.Rotated() || len(leftovers) > 0): // for workers and the cluster
		r.Target = old.Text
	case a.Stage == back && len(leftovers) > 0 && !slices.ContainsFunc(leftovers[0].Kept, old.Replaces):
		r.Target = old.Text
	case a.Stage == pki.StageDrop || a.Stage == back:
		return r, false, nil
	default:
		r.Other = old.Text
		if err := canReplace(old, now); err != nil {
			return r, false, display.Errorf("%s %w; leave it out of cas", holders[0].File, err)
		}
	}
	sources := pki.Where(holders, func(h pki.HostCA) bool {
		return (r.Target == "" || h.Has(pki.FirstMember(r.Target))) && (r.Other == "" || h.Has(pki.FirstMember(r.Other)))
	})
	if len(sources) == 0 {
		return r, false, display.Errorf("no host of this run has the key of CA %s; add the host that has it to the group masters or etcd, or leave %[1]s out of cas and have it replaced where its key is", r.Name)
	}
	r.From, r.Key = sources[0].Host, sources[0].KeyFile
	return r, true, nil
}

// keysOf returns the keys of a rotation that has begun, or else the one key that all hosts use as old.
func keysOf(holders []pki.HostCA) (old, fresh pki.Member, begun bool, err error) {
	for _, h := range holders {
		if old, fresh, begun = h.Members().Rotation(); begun {
			break
		}
	}
	for _, h := range holders {
		b := h.Members()
		if h.Obstacle != "" {
			return old, fresh, begun, display.Errorf("%s: %s", h.Host, h.Obstacle)
		}
		if !begun {
			if !h.Sound() {
				return old, fresh, begun, display.Errorf("%s; run 'certbook run restore-ca' with %s in cas", h.Problem(), h.Name)
			}
			if old.ID == "" {
				old = b[max(0, b.Index(h.KeyID))]
			}
			if h.Identity() != old.ID {
				return old, fresh, begun, display.Errorf("CA %s on %s is damaged or another one; run 'certbook run restore-ca' first", h.Name, h.Host)
			}
			continue
		}
		strange := slices.ContainsFunc(b, func(m pki.Member) bool { return m.Replaces(old.ID) && m.ID != fresh.ID })
		if strange || b.Index(old.ID) < 0 && b.Index(fresh.ID) < 0 {
			return old, fresh, begun, display.Errorf("%s on %s does not belong to the rotation that has begun; copy it from another master, and run again", h.File, h.Host)
		}
	}
	return old, fresh, begun, nil
}

// canReplace says why a key cannot get a successor, if there is a reason.
func canReplace(old pki.Member, now time.Time) error {
	if _, err := signer.Algorithm(old.Key); err != nil {
		return err
	}
	if pki.InvalidAt(old.Cert, now) {
		return display.Errorf("is not valid now, so that 'certbook run extend-ca' must come first")
	}
	return pki.CanSelfSign(old.Cert)
}
