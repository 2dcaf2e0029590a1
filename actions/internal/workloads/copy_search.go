package workloads

import (
	"context"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/kubeapi"
	"certbook/actions/internal/pki"
	"certbook/engine"
	"certbook/schema/display"
)

// copySearch is what find-copies and update-copies look for.
type copySearch struct {
	rotations []pki.Rotation
	extended  []pki.ChosenCA
	update    patterns // Certbook may change these objects.
	leaveOut  patterns // These objects and pods stop no stage.
}

// caCopy is a Secret or ConfigMap that has a changed CA, or a certificate that this CA has signed.
type caCopy struct {
	kubeapi.Holder
	needs   []need
	isNamed bool // The user has asked Certbook to update it.
}

// willMeet reports whether Certbook meets one of the copy's needs when that is due.
func (c caCopy) willMeet(n need) bool { return c.isNamed && n.obstacle == "" }

// dueAt returns the needs that Certbook meets once the hosts are at a stage.
func (c caCopy) dueAt(stage string) []need {
	return slices.DeleteFunc(slices.Clone(c.needs), func(n need) bool { return !c.willMeet(n) || !notAfter(n.due, stage) })
}

// selectors leave out what a cluster has most of. Kubernetes maintains the tokens and kube-root-ca.crt, and
// Helm's releases are compressed.
var selectors = map[string]string{
	kubeapi.KindSecret:    "type!=kubernetes.io/service-account-token,type!=bootstrap.kubernetes.io/token,type!=helm.sh/release.v1",
	kubeapi.KindConfigMap: "metadata.name!=kube-root-ca.crt",
}

// maintained are the other objects that Kubernetes, kubeadm or publish-rotation keep up to date.
var maintained = []string{
	"ConfigMap kube-public/cluster-info",
	"ConfigMap kube-system/" + authentication,
	"Secret kube-system/kubeadm-certs",
}

func (s copySearch) validate() error {
	if err := s.update.validate("update"); err != nil {
		return err
	}
	for _, pattern := range s.update {
		if strings.Count(pattern, "/") != 1 {
			return display.Errorf("%q names no Secret or ConfigMap; write NAMESPACE/NAME", pattern)
		}
	}
	return s.leaveOut.validate("leave_out")
}

