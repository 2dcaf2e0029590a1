// Package standalone works on a fleet without a server: it checks and plans its clusters in this process,
// drives a rollout, and stores what it has found.
package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/cmd/internal/fleet/work"
	"certbook/engine"
	"certbook/playbooks/launch"
	"certbook/schema"
	"certbook/schema/display"
)

// Controller is this machine, with the clusters of a fleet.
type Controller struct {
	fleet.Runner
	Options launch.Options // what all clusters have in common
	Forks   int            // how many clusters are looked at at a time
	Limited bool           // the fleet has only some clusters of its document
	Site    string         // the only one whose clusters have their runs here, or [fleet.AllSites]

	// Compiled gets the name, the job and the plan of each cluster that Examine compiles, one at a time. It may be nil.
	Compiled func(string, *launch.Job, *engine.Plan)

	ChecksQuestions bool // Examine also refuses the confirm steps that a rollout without --yes cannot pass.

	lacking  map[string][]string // Examine finds for each cluster the assignments that are meant for others.
	playbook string              // Examine has compiled this one. It is "" before that.

	// Locate sets these.
	listed     []fleet.Cluster // the clusters of Site, whatever Limit says
	identities []identity      // theirs
	others     []otherCluster
	fleets     []*fleetEntry // all that have a directory on this controller
}

func (c *Controller) dir() string {
	return fleet.Dir(c.RunDir, cmp.Or(c.Fleet.Storage.ID, c.Fleet.Name))
}

func (c *Controller) cluster(of fleet.Cluster) work.Cluster {
	storage := c.Fleet.Storage.Clusters[of.Name]
	storage.Dir = c.Dir(of.Name)
	return c.clusterIn(of, storage)
}

func (c *Controller) clusterIn(of fleet.Cluster, storage fleet.ClusterStorage) work.Cluster {
	o := c.Options
	o.Name, o.Inventory, o.SiteOverlays, o.RunDir = of.Name, of.Inventory, of.Overlays, storage.Dir
	o.Set = slices.DeleteFunc(slices.Clone(o.Set), func(assignment string) bool { return slices.Contains(c.lacking[of.Name], assignment) })
	return work.Cluster{Options: o, Resume: c.Fleet.Resume, FleetID: c.Fleet.Storage.ID, FormerInventories: storage.FormerInventories}
}

// each calls do for the clusters, Forks at a time, until ctx ends.
func (c *Controller) each(ctx context.Context, clusters []fleet.Cluster, do func(i int, cluster work.Cluster)) {
	slots := make(chan struct{}, c.Forks)
	var wg sync.WaitGroup
	for i := 0; i < len(clusters) && ctx.Err() == nil; i++ {
		slots <- struct{}{}
		wg.Go(func() {
			do(i, c.cluster(clusters[i]))
			<-slots
		})
	}
	wg.Wait()
}

// Limit keeps the clusters that have one of these names or, given as KEY=VALUE, labels.
func (c *Controller) Limit(terms []string) error {
	has := func(cluster fleet.Cluster, term string) bool {
		key, value, isLabel := strings.Cut(term, "=")
		label, hasKey := cluster.Labels[key]
		hasLabel := isLabel && hasKey && label == value
		return cluster.Name == term || hasLabel
	}
	for _, term := range terms {
		if !slices.ContainsFunc(c.Fleet.Clusters, func(cluster fleet.Cluster) bool { return has(cluster, term) }) {
			return display.Errorf("--limit: no cluster has the name or label %q; write NAME or KEY=VALUE", term)
		}
	}
	if c.Limited = len(terms) > 0; c.Limited {
		c.Fleet.Clusters = slices.DeleteFunc(c.Fleet.Clusters, func(cluster fleet.Cluster) bool {
			return !slices.ContainsFunc(terms, func(term string) bool { return has(cluster, term) })
		})
	}
	return nil
}

// WriteMetrics replaces the file of --metrics. The clusters that --limit leaves out keep what it says about them.
func (c *Controller) WriteMetrics(doc *view.FleetDocument, file string) error {
	if c.Limited {
		doc = doc.WithEarlierMetrics(file, c.listed)
	}
	return doc.WriteMetrics(file)
}

