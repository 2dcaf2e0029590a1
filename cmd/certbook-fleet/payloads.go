package main

import (
	"time"

	"certbook/cmd/internal/fleet"

	"go.temporal.io/api/common/v1"
	"go.temporal.io/sdk/converter"
)

// The names of workflows, activities and handlers. Histories contain them, so they never change.
const (
	rolloutWorkflow   = "certbook-rollout"
	scheduledWorkflow = "certbook-scheduled"
	reminderWorkflow  = "certbook-unproven"
	reviewActivity    = "review"
	remindActivity    = "remind"
	taskActivity      = "task"
	startActivity     = "start"
	statusQuery       = "status"
	approveUpdate     = "approve"
	lookAgainUpdate   = "look-again"

	checkWorkflow   = "certbook-check"
	checkActivity   = "check"
	messageWorkflow = "certbook-message"
	tellActivity    = "tell"
)

// fleetID is the ID of a fleet's workflow, so it has one rollout at a time; that of its schedule; and
// the task queue in which any of its workers runs the workflows.
func fleetID(name string) string { return "certbook/" + name }

// siteQueue is the task queue of the one worker that has the keys and logs of a site.
func siteQueue(name, site string) string { return fleetID(name) + "/" + site }

// order is what a person has asked for, with start or schedule.
type order struct {
	Playbook string   `json:"playbook"`      // a name, which each worker looks up in its own list
	Set      []string `json:"set,omitempty"` // NAME=VALUE, for variables that the workers allow
	limits

	dismiss   []string // clusters; a schedule has none
	scheduled bool
}

// limits say how long a rollout waits for a site, and how long its history gets.
type limits struct {
	AbsentAfter time.Duration `json:"absent_after"` // to take a task, and between heartbeats
	LostAfter   time.Duration `json:"lost_after"`   // to come back to a cluster that it may have begun to change

	// MaxEvents is the length of a history at which its workflow lets the running tasks end, and
	// continues as a new one. Temporal allows 51,200.
	MaxEvents int `json:"max_events"`
}

// state is the argument and the result of a rollout's workflow, and its status.
type state struct {
	*fleet.Rollout
	limits
	announcements
	Digest string   `json:"digest"`        // of the document
	Set    []string `json:"set,omitempty"` // as in the order

	// RedactedSet has the values of Set in which a site has found a password, as they may be shown.
	RedactedSet []string `json:"redacted_set,omitempty"`

	// Warnings says by cluster how many warnings the last of its tasks with any has had.
	Warnings map[string]int `json:"warnings,omitempty"`

	// Outlines says by cluster what its plan would change, for those who approve it.
	Outlines map[string]string `json:"outlines,omitempty"`

	Wake time.Time `json:"wake,omitzero"` // when it goes on by itself

	// Sites has those that have not taken their last task, and why.
	Sites map[string]refusal `json:"sites,omitempty"`

	Reminded bool `json:"reminded,omitempty"` // an earlier rollout has left a [reminder]
}

// assignment is the argument of the activity. Its result is a [taskResult].
type assignment struct {
	fleet.Task
	Digest string   `json:"digest"`
	Set    []string `json:"set,omitempty"`
}

// refusal is why a site has not begun a task. Details stay in the output of its worker.
type refusal string

const (
	noWorker      refusal = "no-worker"
	badDocument   refusal = "bad-document"
	otherDocument refusal = "other-document"
	notAllowed    refusal = "playbook-not-allowed"
	badVariable   refusal = "variable-not-allowed"
	badTask       refusal = "bad-task"
	cannotStart   refusal = "cannot-start"
)

// maxClusters keeps a state below Temporal's limit for a payload, 2 MB.
const maxClusters = 20000

// payloads converts to JSON, which Temporal's own tools show. Only large states are compressed.
func payloads() converter.DataConverter {
	return converter.NewCodecDataConverter(converter.GetDefaultDataConverter(), largeOnly{converter.NewZlibCodec(converter.ZlibCodecOptions{})})
}

type largeOnly struct{ converter.PayloadCodec }

func (c largeOnly) Encode(list []*common.Payload) ([]*common.Payload, error) {
	for _, p := range list {
		if len(p.GetData()) > 64<<10 {
			return c.PayloadCodec.Encode(list)
		}
	}
	return list, nil
}