// changedCAs returns the CAs of the search, with what this master has of them.
func (s copySearch) changedCAs(ctx context.Context, p engine.Probe) (cas []changedCA, err error) {
	_, pairs, err := ca.Survey(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, r := range s.rotations {
		own := pairs[r.Name]
		if len(own.Bundle) > 0 && !r.Fits(own.Bundle) {
			return nil, pki.ErrObsolete(own.File)
		}
		target := r.TargetIn(own.Bundle)
		r.Target = target.Text
		cas = append(cas, changedCA{name: r.Name, file: own.File, rotation: r, target: target, other: pki.FirstMember(r.Other)})
	}
	for _, chosen := range s.extended {
		own := pairs[chosen.Name]
		c := changedCA{name: chosen.Name, file: own.File, extension: chosen}
		if chosen.Is(own.Public) {
			c.extended = pki.FirstCert(own.Public)
		}
		cas = append(cas, c)
	}
	return cas, nil
}

// find returns the copies that have needs, and those that Certbook has updated for one of the CAs.
func (s copySearch) find(ctx context.Context, p engine.Probe) (copies []caCopy, err error) {
	cas, err := s.changedCAs(ctx, p)
	if err != nil {
		return nil, err
	}
	now, err := p.Now(ctx)
	if err != nil {
		return nil, err
	}
	needsOf := func(h kubeapi.Holder) (needs []need) {
		for _, c := range cas {
			needs = append(needs, c.needsOf(h, now)...)
		}
		return needs
	}
	isCopy := func(h kubeapi.Holder) bool {
		wasUpdated := h.Updated != "" && slices.ContainsFunc(cas, func(c changedCA) bool { return c.isIn(h) })
		return !slices.Contains(maintained, h.String()) && (wasUpdated || len(needsOf(h)) > 0)
	}
	for _, kind := range []string{kubeapi.KindSecret, kubeapi.KindConfigMap} {
		holders, err := kubeapi.Admin(p).FindHolders(ctx, kind, selectors[kind], isCopy)
		if err != nil {
			return nil, err
		}
		for _, h := range holders {
			c := caCopy{Holder: h, needs: needsOf(h), isNamed: s.update.match(h.ID())}
			if c.isNamed && len(c.needs) > 0 {
				if c.Holder, err = kubeapi.Admin(p).Inspect(ctx, h); err != nil {
					return nil, err
				}
				c.needs = needsOf(c.Holder)
				for i, n := range c.needs {
					c.needs[i].obstacle = n.obstacleIn(c.Holder)
				}
			}
			copies = append(copies, c)
		}
	}
	return copies, nil
}

// describe returns the finding for a need that Certbook does not meet.
func (c caCopy) describe(n need) engine.Finding {
	place := c.String() + " (" + n.block.Field + ")"
	var what, byHand string
	switch n.kind {
	case lacksTarget:
		what = display.Message("%s trusts only the %s that is to go, and stops working at the stage %s", place, n.ca.name, n.breaksAt)
		byHand = display.Message("after the stage trust, put both certificates of %s into it", n.ca.file)
	case signedByOther:
		what = display.Message("%s has a certificate from the %s that is to go, and stops working at the stage drop", place, n.ca.name)
		byHand = display.Message("after the stage sign, give it a new key and a certificate from the first CA in %s", n.ca.file)
	case trustsOther:
		what = display.Message("%s still trusts the %s that the rotation drops", place, n.ca.name)
		byHand = display.Message("put the present %s into it", n.ca.file)
	case endsEarlier:
		what = display.Message("%s has a certificate of the %s that ends on %s", place, n.ca.name, n.block.Cert.NotAfter.UTC().Format(time.DateOnly))
		byHand = display.Message("put the present %s into it", n.ca.file)
	}
	if n.obstacle != "" {
		return engine.Finding{What: what, Cure: display.Message("Certbook cannot update it, because %s; %s, and restart its pods", n.obstacle, byHand)}
	}
	return engine.Finding{What: what, Cure: display.Message("add %s to update_copies; or %s, and restart its pods", c.ID(), byHand)}
}

// requireNoneBreaks returns an error if a copy would stop working on the way to a stage.
func (s copySearch) requireNoneBreaks(copies []caCopy, stage string) error {
	var names, ids, obstacles []string
	first := stage
	for _, c := range copies {
		for _, n := range c.needs {
			if !n.breaksBy(stage) || c.willMeet(n) || s.leaveOut.match(c.ID()) {
				continue
			}
			if notAfter(n.breaksAt, first) {
				first = n.breaksAt
			}
			names = append(names, c.String())
			ids = append(ids, c.ID())
			if n.obstacle != "" {
				obstacles = append(obstacles, display.Message("Certbook cannot update %s, because %s", c.String(), n.obstacle))
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	what := display.Message("the stage %s would break copies of certificates in: %s", first, display.Names(slices.Compact(names), maxListed))
	cure := display.Message("have them updated and their pods rolled with --set 'update_copies=[%s]', "+
		"or update them yourself after --set stage=%s, or name them in leave_out",
		strings.Join(slices.Compact(slices.Sorted(slices.Values(slices.Concat(ids, s.update)))), ","), stageBefore(first))
	if len(obstacles) > 0 {
		cure = display.Message("%s; update it yourself after --set stage=%s, or name it in leave_out", obstacles[0], stageBefore(first))
	}
	return &engine.AttentionError{What: display.Message("%s; %s", what, cure)}
}

// breaksBy reports whether a copy stops working on the way to a stage unless the need is met. After the drop,
// a run that catches up on a worker breaks nothing more.
func (n need) breaksBy(stage string) bool {
	return n.breaksAt != "" && notAfter(n.breaksAt, stage) && n.ca.other.ID != ""
}

// stageBefore returns the stage before sign or drop.
func stageBefore(stage string) string { return stageOrder[slices.Index(stageOrder, stage)-1] }

// planRolling finds the pods that use an object and were created before its time. The keys of changedAt are
// the objects' String.
func (s copySearch) planRolling(ctx context.Context, p engine.Probe, r *rolling, changedAt map[string]string, mayRoll bool) error {
	if len(changedAt) == 0 {
		*r = rolling{rolled: r.rolled}
		return nil
	}
	rows, err := kubeapi.Admin(p).Fields(ctx, kubeapi.Selection{Kinds: "pods"}, ".metadata.namespace", ".metadata.name",
		references("secret.secretName", "secret", "secretRef", "secretKeyRef"),
		references("configMap.name", "configMap", "configMapRef", "configMapKeyRef"))
	if err != nil {
		return err
	}
	lastChange := map[object]string{}
	for _, row := range rows {
		user := object{row[0], row[1]}
		for kind, names := range map[string]string{kubeapi.KindSecret: row[2], kubeapi.KindConfigMap: row[3]} {
			for name := range strings.FieldsSeq(names) {
				used := kubeapi.Holder{Kind: kind, Namespace: user.namespace, Name: name}
				lastChange[user] = max(lastChange[user], changedAt[used.String()])
			}
		}
	}
	olderThan := func(one pod) string {
		if since := lastChange[object{one.owner.namespace, one.name}]; one.created < since {
			return since
		}
		return ""
	}
	return r.plan(ctx, p, podChoice{olderThan: olderThan, mayRoll: func(workload) bool { return mayRoll }, leaveOut: s.leaveOut})
}

// references returns one column with the names of all Secrets, or all ConfigMaps, that a pod uses. The arguments
// are what the API calls such a reference in a volume, a projected volume, envFrom and env.
func references(volume, projected, envFrom, env string) string {
	paths := []string{".spec.volumes[*]." + volume, ".spec.volumes[*].projected.sources[*]." + projected + ".name"}
	for _, containers := range []string{".spec.containers[*]", ".spec.initContainers[*]"} {
		paths = append(paths, containers+".envFrom[*]."+envFrom+".name", containers+".env[*].valueFrom."+env+".name")
	}
	return strings.Join(paths, `}{" "}{`)
}

// afterAllPods stands for the time of a change that is yet to be made.
const afterAllPods = "9999-12-31T23:59:59Z"