// Examine returns the errors in the documents of all clusters, and those of clusters that are listed
// twice. It connects to no host. Unless trust is nil, it is asked about every file.
func (c *Controller) Examine(ctx context.Context, playbook string, trust func(file string) error) error {
	errs, masters := make([]error, len(c.Fleet.Clusters)), make([][]string, len(c.Fleet.Clusters))
	cache := &launch.LintCache{}
	c.playbook = playbook
	c.assignVariables(ctx, playbook, cache)
	var turn sync.Mutex
	haveQuestions := 0
	compiled := func(cluster string, job *launch.Job, plan *engine.Plan) error {
		turn.Lock()
		defer turn.Unlock()
		if c.Compiled != nil {
			c.Compiled(cluster, job, plan)
		}
		if !c.ChecksQuestions {
			return nil
		}
		err := job.CheckUnattended(plan)
		if err != nil {
			haveQuestions++
		}
		return err
	}
	c.each(ctx, c.Fleet.Clusters, func(i int, cluster work.Cluster) {
		cluster.LintCache = cache
		masters[i], errs[i] = examine(ctx, cluster, playbook, trust, compiled)
	})
	if ctx.Err() != nil {
		return launch.ErrInterrupted
	}
	var twice schema.Diagnostics
	owners := map[[2]string]fleet.Cluster{}
	for i, cluster := range c.Fleet.Clusters {
		for _, master := range masters[i] {
			key := [2]string{cluster.Site, master}
			if first, ok := owners[key]; ok && first.Name != cluster.Name {
				twice.Add(cluster.Pos, "cluster %q is listed twice: %q of line %d also has the master %s; remove one", cluster.Name, first.Name, first.Pos.Line, master)
				break
			}
			owners[key] = cluster
		}
	}
	err := errors.Join(twice.Err(), c.joined(errs))
	refused := slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if haveQuestions > 0 && haveQuestions == len(refused) && twice.Len() == 0 {
		return QuestionsError{err}
	}
	return err
}

// QuestionsError is an error of [Controller.Examine] that is only about confirm steps, which --yes would answer.
type QuestionsError struct{ error }

func (e QuestionsError) Unwrap() error { return e.error }

// examine compiles the documents of a cluster, and returns where its masters are.
func examine(
	ctx context.Context, of work.Cluster, playbook string, trust func(string) error, compiled func(string, *launch.Job, *engine.Plan) error,
) (masters []string, err error) {
	of.Lint, of.Terse, of.AnyVariables = true, true, playbook == "check"
	cluster := launch.New(of.Options)
	job, err := cluster.Load(ctx, playbook)
	if err != nil {
		return nil, err
	}
	plan, err := job.Compile()
	if err != nil {
		return nil, err
	}
	if err := compiled(of.Name, job, plan); err != nil {
		return nil, err
	}
	inv, _ := cluster.Inventory(ctx) // the plan is made of it
	files := slices.Clone(inv.Files)
	for name := range plan.Documents {
		files = append(files, name)
	}
	slices.Sort(files)
	for _, name := range files {
		if _, missing := os.Stat(name); trust != nil && missing == nil {
			err = errors.Join(err, trust(name))
		}
	}
	names, _ := inv.Members("masters")
	for _, name := range names {
		masters = append(masters, place(inv, name))
	}
	return masters, err
}

// place says how a host is reached. Behind different jump hosts, many have the same address.
func place(inv *schema.Inventory, name string) string {
	h, via := inv.Hosts[name], inv.SSHOf(name)
	if h.Connection == "local" {
		return "localhost:" + filepath.Clean(cmp.Or(h.Root, "/"))
	}
	text := fmt.Sprintf("%s:%d", strings.ToLower(cmp.Or(h.Address.Value, name)), cmp.Or(via.Port, 22))
	for _, jump := range via.Jump {
		text += " via " + jump.Value
	}
	return text
}

