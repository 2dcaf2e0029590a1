package fields

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

func parse(t *testing.T, text string) Object {
	t.Helper()
	var object Object
	require.NoError(t, yaml.Unmarshal([]byte(text), &object))
	MarkNulls(object)
	return object
}

func names(paths []Path) string { return fmt.Sprint(paths) }

// managedBy returns the metadata of an object in which a manager has some fields.
func managedBy(manager, set string) string {
	return "metadata: {managedFields: [{manager: " + manager + ", fieldsV1: " + set + "}]}"
}

func TestUndo(t *testing.T) {
	for name, c := range map[string]struct{ before, after, now, want, conflicts string }{
		"other fields stay": {
			"{data: {a: 1, b: 1}}", "{data: {a: 2, b: 1}}", "{data: {a: 2, b: 3, c: 1}}", "{data: {a: 1, b: 3, c: 1}}", "[]",
		},
		"the same field":      {"{data: {a: 1}}", "{data: {a: 2}}", "{data: {a: 3}}", "{data: {a: 1}}", "[data.a]"},
		"a removed field":     {"{data: {a: 1}}", "{data: {a: 2}}", "{}", "{data: {a: 1}}", "[data.a]"},
		"already undone":      {"{a: 1, b: 1}", "{a: 2, b: 2}", "{a: 1, b: 2}", "{a: 1, b: 1}", "[]"},
		"a new mapping":       {"{x: 1}", "{x: 1, labels: {a: 1}}", "{x: 2, labels: {a: 1}}", "{x: 2}", "[]"},
		"a shared mapping":    {"{}", "{labels: {a: 1}}", "{labels: {a: 1, b: 1}}", "{labels: {b: 1}}", "[]"},
		"an update of status": {"{a: 1, status: {n: 1}}", "{a: 2, status: {n: 1}}", "{a: 2, status: {n: 2}}", "{a: 1, status: {n: 2}}", "[]"},
		"the server's fields": {
			"{a: 1, metadata: {generation: 1}}", "{a: 2, metadata: {generation: 2}}", "{a: 2, metadata: {generation: 3}}", "{a: 1, metadata: {}}", "[]",
		},
		"a later release": {
			"{containers: [{name: app, image: one}]}",
			"{containers: [{name: app, image: one, env: [{name: A}]}]}",
			"{containers: [{name: new}, {name: app, image: two, env: [{name: A}, {name: B}]}]}",
			"{containers: [{name: new}, {name: app, image: two, env: [{name: B}]}]}", "[]",
		},
		"a changed new container": {
			"{containers: [{name: a}]}", "{containers: [{name: a}, {name: b}]}", "{containers: [{name: a}, {name: b, image: x}]}",
			"{containers: [{name: a}]}", "[containers[b]]",
		},
		"a removed item gets its place back": {
			"{l: [{name: a}, {name: b}, {name: c}]}", "{l: [{name: a}, {name: c}]}", "{l: [{name: a}, {name: c}, {name: d}]}",
			"{l: [{name: a}, {name: b}, {name: c}, {name: d}]}", "[]",
		},
		"one port for two protocols": {
			"{ports: [{port: 53, protocol: TCP, to: 1}, {port: 53, protocol: UDP, to: 1}]}",
			"{ports: [{port: 53, protocol: TCP, to: 2}, {port: 53, protocol: UDP, to: 1}]}",
			"{ports: [{port: 53, protocol: TCP, to: 2}, {port: 53, protocol: UDP, to: 3}]}",
			"{ports: [{port: 53, protocol: TCP, to: 1}, {port: 53, protocol: UDP, to: 3}]}", "[]",
		},
		"arguments are one field": {"{args: [a]}", "{args: [a, b]}", "{args: [a, b, c]}", "{args: [a]}", "[args]"},
		"finalizers are a set":    {"{finalizers: [a]}", "{finalizers: [a, b]}", "{finalizers: [a, b, c]}", "{finalizers: [a, c]}", "[]"},
		"an untouched null":       {"{a: 1, z: null}", "{a: 2, z: null}", "{a: 2, b: 1, z: null}", "{a: 1, b: 1, z: null}", "[]"},
		"written nulls":           {"{a: 1, z: null}", "{a: null, y: null, z: 1}", "{a: null, b: 1, y: null, z: 1}", "{a: 1, b: 1, z: null}", "[]"},
		"deleted by somebody":     {"{a: 1}", "{a: 2}", "", "{a: 1}", "[]"},

		"created":                {"", "{a: 1}", "{a: 1, status: {n: 1}}", "", "[]"},
		"created and extended":   {"", "{a: 1}", "{a: 1, b: 1}", "", "[b]"},
		"created and deleted":    {"", "{a: 1}", "", "", "[]"},
		"extended by a person":   {"", "{a: 1}", "{a: 1, b: 1, " + managedBy("kubectl", "{'f:b': {}}") + "}", "", "[b]"},
		"deleted":                {"{a: 1}", "", "", "{a: 1}", "[]"},
		"deleted and made anew":  {"{a: 1}", "", "{a: 2}", "{a: 1}", "[a]"},
		"deleted and made alike": {"{a: 1}", "", "{a: 1}", "{a: 1}", "[]"},
		"adopted by an operator": {"", "{a: 1, metadata: {}}", "{a: 1, metadata: {finalizers: [example.com/clean]}}", "", "[]"},
		"an omitted null":        {"", "{a: 1, time: null}", "{a: 1}", "", "[]"},
		"a used token":           {"", "{a: 1}", "{a: 1, used: today, " + managedBy("kube-apiserver", "{'f:used': {}}") + "}", "", "[]"},
		"completed by the control plane": {
			"", "{a: 1}", "{a: 1, revision: 1, node: m1, " + managedBy("kube-controller-manager", "{'f:revision': {}}") + "}", "", "[]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			before, after, now := parse(t, c.before), parse(t, c.after), parse(t, c.now)
			if Get(now, "metadata", "managedFields") != nil {
				after["metadata"] = Object{}
			}
			restored, conflicts := Undo(before, after, now)
			require.Equal(t, parse(t, c.want), restored)
			require.Equal(t, c.conflicts, names(conflicts))
		})
	}
	_, conflicts := Undo(Object{"a": 1}, Object{"a": 2}, nil)
	require.Equal(t, []Path{{}}, conflicts, "the deletion of the whole object is a conflict")
}

