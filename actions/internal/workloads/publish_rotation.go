package workloads

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/rotate"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// publishRotation brings a stage of a rotation to the holders inside the cluster.
type publishRotation struct {
	Rotations []pki.Rotation  `yaml:"rotations" required:"true" examples:"[[{name: ca, from: m1}]]" doc:"the output rotations of plan-rotation"`
	Stage     string          `yaml:"stage" required:"true" enum:"trust|sign|drop" doc:"the stage that all masters have reached"`
	Within    schema.Duration `yaml:"within" default:"3m" doc:"how long to wait until the control plane has handed on what pods get"`
}

// PublishRotationSpec describes the action publish-rotation.
func PublishRotationSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &publishRotation{} },
		Verb:    "change",
		Object:  "object",
		Summary: "bring a stage of a rotation to cluster-info, aggregated APIs and new pods",
		Doc: `Changes the CAs in cluster-info. With drop, it removes the old ones from the ConfigMap
extension-apiserver-authentication, to which API servers only ever add. It waits until
that has the new CAs, and so has what pods mount in every namespace.

For sa, service accounts get new token Secrets where pods still use those. With drop,
the older Secrets get a token of the new key.

Then it notes the time in the ConfigMap kube-system/certbook-rotation, for roll-pods.`,
		Example: rotate.Example + `
- id: published
  action: publish-rotation
  once: true
  with: {rotations: "${steps.course.rotations}", stage: trust}`,
	}
}

var _ engine.Applier = (*publishRotation)(nil)

// The record of rotations in the cluster has, for each pair, the keys that new pods get, and since when.
const record = "certbook-rotation"

// sinceOf returns the key of that time. The CAs share one.
func sinceOf(name string) string {
	if name == pki.SA {
		return "sa-since"
	}
	return "ca-since"
}

const authentication = "extension-apiserver-authentication"

// authenticationKeys says where that ConfigMap has each CA.
var authenticationKeys = map[string]string{pki.ClusterCA: "client-ca-file", pki.FrontProxyCA: "requestheader-client-ca-file"}

// handed is a pair of this master that pods get, directly or in effect.
type handed struct {
	name    string
	bundle  pki.Bundle
	target  pki.Member
	pending bool // in a plan: an earlier step would change it
}

// state returns what pods get, and what they got before any rotation.
func (h handed) state() (now, initial string) {
	old, fresh, both := h.bundle.Rotation()
	switch {
	case !both && h.target.Rotated():
		return h.target.ID, ""
	case !both:
		return h.target.ID, h.target.ID
	case h.name == pki.SA:
		return h.target.ID, old.ID
	}
	return old.ID + " " + fresh.ID, old.ID
}

// publication is what is left to do in the cluster.
type publication struct {
	layout  kube.Layout
	pairs   []handed
	record  configMap
	stale   bool                 // the record is
	patches map[string]configMap // by NAMESPACE/NAME
	tokens  []object             // Secrets whose token the key that is gone has signed
}

func (a *publishRotation) look(ctx context.Context, p engine.Probe) (pub publication, err error) {
	var pairs map[string]ca.Pair
	if pub.layout, pairs, err = ca.Survey(ctx, p); err != nil {
		return pub, err
	}
	if pub.record, err = getConfigMap(ctx, p, "kube-system", record); err != nil {
		return pub, err
	}
	pub.patches = map[string]configMap{}
	for _, r := range a.Rotations {
		own := pairs[r.Name]
		if r.Name == pki.EtcdCA {
			continue
		}
		file, _ := pub.layout.File(own.File)
		h := handed{name: r.Name, bundle: own.Bundle, pending: file.Pending}
		h.target = r.TargetIn(own.Bundle)
		now, initial := h.state()
		noted, known := pub.record.Data[r.Name]
		pub.pairs, pub.stale = append(pub.pairs, h), pub.stale || h.pending || known && noted != now || !known && initial != now
		if !h.pending {
			err = errors.Join(err, a.patch(ctx, p, h, &pub))
		}
	}
	return pub, err
}

// patch finds the objects that must be changed for a pair.
func (a *publishRotation) patch(ctx context.Context, p engine.Probe, h handed, pub *publication) (err error) {
	if h.name == pki.SA {
		if a.Stage == pki.StageDrop {
			pub.tokens, err = oldTokens(ctx, p, pub.record.Data[sinceOf(pki.SA)], h.target)
		}
		return err
	}
	change := func(namespace, name, key string, edit func(string) string) error {
		m, known := pub.patches[namespace+"/"+name]
		if !known {
			if m, err = getConfigMap(ctx, p, namespace, name); err != nil {
				return err
			}
		}
		if fresh := edit(m.Data[key]); fresh != m.Data[key] {
			m.Data[key] = fresh
			pub.patches[namespace+"/"+name] = m
		}
		return nil
	}
	restage := func(text string) string {
		b := pki.ParseBundle([]byte(text))
		if fresh := pki.Staged(b, h.target, a.Stage).String(); (pki.Rotation{Target: h.target.Text}).Concerns(b) && fresh != b.String() {
			return fresh
		}
		return text
	}
	if h.name == pki.ClusterCA {
		err = change("kube-public", "cluster-info", "kubeconfig", func(config string) string {
			for _, old := range ca.EmbeddedCAs([]byte(config)) {
				config = strings.ReplaceAll(config, ca.InBase64(old), ca.InBase64([]byte(restage(string(old)))))
			}
			return config
		})
	}
	if err == nil && a.Stage == pki.StageDrop {
		err = change("kube-system", authentication, authenticationKeys[h.name], restage)
	}
	return err
}

