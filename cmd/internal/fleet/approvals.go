package fleet

import (
	"crypto/sha256"
	"fmt"
)

// Plans has the digests of plans, by cluster.
type Plans map[string]string

// AwaitsApproval returns the index of the first wave that has begun and has plans to approve, or -1.
func (r *Rollout) AwaitsApproval() int {
	for w, wave := range r.index().waves[:r.Open+1] {
		if wave.unapproved > 0 {
			return w
		}
	}
	return -1
}

// Unapproved reports whether a cluster is due, and cannot start before somebody approves its plan.
func (r *Rollout) Unapproved(m Member) bool {
	return m.Step == Run && r.Waves[m.Wave].Approval && !m.Approved
}

func (r *Rollout) isUnapprovedIn(wave string, m Member) bool {
	return r.Waves[m.Wave].Name == wave && r.Unapproved(m)
}

// UnapprovedIn returns the clusters of a wave whose plans wait for an approval.
func (r *Rollout) UnapprovedIn(wave string) (list []Member) {
	for _, m := range r.Members {
		if r.isUnapprovedIn(wave, m) {
			list = append(list, m)
		}
	}
	return list
}

// WaitingPlans returns the plans that wait for an approval, in all waves.
func (r *Rollout) WaitingPlans() Plans {
	plans := Plans{}
	for _, m := range r.Members {
		if r.Unapproved(m) {
			plans[m.Name] = m.Plan
		}
	}
	return plans
}

// PlansID identifies the plans that wait for an approval in a wave. It changes when one is added or changed.
func (r *Rollout) PlansID(wave string) string {
	sum := sha256.New()
	for _, m := range r.UnapprovedIn(wave) {
		fmt.Fprintln(sum, m.Name, m.Plan)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:6])
}

// Approve approves the plans that the clusters of a wave have now, and returns how many they are. A
// cluster whose plan changes, or is not known yet, needs another approval.
func (r *Rollout) Approve(wave string) (approved int) {
	return r.ApproveShown(wave, r.WaitingPlans())
}

// ApproveShown is like [Rollout.Approve], but leaves out the plans that the approver has not seen. It removes the
// others from shown, because an approval is used once.
func (r *Rollout) ApproveShown(wave string, shown Plans) (approved int) {
	for i, m := range r.Members {
		if m.KeepsTurn {
			m.Step = Run
		}
		if !r.isUnapprovedIn(wave, m) {
			continue
		}
		if plan, wasShown := shown[m.Name]; wasShown && plan == m.Plan {
			delete(shown, m.Name)
			r.Members[i].Approved, r.queues = true, nil
			approved++
		}
	}
	if approved > 0 && r.Version > 0 {
		r.ReviewAll = true // Somebody may have rolled the canary back while the rollout was waiting.
	}
	return approved
}