// TestUndoKeepsOtherKeys lets the run and somebody else change random keys, but never the same one.
func TestUndoKeepsOtherKeys(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	values := []any{nil, "a", "b"}
	for range 500 {
		before, after, now, want := Object{"kind": "x"}, Object{"kind": "x"}, Object{"kind": "x"}, Object{"kind": "x"}
		for key := range 6 {
			path := Path{fmt.Sprint("part", key%2), fmt.Sprint("key", key)}
			old, changed := values[random.IntN(3)], values[random.IntN(3)]
			before, now = With(before, path, old), With(now, path, changed)
			if isByRun := random.IntN(2) == 0; isByRun {
				after, want = With(after, path, changed), With(want, path, old)
			} else {
				after, want = With(after, path, old), With(want, path, changed)
			}
		}
		restored, conflicts := Undo(before, after, now)
		require.Empty(t, conflicts)
		for _, d := range Differences(want, restored) {
			require.Empty(t, d.Old, d.Path) // An empty mapping is as good as none.
			require.Empty(t, d.New, d.Path)
		}
	}
}

func TestMergePatch(t *testing.T) {
	old := parse(t, "{same: 1, gone: 1, inner: {same: 1, gone: 1, n: 1}, list: [1]}")
	changed := parse(t, "{same: 1, new: {}, inner: {same: 1, n: 2}, list: [1, 2]}")
	patch := MergePatch(old, changed)
	require.Equal(t, Object{"gone": nil, "new": Object{}, "inner": Object{"gone": nil, "n": 2}, "list": []any{1, 2}}, patch)
	require.False(t, HasNull(patch), "a removal is no null")
}

func TestJSONPatch(t *testing.T) {
	old, changed := parse(t, "{same: null, a/~: 1, spec: {l: [1]}}"), parse(t, "{same: null, spec: {l: [{x: null}]}}")
	require.True(t, HasNull(MergePatch(old, changed)))
	text, err := json.Marshal(JSONPatch(old, changed))
	require.NoError(t, err)
	require.JSONEq(t, `[{"op": "add", "path": "/a~1~0", "value": null}, {"op": "remove", "path": "/a~1~0"},
		{"op": "add", "path": "/spec", "value": {"l": [{"x": null}]}}]`, string(text))
}

func TestWhatAManifestClearsIsNoLoss(t *testing.T) {
	old := parse(t, "{paused: true, n: 1, args: [a], selector: {a: 1}, gone: {a: 1}, l: [1], c: [{name: a, tty: true, x: 1}]}")
	changed := parse(t, "{l: null, c: [{name: a}]}")
	manifest := parse(t, "{paused: false, n: 0, args: [], selector: {}, gone: null, l: null, c: [{name: a, tty: false}]}")
	require.Equal(t, "[c[a].x]", names(Removed(old, changed, manifest)))
}