// Check implements engine.Action.
func (a *publishRotation) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	if noCluster(p) {
		return res, nil
	}
	pub, err := a.look(ctx, p)
	add := func(subject, to string) {
		res.Changes = append(res.Changes, engine.Change{Subject: subject, From: "at an earlier stage", To: to, Cost: node.KeepsAPI(time.Second)})
	}
	for _, name := range slices.Sorted(maps.Keys(pub.patches)) {
		add("ConfigMap "+name, "with the CAs of the masters")
	}
	for _, s := range pub.tokens {
		add("Secret "+s.String(), "with a token of the key that remains")
	}
	if pub.stale {
		add("ConfigMap kube-system/"+record, "says since when new pods get the masters' keys")
	}
	return res, err
}

// Apply implements engine.Applier.
func (a *publishRotation) Apply(ctx context.Context, h engine.Host) error {
	pub, err := a.look(ctx, h)
	if err != nil {
		return err
	}
	for id, m := range pub.patches {
		namespace, name, _ := strings.Cut(id, "/")
		if err := patchConfigMap(ctx, h, namespace, name, m); err != nil {
			return err
		}
	}
	data := map[string]string{}
	maps.Copy(data, pub.record.Data)
	for _, published := range pub.pairs {
		if err := errors.Join(signAgain(ctx, h, pub.tokens, published.target), a.await(ctx, h, published, pub)); err != nil {
			return err
		}
		data[published.name], _ = published.state()
	}
	if !pub.stale {
		return nil
	}
	now, err := h.Now(ctx)
	if err != nil {
		return err
	}
	data[sinceOf(pub.pairs[0].name)] = now.UTC().Format(time.RFC3339)
	body, _ := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]string{"name": record}, "data": data}) // texts only
	verb := "replace"
	if pub.record.Metadata.Version == "" {
		verb = "create"
	}
	write := kubectl(h, verb, "--namespace=kube-system", "--validate=false", "-f", "-")
	write.Stdin, write.Purpose = body, "write the ConfigMap "+record
	_, err = h.Exec(ctx, write)
	return err
}

// await waits until new pods get what the masters have.
func (a *publishRotation) await(ctx context.Context, h engine.Host, published handed, pub publication) error {
	ctx, cancel := context.WithTimeout(ctx, a.Within.Std())
	defer cancel()
	if published.name == pki.SA {
		if v, _ := pub.layout.Version(); !pub.stale || v.Has(kube.BoundTokens) {
			return nil
		}
		return newTokenSecrets(ctx, h)
	}
	return node.Poll(ctx, time.Second, func(ctx context.Context) (bool, string, error) {
		behind, err := a.behind(ctx, h, published)
		if err != nil { // the API server behind the load balancer may be starting
			return false, err.Error(), nil
		}
		return len(behind) == 0, display.Message("these do not have the CAs of the masters yet: %s", display.Names(behind, node.MaxNamed)), nil
	})
}

// behind returns the objects from which pods would get other CAs than the masters have.
func (a *publishRotation) behind(ctx context.Context, p engine.Probe, published handed) (names []string, err error) {
	_, open := published.bundle.Relative(published.target)
	judge := func(name, text string) {
		b := pki.ParseBundle([]byte(text))
		if _, both := b.Relative(published.target); both != open || both && b.Index(published.target.ID) < 0 {
			names = append(names, name)
		}
	}
	m, err := getConfigMap(ctx, p, "kube-system", authentication)
	if text := m.Data[authenticationKeys[published.name]]; text != "" {
		judge("kube-system/"+authentication, text)
	}
	if err != nil || published.name != pki.ClusterCA {
		return names, err
	}
	for _, kind := range [][]string{{"configmaps", "--field-selector=metadata.name=kube-root-ca.crt"}, {"secrets", tokenSecrets}} {
		rows, err := distinct(ctx, p, kind, "ca.crt")
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			if text, err := base64.StdEncoding.DecodeString(row[2]); err == nil {
				row[2] = string(text)
			}
			if row[2] != "" {
				judge(row[0]+"/"+row[1], row[2])
			}
		}
	}
	return names, nil
}