// joined returns the errors of clusters as one, each once with the names of those that have it.
func (c *Controller) joined(errs []error) error {
	const most = 20
	var order []error
	names := map[string][]string{}
	for i, err := range errs {
		if err == nil {
			continue
		}
		if names[err.Error()] == nil {
			order = append(order, err)
		}
		names[err.Error()] = append(names[err.Error()], c.Fleet.Clusters[i].Name)
	}
	if order == nil {
		return nil
	}
	all := &multierror.Error{ErrorFormat: func(errs []error) string { return errors.Join(errs...).Error() }}
	var more []string
	for i, err := range order {
		if i < most {
			all = multierror.Append(all, fmt.Errorf("cluster %s:\n%w", display.Names(names[err.Error()], 4), err))
		} else {
			more = append(more, names[err.Error()]...)
		}
	}
	if more != nil {
		all = multierror.Append(all, errors.New(display.Message("there are errors in more clusters: %s", display.Names(more, most))))
	}
	return all
}

// Rehearse tries for each cluster what a timer will need.
func (c *Controller) Rehearse(ctx context.Context, playbook string) error {
	errs := make([]error, len(c.Fleet.Clusters))
	c.each(ctx, c.Fleet.Clusters, func(i int, cluster work.Cluster) {
		if i > 0 { // once is enough for these
			cluster.Metrics, cluster.Notify = "", nil
		}
		errs[i] = cluster.Rehearse(ctx, playbook)
	})
	if ctx.Err() != nil {
		return launch.ErrInterrupted
	}
	return c.joined(errs)
}

// Check checks all clusters. It calls done after each.
func (c *Controller) Check(ctx context.Context, warn string, done func()) (*view.FleetDocument, error) {
	doc, _, err := c.survey(ctx, view.Check, done, func(cluster work.Cluster) fleet.Report { return cluster.Check(ctx, warn) })
	if err == nil {
		c.markUnproven(doc, "")
	}
	return doc, err
}

// Plan finds out what a playbook would change on all clusters. It calls done after each.
func (c *Controller) Plan(ctx context.Context, playbook string, dismiss []string, done func()) (*view.FleetDocument, error) {
	doc, found, err := c.survey(ctx, view.Plan, done, func(cluster work.Cluster) fleet.Report { return cluster.Look(ctx, playbook) })
	if err != nil {
		return nil, err
	}
	doc.Lacks = view.Lacks{}
	for i, cluster := range c.Fleet.Clusters {
		doc.Lacks.Add(cluster.Name, found[i].Report)
	}
	c.markUnproven(doc, playbook)
	c.warn(c.notePlan(playbook, found))
	return doc, c.forecast(ctx, doc, playbook, dismiss, found)
}

func (c *Controller) survey(
	ctx context.Context, command string, done func(), look func(work.Cluster) fleet.Report,
) (*view.FleetDocument, []sighting, error) {
	found := make([]sighting, len(c.Fleet.Clusters))
	c.each(ctx, c.Fleet.Clusters, func(i int, cluster work.Cluster) {
		cluster.Terse = true
		found[i] = sighting{look(cluster), cluster.Inventory, time.Now().UTC()}
		done()
	})
	if ctx.Err() != nil {
		return nil, nil, launch.ErrInterrupted
	}
	doc, known := c.document(command), c.known()
	for i, cluster := range c.Fleet.Clusters {
		earlier := known.of(cluster)
		if found[i].Expires.IsZero() { // A rollback may have brought old certificates back since it was last seen.
			if report, _, newer := c.cluster(cluster).Since(earlier.At); newer {
				found[i].remember(sighting{Report: report})
			}
		}
		found[i].remember(earlier)
		known[cluster.Name] = found[i]
		doc.Clusters = append(doc.Clusters, c.row(cluster, found[i]))
	}
	if command == view.Check {
		err := c.claim(false)
		if err == nil {
			err = write(c.knownFile(), known)
		}
		c.warn(err)
	}
	return doc, found, nil
}

// warn reports an error that makes nothing fail.
func (c *Controller) warn(err error) {
	if err != nil && c.Options.Notices != nil {
		fmt.Fprintf(c.Options.Notices, "warning: %s\n", display.Line(err.Error()))
	}
}