func TestDropped(t *testing.T) {
	for name, c := range map[string]struct{ now, applied, manifest, want string }{
		"another key":          {"{s: {a: 1}}", "{s: {b: 1}}", "{s: {b: 1}}", "[s.a]"},
		"an empty mapping":     {"{s: {a: 1}}", "{}", "{s: {}}", "[s.a]"},
		"a list in a mapping":  {"{s: {l: [{name: a}]}}", "{s: {b: 1}}", "{s: {b: 1}}", "[s.l]"},
		"in an item":           {"{c: [{name: a, s: {a: 1}}]}", "{c: [{name: a, s: {b: 1}}]}", "{c: [{name: a, s: {b: 1}}]}", "[c[a].s.a]"},
		"named keys":           {"{s: {a: 1, b: true}}", "{s: {}}", "{s: {a: null, b: false}}", "[]"},
		"a null for them all":  {"{s: {a: 1}}", "{}", "{s: null}", "[]"},
		"the items of a list":  {"{l: [{name: a}], args: [a]}", "{l: [{name: b}]}", "{l: [{name: b}], args: []}", "[]"},
		"what is not the spec": {"{status: {a: 1}, metadata: {uid: 1}}", "{}", "{status: {}, metadata: {}}", "[]"},
	} {
		now, applied := parse(t, c.now), parse(t, c.applied)
		dropped := Dropped(now, applied, parse(t, c.manifest))
		require.Equal(t, c.want, names(dropped), name)
		require.Empty(t, Dropped(now, WithKept(applied, now, dropped), parse(t, c.manifest)), name)
	}
}

func TestIsInReplacedList(t *testing.T) {
	object := parse(t, "{"+managedBy("kubectl", "{'f:whole': {}, 'f:merged': {'k:a': {'f:s': {}, 'f:whole': {}}}}")+"}")
	require.True(t, IsInReplacedList(object, Path{"whole", "[name=a]", "s", "key"}))
	require.True(t, IsInReplacedList(object, Path{"merged", "[name=a]", "whole", "[name=b]", "key"}))
	require.False(t, IsInReplacedList(object, Path{"merged", "[name=a]", "s", "key"}))
	require.False(t, IsInReplacedList(object, Path{"unknown", "[name=a]", "key"}))
	require.False(t, IsInReplacedList(Object{}, Path{"whole", "[name=a]", "key"}))
}

func TestNullForTheDataOfASecretRemovesTheOtherKeys(t *testing.T) {
	applied := parse(t, "{data: {a: new, b: old}}")
	manifest := WithNullsInData(parse(t, "{data: null, stringData: {a: new}}"), applied)
	require.Equal(t, "[data.b]", names(UnmetNulls(applied, manifest)))
}

// TestNullRemovesItsField has the answers of Kubernetes 1.34 in applied and cleared.
func TestNullRemovesItsField(t *testing.T) {
	for name, c := range map[string]struct{ now, manifest, applied, patch, cleared, want string }{
		"a label": {
			"{m: {a/b: x, c: x}}", "{m: {a/b: null}}", "{m: {a/b: '', c: x}}",
			`[{"op":"remove","path":"/m/a~1b"}]`, "{m: {c: x}}", "{m: {c: x}}",
		},
		"a label that is gone": {"{}", "{m: {a: null}}", "{m: {a: ''}}", "null", "{}", "{}"},
		"a mapping in an item": {
			"{c: [{name: a}, {name: b, m: {a: x}}]}", "{c: [{name: b, m: null}]}", "{c: [{name: a}, {name: b, m: {a: x}}]}",
			`[{"op":"add","path":"/c/1/m","value":null}]`, "{c: [{name: a}, {name: b}]}", "{c: [{name: a}, {name: b}]}",
		},
		"in a list without keys": {"{}", "{l: [{m: {a: null, b: x}}]}", "{l: [{m: {a: '', b: x}}]}", "null", "{}", "{l: [{m: {b: x}}]}"},
		"a default":              {"{n: 3}", "{n: null}", "{n: 1}", `[{"op":"remove","path":"/n"}]`, "{n: 1}", "{n: 1}"},
		"a stored null":          {"{m: {a: x}}", "{m: null}", "{m: {a: x}}", `[{"op":"add","path":"/m","value":null}]`, "{m: null}", "{m: null}"},
		"a null that has worked": {"{a: x, b: x}", "{a: null, b: null}", "{b: null}", "null", "{}", "{b: null}"},
		"the status":             {"{status: {a: x}}", "{status: null}", "{status: {a: x}}", "null", "{}", "{status: {a: x}}"},
	} {
		applied := parse(t, c.applied)
		nulls := UnmetNulls(applied, parse(t, c.manifest))
		patch, err := json.Marshal(RemovalPatch(parse(t, c.now), nulls))
		require.NoError(t, err)
		require.JSONEq(t, c.patch, string(patch), name)
		require.Equal(t, parse(t, c.want), Without(applied, nulls, parse(t, c.cleared)), name)
	}
}

