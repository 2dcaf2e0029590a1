package pki

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"slices"
	"strings"
	"time"

	"certbook/schema/display"
)

// StageBack can be asked for in place of a stage. It makes all three stages with the old key as the target.
const StageBack = "back"

// RotationRequest is what the user asks of one run of a rotation.
type RotationRequest struct {
	Names    []string // The CAs that get new keys, or SA.
	Stage    string   // How far to go: StageTrust, StageSign, StageDrop or StageBack.
	Stepwise bool     // Make at most one new stage, because the user restarts the components after each.
}

// RotationPlan is the answer of PlanRotation. It is the output of plan-rotation.
type RotationPlan struct {
	Rotations []Rotation `expr:"rotations" doc:"each pair that changes" json:"rotations"`
	Names     []string   `expr:"names" examples:"[[ca]]" doc:"their names" json:"names"`
	Stages    []string   `expr:"stages" examples:"[[trust, sign]]" doc:"the stages that this run makes, or makes up for" json:"stages"`
	Sign      bool       `expr:"sign" doc:"whether this run goes on to the stage sign" json:"sign"`
	Drop      bool       `expr:"drop" doc:"whether it goes on to the stage drop" json:"drop"`
	Open      bool       `expr:"open" doc:"whether a master or host of etcd still trusts a key that is to go" json:"open"`
}

// PlanRotation reads from the hosts how far the rotations are, and decides what a run does. A run always
// begins with the first stage, so that it makes up for whatever a host has missed.
func PlanRotation(found HostCAs, req RotationRequest, now time.Time) (RotationPlan, error) {
	var plan RotationPlan
	slowest := OtherDropped
	for _, name := range Names {
		owners := found.ownersOf(name)
		if len(owners) == 0 || !slices.Contains(req.Names, name) {
			continue
		}
		r, err := planKeys(owners, req.Stage, now)
		if err != nil {
			return RotationPlan{}, err
		}
		if r.Target == "" && r.Other == "" {
			continue
		}
		source, err := sourceOfKeys(r, owners)
		if err != nil {
			return RotationPlan{}, err
		}
		r.Name, r.From, r.Key = name, source.Host, source.KeyFile
		plan.Rotations = append(plan.Rotations, r)
		plan.Names = append(plan.Names, name)
		plan.Open = plan.Open || r.Other != ""
		slowest = min(slowest, leastProgress(r, owners))
	}
	if len(plan.Rotations) == 0 {
		return RotationPlan{}, display.Errorf("there is no rotation of %s to finish or to back out of; "+
			"'certbook check' shows one that has begun", strings.Join(req.Names, ", "))
	}
	if req.Stage == StageDrop && slowest < TargetSigns {
		return RotationPlan{}, display.Errorf("the old key still signs; first run: %s", RotateCommand(StageSign, plan.Names...))
	}
	goal := req.goal(slowest)
	plan.Stages = []string{StageTrust, StageSign, StageDrop}[:goal]
	plan.Sign = goal >= TargetSigns
	plan.Drop = goal == OtherDropped
	return plan, nil
}

// goal returns how far the run takes the hosts, given the progress of the slowest one.
func (req RotationRequest) goal(slowest Progress) Progress {
	goal := OtherDropped
	switch req.Stage {
	case StageTrust:
		goal = TargetTrusted
	case StageSign:
		goal = TargetSigns
	}
	if req.Stepwise {
		return min(goal, slowest+1)
	}
	return goal
}

// leastProgress returns the progress of the slowest host.
func leastProgress(r Rotation, owners HostCAs) Progress {
	target := FirstMember(r.Target)
	least := OtherDropped
	for _, h := range owners {
		least = min(least, ProgressOf(h.trusted(), target))
	}
	return least
}

// planKeys returns a rotation of one CA in which only Target and Other are set. Both are empty if there
// is nothing to finish or to back out of.
func planKeys(owners HostCAs, stage string, now time.Time) (Rotation, error) {
	for _, h := range owners {
		if h.Obstacle != "" {
			return Rotation{}, display.Errorf("%s: %s", h.Host, h.Obstacle)
		}
	}
	for _, h := range owners {
		if old, fresh, begun := h.trusted().Rotation(); begun {
			return continueRotation(owners, old, fresh, stage)
		}
	}
	current, err := commonKey(owners)
	if err != nil {
		return Rotation{}, err
	}
	if stage == StageDrop || stage == StageBack {
		return finishRotation(owners, current, stage), nil
	}
	if err := canReplace(current, now); err != nil {
		return Rotation{}, display.Errorf("%s %w; leave it out of cas", owners[0].File, err)
	}
	return Rotation{Other: current.Text}, nil
}

