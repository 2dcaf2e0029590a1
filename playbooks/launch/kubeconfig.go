package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"certbook/actions/access"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// kubeconfigPlaybook has the one step of Kubeconfig, so that the log says who got which certificate.
const kubeconfigPlaybook = `version: 1
name: kubeconfig
plays:
  - {name: kubeconfig, hosts: masters, on_failure: stop, steps: [{id: kubeconfig, action: update-kubeconfig}]}
`

// Kubeconfig updates or issues a kubeconfig on the controller, with the first master that can. It
// locks no host. If there is nothing to change, or with plan, it writes no log, and the result is that
// of a plan.
func (c *Cluster) Kubeconfig(ctx context.Context, request access.Request, plan bool) (*Result, error) {
	if err := request.Validate(); err != nil {
		return nil, usageError{err}
	}
	j, err := c.kubeconfigJob(ctx, request)
	if err != nil {
		return nil, err
	}
	compiled, err := j.Compile()
	if err != nil {
		return nil, err
	}
	var failed []*Result
	for _, master := range compiled.Plays[0].Hosts() {
		j.docs.limit = hostsOf("--limit", master)
		r, err := j.Check(ctx, "", Control{})
		if err != nil || r.Outcome == Interrupted || errors.As(r.Err, new(access.FileError)) {
			return r, err
		}
		if !r.Outcome.OK() {
			failed = append(failed, r)
			continue
		}
		for _, f := range failed {
			fmt.Fprintf(c.opt.Notices, "warning: %s\n", display.Line(f.Err.Error()))
		}
		if plan || r.Outcome != Due {
			return r, nil
		}
		return j.Run(ctx, Control{})
	}
	return failed[max(0, slices.IndexFunc(failed, func(r *Result) bool { return r.Outcome != Offline }))], nil
}

func (c *Cluster) kubeconfigJob(ctx context.Context, request access.Request) (_ *Job, err error) {
	j := &Job{cluster: c, docs: &loaded{limit: c.opt.Selection()}, aside: true}
	if j.docs.inventory, err = c.Inventory(ctx); err != nil {
		return nil, usageError{err}
	}
	if j.docs.playbook, err = schema.ParsePlaybook(&schema.Source{Name: "<kubeconfig.yaml>", Data: []byte(kubeconfigPlaybook)}); err != nil {
		return nil, err
	}
	c.explain(j.docs.inventory, j.docs.playbook.Plays[0].Hosts)
	if j.origin.Invocation, err = c.opt.invocation(access.Playbook); err != nil {
		return nil, err
	}
	if j.origin.Invocation.Cluster, err = c.opt.name(j.docs.inventory); err != nil {
		return nil, err
	}
	request.Cluster = j.origin.Invocation.Cluster
	if flags := j.Scope().Complete(advice.Check()).Flags; flags != "" {
		request.Flags = " " + string(flags)
	}
	j.docs.plugins = engine.Registry{"update-kubeconfig": access.Spec(request)}
	j.key, err = c.signKey(ctx)
	return j, err
}

// notKubeconfig returns an error for a run of Kubeconfig, which Resume and Rollback cannot continue.
func (c *Cluster) notKubeconfig(name string) error {
	run, err := c.runs().Run(name)
	if name == "" || err != nil || run.Origin.Invocation == nil || run.Origin.Invocation.Playbook != access.Playbook {
		return nil
	}
	return display.Errorf("run %s was 'certbook kubeconfig', which changes no host; run that again, or copy back FILE.certbook-TIME, which is beside the kubeconfig", run.ID)
}

// OutdatedKubeconfig returns the kubeconfig of this machine's user if it lacks what the masters have
// after a run, and the command that updates it. Otherwise both are "".
func (j *Job) OutdatedKubeconfig(r *Result) (file, command string) {
	file, master := access.Outdated(access.OwnFiles(), r.Report)
	if file == "" {
		return "", ""
	}
	update := advice.Advice{Verb: advice.VerbKubeconfig}
	if j.cluster.opt.Limit != "" { // the others may not have it
		update.Limit = master
	}
	return file, j.Scope().Complete(update).Command()
}
