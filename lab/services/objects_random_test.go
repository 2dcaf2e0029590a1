//go:build full

package services

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

var objectSeeds = flag.Int("object-seeds", 8, "how many seeds TestRandomManifests tries")

// TestRandomManifests lets the API server judge kube-object. Each object has a twin, which gets the same manifest by a
// real server-side apply. That gives it what the manifest names, and changes nothing else. An update then removes what
// is null. So the two must be alike after the step. After the rollback, the object must be as before.
func TestRandomManifests(t *testing.T) {
	tree := kubeadm.Layout(t, kubeadm.Options{Version: kubeadm.Usual, ECDSA: true, Endpoint: "-"})
	api := tree.StartAPI(t, kubeadm.Usual, dualStack)
	s := newObjectSite(t, api, tree.CertFile("super-admin.conf"))
	s.defineReleases()
	s.kubectl("create namespace twins")
	for seed := range uint64(*objectSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			tryRandomManifests(newObjectSite(t, api, s.admin), seed)
		})
	}
}

const dualStack = "--service-cluster-ip-range=10.96.0.0/20,fd00:10:96::/112"

// defineReleases adds a custom resource that stores any values, as that of a chart does.
func (s objectSite) defineReleases() {
	s.apply(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: releases.example.org},
spec: {group: example.org, scope: Namespaced, names: {kind: Release, plural: releases}, versions: [{name: v1, served: true,
storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`)
	s.kubectl("wait --for=condition=established --timeout=1m crd/releases.example.org")
	s.sh("rm -rf .kube") // kubectl has cached the kinds.
}

// trial is an object and the manifest for it.
type trial struct {
	kind
	name             string
	manifest, before mapping
}

func tryRandomManifests(s objectSite, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	var trials []trial
	var steps []string
	for i, k := range randomKinds {
		tr := s.prepareTrial(random, k, fmt.Sprintf("seed%d-%d", seed, i))
		s.t.Logf("before: %s\nmanifest: %s", asJSON(s.t, tr.before), asJSON(s.t, tr.manifest))
		trials = append(trials, tr)
		steps = append(steps, "manifest: "+asJSON(s.t, tr.manifest))
	}
	s.book("hosts: e1", steps...)
	out := s.certbook(0, runBook)
	for _, tr := range trials {
		want, got := s.content(tr, "twins"), s.content(tr, "default")
		require.Equal(s.t, withoutChance("", want), withoutChance("", got), "%s %s after the step", tr.kind.name, tr.name)
	}
	s.certbook(0, "rollback --yes "+runID(out))
	for _, tr := range trials {
		require.Equal(s.t, tr.before, s.content(tr, "default"), "%s %s after the rollback", tr.kind.name, tr.name)
	}
}

// prepareTrial creates an object and its twin, unless the step is to do that. It then draws manifests until the API
// server accepts one for the twin.
func (s objectSite) prepareTrial(random *rand.Rand, k kind, name string) trial {
	tr := trial{kind: k, name: name}
	isNew := random.IntN(6) == 0
	if !isNew {
		old := asJSON(s.t, draw{random, true}.object(k, name))
		for _, namespace := range []string{"default", "twins"} {
			require.NoError(s.t, s.api.Send("POST", k.path(namespace), old))
		}
		tr.before = s.content(tr, "default")
	}
	var refusal string
	for range 20 {
		tr.manifest = draw{random, isNew}.object(k, name)
		s.put("twin.json", asJSON(s.t, tr.manifest))
		var code int
		code, refusal = s.try(s.kubectlLine("apply -n twins --server-side --force-conflicts -f twin.json"))
		if code == 0 {
			s.removeNullsFromTwin(tr)
			return tr
		}
	}
	s.t.Fatalf("the API server accepts no manifest for a %s: %s", k.name, refusal)
	return tr
}

// removeNullsFromTwin does what a server-side apply leaves undone.
func (s objectSite) removeNullsFromTwin(tr trial) {
	twin := s.content(tr, "twins")
	for name, value := range tr.manifest {
		removeNulls(twin, mapping{name: value}, tr.kind.name == "Release" && name != "metadata")
	}
	removeNulls(twin["data"], tr.manifest["stringData"], false)
	var stored mapping
	require.NoError(s.t, s.api.Get(tr.path("twins")+"/"+tr.name, &stored))
	twin["metadata"].(mapping)["resourceVersion"] = stored["metadata"].(mapping)["resourceVersion"]
	require.NoError(s.t, s.api.Send("PUT", tr.path("twins")+"/"+tr.name, asJSON(s.t, twin)))
}

// removeNulls removes the fields of an object that are null in a manifest. A custom resource stores the null instead.
func removeNulls(object, manifest any, storesNulls bool) {
	switch object := object.(type) {
	case mapping:
		named, _ := manifest.(mapping)
		for name, value := range named {
			switch {
			case value != nil:
				removeNulls(object[name], value, storesNulls)
			case storesNulls && object[name] != nil:
				object[name] = nil
			case !storesNulls:
				delete(object, name)
			}
		}
	case []any:
		items, _ := manifest.([]any)
		for _, item := range object {
			for _, named := range items {
				if name := nameOf(item); name != "" && name == nameOf(named) && !storesNulls {
					removeNulls(item, named, false)
				}
			}
		}
	}
}

func nameOf(item any) string {
	fields, _ := item.(mapping)
	name, _ := fields["name"].(string)
	return name
}

// content returns an object without what the API server maintains, or nil if there is none.
func (s objectSite) content(tr trial, namespace string) (object mapping) {
	if err := s.api.Get(tr.path(namespace)+"/"+tr.name, &object); err != nil {
		require.ErrorContains(s.t, err, "404 Not Found")
		return nil
	}
	for _, field := range []string{"creationTimestamp", "generation", "managedFields", "namespace", "resourceVersion", "uid"} {
		delete(object["metadata"].(mapping), field)
	}
	return object
}

// withoutChance hides what differs between twins: the values that the API server allocates, and the order of the items
// that it merges. kube-object keeps their old order on purpose.
func withoutChance(field string, value any) any {
	switch value := value.(type) {
	case mapping:
		result := mapping{}
		for name, inner := range value {
			result[name] = withoutChance(name, inner)
		}
		return result
	case []any:
		items := []any{}
		for _, item := range value {
			items = append(items, withoutChance(field, item))
		}
		if slices.Contains([]string{"containers", "env", "ports"}, field) {
			slices.SortFunc(items, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		}
		return items
	}
	if slices.Contains([]string{"clusterIP", "clusterIPs", "nodePort", "healthCheckNodePort"}, field) {
		return "allocated"
	}
	return value
}

func asJSON(t *testing.T, value any) string {
	text, err := json.Marshal(value)
	require.NoError(t, err)
	return string(text)
}

type mapping = map[string]any

// kind says how the objects of one kind are drawn.
type kind struct {
	apiVersion, name string
	fields           func(draw) mapping
}

func (k kind) path(namespace string) string {
	group := "/apis/" + k.apiVersion
	if k.apiVersion == "v1" {
		group = "/api/v1"
	}
	return group + "/namespaces/" + namespace + "/" + strings.ToLower(k.name) + "s"
}

var randomKinds = []kind{
	{"v1", "ConfigMap", func(d draw) mapping { return d.some(mapping{"data": d.texts()}) }},
	{"v1", "Secret", func(d draw) mapping { return d.some(mapping{"stringData": d.texts()}) }},
	{"v1", "Service", draw.service},
	{"v1", "Service", draw.service},
	{"apps/v1", "Deployment", draw.deployment},
	{"rbac.authorization.k8s.io/v1", "Role", draw.role},
	{"example.org/v1", "Release", draw.release},
	{"example.org/v1", "Release", draw.release},
	{"example.org/v1", "Release", draw.release},
}

// draw makes random objects and manifests.
type draw struct {
	*rand.Rand
	isWhole bool // The result has all required fields, and a built-in object gets no null.
}

func (d draw) object(k kind, name string) mapping {
	object := k.fields(d)
	object["apiVersion"], object["kind"] = k.apiVersion, k.name
	object["metadata"] = with(d.some(mapping{"annotations": d.texts()}), mapping{"name": name})
	return object
}

func (d draw) oneOf(values ...any) any { return values[d.IntN(len(values))] }

// some leaves out some fields, and sets others to null.
func (d draw) some(fields mapping) mapping {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch chance := d.IntN(10); {
		case chance < 4:
			delete(fields, name)
		case chance == 4 && !d.isWhole:
			fields[name] = nil
		}
	}
	return fields
}

func with(fields, more mapping) mapping {
	maps.Copy(fields, more)
	return fields
}

// list returns some of the items in a random order. It has at least one if the whole object needs that.
func (d draw) list(isRequired bool, items ...any) []any {
	d.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	count := d.IntN(len(items) + 1)
	if isRequired && d.isWhole {
		count = max(count, 1)
	}
	return items[:count]
}

func (d draw) text() any { return d.oneOf("", "one", "two") }

func (d draw) texts() mapping { return d.some(mapping{"a": d.text(), "b": d.text(), "c": d.text()}) }

// selector returns a mapping that the API server replaces as a whole. So a manifest must name all its keys.
func (d draw) selector() mapping {
	if d.isWhole {
		return d.texts()
	}
	return with(mapping{"a": nil, "b": nil, "c": nil}, d.texts())
}

func (d draw) service() mapping {
	port := func(name string, number int, protocol string) any {
		return with(d.some(mapping{"targetPort": d.oneOf(0, 8080, "web")}), mapping{"name": name, "port": number, "protocol": protocol})
	}
	spec := d.some(mapping{
		"type":                     d.oneOf("ClusterIP", "NodePort", "LoadBalancer"),
		"ipFamilyPolicy":           d.oneOf("SingleStack", "PreferDualStack", "RequireDualStack"),
		"publishNotReadyAddresses": d.oneOf(false, true),
		"externalIPs":              d.list(false, "192.0.2.1", "192.0.2.2"),
		"selector":                 d.selector(),
	})
	if spec["type"] == "LoadBalancer" {
		spec["externalTrafficPolicy"] = d.oneOf("Cluster", "Local")
	}
	spec["ports"] = d.list(true, port("web", 80, "TCP"), port("dns", 53, "UDP"), port("dns-tcp", 53, "TCP"))
	return mapping{"spec": spec}
}

func (d draw) deployment() mapping {
	variable := func(name string) any { return with(d.some(mapping{"value": d.text()}), mapping{"name": name}) }
	container := func(name string) any {
		return with(d.some(mapping{
			"args":      d.list(false, "a", "b", ""),
			"env":       d.list(false, variable("A"), variable("B"), variable("C")),
			"resources": d.some(mapping{"limits": d.some(mapping{"cpu": d.oneOf("1", "2")})}),
			"stdin":     d.oneOf(false, true),
		}), mapping{"name": name, "image": d.oneOf("app:1", "app:2")})
	}
	pod := d.some(mapping{
		"hostPID":         d.oneOf(false, true),
		"nodeSelector":    d.selector(),
		"securityContext": d.some(mapping{"runAsNonRoot": d.oneOf(false, true)}),
		"tolerations":     d.list(false, mapping{"key": "a"}, mapping{"key": "b", "effect": "NoSchedule"}),
	})
	pod["containers"] = d.list(true, container("app"), container("proxy"))
	spec := d.some(mapping{"replicas": d.oneOf(0, 2), "paused": d.oneOf(false, true), "minReadySeconds": d.oneOf(0, 5)})
	template := mapping{"spec": pod}
	if d.isWhole {
		labels := mapping{"app": "web"}
		spec["selector"], template["metadata"] = mapping{"matchLabels": labels}, mapping{"labels": labels}
	}
	return mapping{"spec": with(spec, mapping{"template": template})}
}

func (d draw) role() mapping {
	rule := func(resource string) any {
		return mapping{"apiGroups": []any{""}, "resources": []any{resource}, "verbs": []any{"get"}, "resourceNames": d.list(false, "a", "b")}
	}
	return d.some(mapping{"rules": d.list(false, rule("pods"), rule("secrets"))})
}

func (d draw) release() mapping {
	d.isWhole = false
	return with(d.some(mapping{"extra": d.value(1)}), mapping{"spec": d.values(2)})
}

func (d draw) values(depth int) mapping {
	return d.some(mapping{"a": d.value(depth), "b/~": d.value(depth), "c": d.value(depth)})
}

// value returns any JSON.
func (d draw) value(depth int) any {
	if depth == 0 {
		return d.oneOf(nil, nil, false, true, 0, 7, "", "text", mapping{}, []any{})
	}
	item := func(name string) any { return with(d.values(depth-1), mapping{"name": name}) }
	return d.oneOf(d.value(0), d.values(depth-1), d.values(depth-1), d.list(false, d.value(depth-1), nil), d.list(false, item("x"), item("y")))
}