// continueRotation plans a rotation of which at least one host trusts both keys.
func continueRotation(owners HostCAs, old, fresh Member, stage string) (Rotation, error) {
	for _, h := range owners {
		b := h.trusted()
		trustsNeither := b.Index(old.ID) < 0 && b.Index(fresh.ID) < 0
		hasOtherSuccessor := slices.ContainsFunc(b, func(m Member) bool { return m.Replaces(old.ID) && m.ID != fresh.ID })
		if trustsNeither || hasOtherSuccessor {
			return Rotation{}, display.Errorf("%s on %s does not belong to the rotation that has begun; "+
				"copy it from another master, and run again", h.File, h.Host)
		}
	}
	if stage != StageBack {
		return Rotation{Target: fresh.Text, Other: old.Text}, nil
	}
	for _, h := range owners {
		if h.trusted().Index(old.ID) < 0 {
			return Rotation{}, display.Errorf("%s no longer trusts the old key, so it is too late to back out; finish with: %s",
				h.Host, RotateCommand(StageDrop, h.Name))
		}
	}
	return Rotation{Target: old.Text, Other: fresh.Text}, nil
}

// finishRotation plans a drop or a back-out when all masters already trust one key. Workers, pods and the
// files in KeysDir may still be behind.
func finishRotation(owners HostCAs, current Member, stage string) Rotation {
	var kept []string
	for _, h := range owners {
		kept = append(kept, h.Kept...)
	}
	// If the key that the current one replaces is still kept, the rotation went forward and was dropped.
	wasBackedOut := len(kept) > 0 && !slices.ContainsFunc(kept, current.Replaces)
	mayBeUnfinished := len(kept) > 0 || current.Rotated()
	if wasBackedOut || stage == StageDrop && mayBeUnfinished {
		return Rotation{Target: current.Text}
	}
	return Rotation{}
}

// commonKey returns the key that all hosts use while no rotation is going on.
func commonKey(owners HostCAs) (Member, error) {
	var common Member
	for i, h := range owners {
		b := h.trusted()
		if !h.Intact() || len(b) == 0 {
			return Member{}, h.errDamaged()
		}
		if i == 0 {
			common = b[max(0, b.Index(h.KeyID))] // sa.pub may list the key that signs after others.
		}
		if h.identity() != common.ID {
			return Member{}, h.errDiffers()
		}
	}
	return common, nil
}

// canReplace returns the reason why a key cannot get a successor. The text continues a sentence that
// begins with the public file.
func canReplace(key Member, now time.Time) error {
	switch public, _ := x509.ParsePKIXPublicKey(key.Key); public.(type) { // An unknown algorithm gives nil.
	case *rsa.PublicKey, *ecdsa.PublicKey:
	default:
		return errKeyType
	}
	if InvalidAt(key.Cert, now) {
		return display.Errorf("is not valid now, so that 'certbook run extend-ca' must come first")
	}
	return CanSelfSign(key.Cert)
}

// sourceOfKeys returns the host that signs during a rotation, and from which the others get private keys.
//
// That is the first host with both keys. If the key that is to go is lost, the target alone is enough,
// with one exception: until the target of the cluster's CA signs everywhere, the other key has to
// cross-sign it for clients that do not know it yet.
func sourceOfKeys(r Rotation, owners HostCAs) (HostCA, error) {
	withKey := func(hosts HostCAs, public string) HostCAs {
		if public == "" {
			return hosts
		}
		id := FirstMember(public).ID
		return hosts.where(func(h HostCA) bool { return h.hasPrivateKey(id) })
	}
	withTarget := withKey(owners, r.Target)
	if withBoth := withKey(withTarget, r.Other); len(withBoth) > 0 {
		return withBoth[0], nil
	}
	name := owners[0].Name
	crossSigns := name == ClusterCA && leastProgress(r, owners) < TargetSigns
	needsOther := r.Target == "" || crossSigns
	if len(withTarget) == 0 || needsOther {
		return HostCA{}, display.Errorf("no host of this run has the key of CA %s; add the host that has it to the group masters or etcd, "+
			"or leave %[1]s out of cas and have it replaced where its key is", name)
	}
	return withTarget[0], nil
}
