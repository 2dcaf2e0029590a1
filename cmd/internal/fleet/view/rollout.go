package view

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/engine"
	"certbook/schema/display"
)

// Summary returns a rollout as a [FleetDocument] has it. command continues the rollout.
func Summary(r *fleet.Rollout, phase fleet.Phase, until time.Time, command string) *FleetRollout {
	out := &FleetRollout{
		ID: r.ID, Playbook: r.Playbook, Undoes: r.Undo, Phase: string(phase), Started: r.Started,
		Wave: r.Waves[r.Open].Name, Until: until, Command: command,
	}
	if w := r.AwaitsApproval(); w >= 0 {
		out.Approve = r.Waves[w].Name
	}
	if w := r.HaltedBy(); w >= 0 {
		out.Wave = r.Waves[w].Name
	}
	for _, m := range r.Harmed() {
		out.Wave = m.Budget.Wave
		out.Unproven = append(out.Unproven, m.Name)
	}
	if phase == fleet.Staged {
		out.NextStage = r.NextStage()
	}
	if first := r.FirstLeft(); first != nil {
		out.FirstLeft, out.Expires = first.Name, first.Expires
	}
	return out
}

// StateOf returns the state of a cluster in a rollout.
func StateOf(r *fleet.Rollout, m fleet.Member) string {
	switch {
	case m.Running && m.Step == fleet.Run:
		return Running
	case m.Failed && m.Inherited && m.Outcome == fleet.Manual:
		return string(fleet.Manual)
	case m.Failed && (m.Changed || m.Inherited):
		return string(fleet.Unhealthy)
	case m.Step == fleet.Verify:
		return Soaking
	case m.Outcome == fleet.Undone && m.Failed:
		return string(fleet.Failed)
	case m.Outcome == fleet.Undone:
		return Unknown // It waits for its next look.
	case r.Undo != "" && m.Outcome == fleet.Changed:
		return Undone
	case r.Undo != "" && m.Outcome == fleet.NotDue:
		return Untouched
	case m.Outcome == fleet.Healthy:
		return string(fleet.Changed)
	case m.Outcome == fleet.Absent:
		return string(fleet.Offline)
	case m.Outcome == fleet.Due && r.Unapproved(m):
		return Unapproved
	}
	return cmp.Or(string(m.Outcome), Unknown)
}

// unproven returns the clusters that have halted the rollout by failing after a change, except those that
// somebody has seen to since.
func (d *FleetDocument) unproven() (list []string) {
	if d.phase() != fleet.Halted {
		return nil
	}
	halting := map[string]bool{}
	for _, name := range d.Rollout.Unproven {
		halting[name] = true
	}
	for _, c := range d.Clusters {
		if halting[c.Name] && c.level() == broken {
			list = append(list, c.Name)
		}
	}
	return list
}

// waysOut returns the labels and commands that end a halt if its clusters cannot be repaired.
func (d *FleetDocument) waysOut(l display.Language) (ways [][2]string) {
	const most = 20 // clusters that one command names
	unproven := d.unproven()
	if unproven == nil {
		return nil
	}
	if d.RollbackCommand != "" {
		ways = append(ways, [2]string{l.Say("or undo the whole rollout:"), d.RollbackCommand})
	}
	var flags []string
	for _, name := range unproven[:min(len(unproven), most)] {
		flags = append(flags, "--dismiss", name)
	}
	return append(ways, [2]string{l.Say("or accept the risk, and go on:"), d.Rollout.Command + " " + engine.Command{Argv: flags}.Line()})
}

// stageFlag matches the flag that has chosen the stage of a rotation.
var stageFlag = regexp.MustCompile(` --set[ =]stage=\w+`)

// nextStageCommand returns the command that takes a rotation to its next stage.
func (r *FleetRollout) nextStageCommand() string {
	return stageFlag.ReplaceAllString(r.Command, "") + " --set stage=" + r.NextStage
}

// rollbackConclusion says where a rollback stands.
func (d *FleetDocument) rollbackConclusion(l display.Language) string {
	r := d.Rollout
	switch phase := d.phase(); {
	case phase == fleet.Complete:
		return l.Say("The rollback of rollout %s is complete.", r.Undoes)
	case phase == fleet.Halted:
		return l.Say("The rollback of rollout %s has halted: more clusters have failed than wave %s allows.", r.Undoes, r.Wave)
	case slices.Contains([]fleet.Phase{fleet.Incomplete, fleet.Cancelled, CutOff}, phase):
		return l.Say("The rollback of rollout %s has not reached all clusters.", r.Undoes)
	}
	return l.Say("The rollback of rollout %s is running, in wave %s.", r.Undoes, r.Wave)
}
