package launch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema"
	"certbook/schema/display"
)

// readLocks returns the locks of those hosts that have one, and why others could not be asked.
func (j *Job) readLocks(ctx context.Context, hosts []string) (map[string]engine.Lock, map[string]error) {
	found := make([]*engine.Lock, len(hosts))
	locks, errs := map[string]engine.Lock{}, map[string]error{}
	for i, err := range j.cluster.Each(ctx, hosts, func(i int, h engine.Machine) (err error) {
		found[i], err = h.ReadLock(ctx)
		return err
	}) {
		if err != nil {
			errs[hosts[i]] = err
		} else if found[i] != nil {
			locks[hosts[i]] = *found[i]
		}
	}
	return locks, errs
}

// living returns an error if a run is working on one of the hosts.
func living(locks map[string]engine.Lock) error {
	for _, name := range slices.Sorted(maps.Keys(locks)) {
		if locks[name].Living {
			return fmt.Errorf("%s: %w", name, &engine.LockedError{Lock: locks[name]})
		}
	}
	return nil
}

// abandoned reports whether a lock is that of a run which has ended halfway.
func (j *Job) abandoned(lock engine.Lock) bool {
	return !lock.Living && lock.Changed && !j.cluster.runs().Succeeded(lock.Run)
}

// findAbandoned records the abandoned locks on these hosts, and on those that had one last time.
func (j *Job) findAbandoned(ctx context.Context, c *status.Cluster, hosts []string) {
	selected, _ := j.cluster.Hosts(ctx) // the job was compiled for them
	known := map[string]status.Lock{}
	for _, lock := range status.In(j.cluster.opt.RunDir).Locks(*c) {
		if _, exists := j.docs.inventory.Hosts[lock.Host]; exists {
			known[lock.Host] = lock
		}
		if slices.Contains(selected, lock.Host) && !slices.Contains(hosts, lock.Host) {
			hosts = append(hosts, lock.Host)
		}
	}
	locks, errs := j.readLocks(ctx, hosts)
	for _, name := range hosts {
		switch lock := locks[name]; {
		case errs[name] != nil:
			fmt.Fprintf(j.cluster.opt.Notices, "%s: cannot read its lock: %s\n", display.Line(name), display.Line(errs[name].Error()))
		case j.abandoned(lock):
			left := engine.AbandonedError{Lock: lock, Resumable: j.cluster.runs().Resumable(lock.Run), Flag: RunDirFlag(j.cluster.opt.RunDir)}
			left.Final = j.isFinal(lock.Run)
			known[name] = status.Lock{Host: name, Run: lock.Run, What: left.Error()}
		default:
			delete(known, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		c.Locks = append(c.Locks, known[name])
	}
}

// breaking returns the job with the runs whose locks BreakLock takes over. While another run is
// working it breaks none: the run would release them again before it had cleaned up.
func (j *Job) breaking(ctx context.Context) (*Job, error) {
	if !j.cluster.opt.BreakLock {
		return j, nil
	}
	plan, err := j.Compile()
	if err != nil {
		return nil, err
	}
	out := *j
	out.origin.BreakLock, out.origin.Displaces = true, map[string][]string{}
	maps.Copy(out.origin.Displaces, j.origin.Displaces)
	locks, _ := j.readLocks(ctx, plan.HostNames()) // the run reports hosts that cannot be reached
	for _, name := range slices.Sorted(maps.Keys(locks)) {
		lock := locks[name]
		if !j.abandoned(lock) || !history.IsID(lock.Run) || j.ownsLock != nil && j.ownsLock(lock.Run) {
			continue
		}
		if err := living(locks); err != nil {
			return nil, err
		}
		if hosts := out.origin.Displaces[lock.Run]; !slices.Contains(hosts, name) {
			out.origin.Displaces[lock.Run] = append(slices.Clip(hosts), name)
		}
	}
	return &out, nil
}

// cleaningUp returns the documents with plays in front that clean up after displaced runs, whose
// scratch directories hold keys.
func (l *loaded) cleaningUp(displaced map[string][]string) *loaded {
	const source = "--break-lock"
	text := func(value string) schema.Text {
		return schema.Text{Value: value, Pos: schema.Pos{Source: &schema.Source{Name: source, Flag: true}}}
	}
	docs, playbook := *l, *l.playbook
	for _, run := range slices.Sorted(maps.Keys(displaced)) {
		play := schema.Play{Name: text("clean up after " + run), OnFailure: "stop", Steps: []schema.Step{{
			ID: text("repair_" + run[strings.LastIndex(run, "-")+1:]), Action: text("repair-run"),
			With: map[string]schema.Value{"run": schema.Literal(run, source)}, Timeout: schema.Duration(10 * time.Minute),
		}}}
		for _, name := range displaced[run] {
			play.Hosts = append(play.Hosts, text(name))
		}
		playbook.Plays = append([]schema.Play{play}, playbook.Plays...)
	}
	docs.playbook = &playbook
	return &docs
}
