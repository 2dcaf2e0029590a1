package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/standalone"
	"certbook/engine/history"
	"certbook/engine/notify"

	"go.temporal.io/api/serviceerror"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
)

// looksPerSite is how many clusters a worker looks at or verifies at a time.
const looksPerSite = 10

// site does the tasks for the clusters that one controller reaches. Temporal only chooses among what
// is configured here.
type site struct {
	name           string
	file           string            // the document
	playbooks      map[string]string // by the names that tasks may have: a built-in playbook, or a path
	do             func(context.Context, *fleet.Fleet, fleet.Cluster, fleet.Task) (fleet.Report, error)
	examine        func(context.Context, []fleet.Cluster) error // their inventories
	reviewClusters func(*document, reviewRequest) ([]fleet.Standing, error)
	log            *slog.Logger

	fleet     string         // its name
	variables []string       // the names of those that a rollout may set
	channels  *notify.Config // of --notify; nil if this worker sends no messages
	again     string         // as in a [session], for the commands in messages

	runDir string
	client client.Client
	looks  chan struct{}

	mu      sync.Mutex
	current *document
}

// document is the fleet as it was when the first task of a rollout arrived.
type document struct {
	*fleet.Fleet
	rollout, digest string
	clusters        map[string]fleet.Cluster // of this site
	examined        bool                     // their inventories have no errors

	controller *standalone.Controller
	concerned  []fleet.Cluster // see [standalone.Controller.Concerned]
}

// documentFor returns the document for a task. It reads it once for each rollout, and again while it differs.
func (s *site) documentFor(a assignment) (*document, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := s.current; d != nil && d.rollout == a.Rollout && d.digest == a.Digest {
		return d, nil
	}
	d, err := s.readDocument()
	if err != nil {
		return nil, err
	}
	if err := s.locate(d, s.playbooks[a.Playbook]); err != nil {
		return nil, err
	}
	d.rollout = a.Rollout
	s.current = d
	return d, nil
}

// readDocument returns the document as it is now.
func (s *site) readDocument() (*document, error) {
	f, err := fleet.Load(s.file)
	if err != nil {
		return nil, err
	}
	d := &document{Fleet: f, digest: f.Digest(), clusters: map[string]fleet.Cluster{}}
	for _, c := range f.Clusters {
		if c.Site == s.name {
			d.clusters[c.Name] = c
		}
	}
	return d, nil
}

// examineOnce finds broken inventories and clusters that are listed twice. Only looks wait for that: they
// come before all changes, and a run that was cut off must go on, whatever is wrong with another cluster.
func (s *site) examineOnce(ctx context.Context, d *document) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.examined {
		return nil
	}
	err := s.examine(ctx, slices.DeleteFunc(slices.Clone(d.Clusters), func(c fleet.Cluster) bool { return c.Site != s.name }))
	d.examined = err == nil
	return err
}

// task is the activity. Its result and its errors have no text from hosts, and none from documents but names.
func (s *site) task(ctx context.Context, a assignment) (taskResult, error) {
	log := s.log.With("cluster", a.Cluster, "step", a.Step)
	refuse := func(why refusal, reason any) (taskResult, error) {
		log.Error("refused", "reason", reason)
		return taskResult{}, temporal.NewNonRetryableApplicationError("the worker has refused the task", string(why), nil)
	}
	ctx, end := context.WithCancel(ctx)
	defer end()
	go s.beat(ctx, end)

	doc, err := s.documentFor(a)
	if err != nil {
		return refuse(badDocument, err)
	}
	t := a.Task
	cluster, ours := doc.clusterFor(t)
	switch t.Playbook = s.playbooks[t.Playbook]; {
	case doc.digest != a.Digest:
		return refuse(otherDocument, s.file+" is not the document of this rollout")
	case t.Playbook == "":
		return refuse(notAllowed, fmt.Sprintf("the playbook %q is not among those of --playbook", a.Playbook))
	case !ours || !wellFormed(t):
		return refuse(badTask, fmt.Sprintf("%+v is no task of this site", a.Task))
	case t.Step == fleet.Look:
		if err := s.examineOnce(context.WithoutCancel(ctx), doc); err != nil {
			return refuse(badDocument, err)
		}
	}

	if err := s.acceptVariables(a.Set); err != nil {
		return refuse(badVariable, err)
	}
	cluster.Set = a.Set

	if t.Step == fleet.Run {
		// A worker that was frozen may have a task that the rollout has given up on.
		if err := s.heartbeat(ctx); err != nil {
			log.Warn("not begun", "reason", err)
			return taskResult{}, errors.New("the worker could not confirm the task")
		}
		log.Info("begun")
	} else {
		select {
		case s.looks <- struct{}{}:
			defer func() { <-s.looks }()
		case <-ctx.Done():
			return taskResult{}, ctx.Err()
		}
	}
	report, err := s.do(ctx, doc.Fleet, cluster, t)
	switch {
	case err != nil && ctx.Err() != nil:
		log.Warn("the delivery has timed out; the task goes on")
		return taskResult{}, ctx.Err()
	case err != nil:
		return refuse(cannotStart, err)
	}
	for _, warning := range report.Warnings {
		log.Warn("warning", "text", warning)
	}
	if report.Reason != "" {
		log = log.With("reason", report.Reason, "next", report.Next)
	}
	log.Info("ended", "outcome", report.Outcome)
	return resultOf(report, doc.Waves[cluster.Wave]), nil
}

// wellFormed checks the parts of a task that may become names of files.
func wellFormed(t fleet.Task) bool {
	steps := []fleet.Step{fleet.Look, fleet.Run, fleet.Verify, fleet.Recheck}
	return history.IsID(t.Rollout) && t.Number > 0 && slices.Contains(steps, t.Step)
}

// beat sends heartbeats until ctx ends, and calls end when the server has timed the delivery out. Unlike
// those of the SDK, they end nothing when the server is merely away.
func (s *site) beat(ctx context.Context, end func()) {
	ticker := time.NewTicker(max(activity.GetInfo(ctx).HeartbeatTimeout/4, time.Second/4))
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if _, gone := errors.AsType[*serviceerror.NotFound](s.heartbeat(ctx)); gone {
				end()
			}
		case <-ctx.Done():
			return
		}
	}
}

func (s *site) heartbeat(ctx context.Context) error {
	return s.client.RecordActivityHeartbeat(ctx, activity.GetInfo(ctx).TaskToken)
}

// start is the activity of a schedule. A rollout that is still running is left alone.
func (s *site) start(ctx context.Context, o order) error {
	f, err := fleet.Load(s.file)
	if err == nil {
		o.scheduled = true
		_, err = begin(ctx, s.client, f, o, false)
	}
	if errors.Is(err, errRunning) {
		if err := lookAgain(ctx, s.client, f.Name); err != nil { // It may have ended just now.
			s.log.Error("the running rollout has not looked at its clusters again", "reason", err)
		}
		return nil
	}
	if err != nil {
		s.log.Error("the scheduled rollout has not started", "reason", err)
		if activity.GetInfo(ctx).Attempt == maxDeliveries {
			s.announceNotStarted(ctx)
		}
		return fmt.Errorf("see the output of the worker of site %s", s.name)
	}
	return nil
}