func TestDifferences(t *testing.T) {
	require.Len(t, Differences(parse(t, "{}"), parse(t, "{emptyDir: {}}")), 1)
	require.Len(t, Differences(parse(t, "{env: [{name: a}, {name: b}]}"), parse(t, "{env: [{name: b}, {name: a}]}")), 1)
	old := parse(t, "{selector: {a: 1, b: 1}, args: [a, b], command: [a], subjects: [{name: a}], ports: [{port: 1}]}")
	changed := parse(t, "{selector: {a: 2}, args: [a], command: [b], subjects: [{name: b}], ports: [{port: 2}]}")
	require.Equal(t, "[args ports[] selector.b subjects[a]]", names(Removed(old, changed, changed)))
}

func TestReconstruct(t *testing.T) {
	for name, c := range map[string]struct{ before, now, applied, manifest, want, conflicts string }{
		"a later release stays": {
			"{c: [{name: a, image: one}]}", "{c: [{name: a, image: two}], note: x}", "{c: [{name: a, image: two}], note: x}", "{note: x}",
			"{c: [{name: a, image: two}]}", "[]",
		},
		"a lost key comes back": {
			"{data: {a: old, lost: x}}", "{data: {a: new, later: x}}", "{data: {a: new, later: x}}", "{stringData: {a: text}}",
			"{data: {a: old, lost: x, later: x}}", "[]",
		},
		"a changed field": {"{a: old}", "{a: theirs}", "{a: new}", "{a: new}", "{a: old}", "[a]"},
		"defaults go with their container": {
			"{c: [{name: a}]}", "{c: [{name: a}, {name: b, policy: x}]}", "{c: [{name: a}, {name: b, policy: x}]}", "{c: [{name: b}]}",
			"{c: [{name: a}]}", "[]",
		},
		"other people's labels stay": {
			"{a: 1}", "{a: 1, labels: {x: 1, y: 1}}", "{a: 1, labels: {x: 1, y: 1}}", "{labels: {x: 1}}", "{a: 1, labels: {y: 1}}", "[]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			before, now := parse(t, c.before), parse(t, c.now)
			restored, conflicts := Undo(before, Reconstruct(before, now, parse(t, c.applied), parse(t, c.manifest), nil), now)
			require.Equal(t, parse(t, c.want), restored)
			require.Equal(t, c.conflicts, names(conflicts))
		})
	}
}

func TestManifestWithoutNamespaceIsNoConflict(t *testing.T) {
	now := parse(t, "{kind: ServiceAccount, metadata: {name: a, namespace: default}}")
	manifest := parse(t, "{kind: ServiceAccount, metadata: {name: a}}")
	restored, conflicts := Undo(nil, Reconstruct(nil, now, now, manifest, nil), now)
	require.Nil(t, restored)
	require.Empty(t, conflicts)
}

func TestReconstructKeysFromFiles(t *testing.T) {
	for manager, want := range map[string]string{Manager: "[]", "kubectl": "[data.key]"} {
		before := parse(t, "{data: {key: old}, metadata: {}}")
		now := parse(t, "{data: {key: new}, "+managedBy(manager, "{'f:data': {'f:key': {}}}")+"}")
		restored, conflicts := Undo(before, Reconstruct(before, now, now, Object{}, []string{"key"}), now)
		require.Equal(t, before, restored)
		require.Equal(t, want, names(conflicts), manager)
	}
}

func TestWithoutAllocations(t *testing.T) {
	now := parse(t, "{spec: {clusterIP: a, ports: [{port: 1, nodePort: 30001}]}}")
	manifest := parse(t, "{spec: {ports: [{port: 2, nodePort: 30002}, {port: 3}]}}")
	const kept = "clusterIP: a, ports: [{port: 1, nodePort: 30001}, {port: 2, nodePort: 30002}, "
	applied := parse(t, "{spec: {healthCheckNodePort: 2, "+kept+"{port: 3, nodePort: 1}]}}")
	require.Equal(t, parse(t, "{spec: {"+kept+"{port: 3}]}}"), WithoutAllocations(applied, now, manifest))
}

func TestWithoutMadeUpAddresses(t *testing.T) {
	for name, c := range map[string]struct{ now, manifest, applied, want string }{
		"a second family": {"{clusterIP: a, clusterIPs: [a]}", "{}", "{clusterIP: a, clusterIPs: [a, x]}", "{clusterIP: a, clusterIPs: [a]}"},
		"a given address": {"{clusterIP: a, clusterIPs: [a]}", "{clusterIPs: [a, b]}", "{clusterIPs: [a, b]}", "{clusterIPs: [a, b]}"},
		"empty values":    {"{}", "{clusterIP: '', healthCheckNodePort: 0}", "{clusterIP: x, clusterIPs: [x], healthCheckNodePort: 1}", "{}"},
	} {
		service := func(spec string) Object { return parse(t, "{spec: "+spec+"}") }
		require.Equal(t, service(c.want), WithoutAllocations(service(c.applied), service(c.now), service(c.manifest)), name)
	}
}
