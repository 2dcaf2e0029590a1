package object

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// cluster is a cluster with room for one object, and a host with a fake kubectl.
type cluster struct {
	engine.Host
	at  func(string) string
	dir string
}

// kubectl stands for kubectl and the API server. Its first three arguments are flags.
const kubectl = `#!/bin/sh
dir=%s
echo "$*" >>"$dir/calls"
shift 3
for last; do :; done
if [ "$last" = - ]; then sent=$(cat); else sent=$(cat "$last"); fi
if [ -e "$dir/down" ]; then
	rm "$dir/down"
	echo connection refused >&2
	exit 2
fi
case $1 in
diff)
	[ "$sent" != "$(cat "$dir/object" 2>/dev/null)" ] || exit 0
	echo "$sent"
	exit 1
	;;
get) [ ! -e "$dir/object" ] || cat "$dir/object" ;;
patch) echo "$sent" ;;
create) [ ! -e "$dir/object" ] && echo "$sent" >"$dir/object" ;;
replace) [ -e "$dir/object" ] && echo "$sent" >"$dir/object" ;;
apply) echo "$sent" >"$dir/object" && echo "$sent" ;;
delete) rm -f "$dir/object" ;;
esac
`

func newCluster(t *testing.T) *cluster {
	t.Helper()
	h, at := nodetest.TempHost(t)
	c := &cluster{Host: h, at: at, dir: t.TempDir()}
	nodetest.Put(t, at("/usr/bin/kubectl"), fmt.Sprintf(kubectl, c.dir), 0o755)
	return c
}

// object returns the object as JSON, "" if there is none.
func (c *cluster) object(t *testing.T) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(c.dir, "object"))
	if !errors.Is(err, fs.ErrNotExist) {
		require.NoError(t, err)
	}
	return strings.TrimSpace(string(data))
}

// action returns an action for a manifest in YAML, whose old object is saved below run.
func action(t *testing.T, run, manifest string) *KubeObject {
	t.Helper()
	var doc map[string]yaml.Node
	require.NoError(t, yaml.Unmarshal([]byte(manifest), &doc))
	a := &KubeObject{Manifest: map[string]schema.Value{}, Verb: "apply", Kubeconfig: "/etc/kubernetes/admin.conf", workspace: engine.Workspace{Run: run, Step: "object"}}
	for key, node := range doc {
		a.Manifest[key] = schema.Value{Node: &node}
	}
	return a
}

const etcdClient = "{apiVersion: v1, kind: Secret, metadata: {name: etcd-client, namespace: monitoring}, stringData: {user: prometheus}}"

// TestPlanRefusesKubectl115 follows AddServerSideApplyFlags in pkg/kubectl/cmd/util/helpers.go of Kubernetes 1.15.12.
func TestPlanRefusesKubectl115(t *testing.T) {
	c := newCluster(t)
	nodetest.Put(t, c.at("/usr/bin/kubectl"), "#!/bin/sh\necho 'Error: unknown flag: --server-side' >&2\nexit 1\n",
		0o755)
	_, err := action(t, "r1", etcdClient).Check(t.Context(), c)
	require.ErrorContains(t, err, "needs kubectl 1.18 or later")
}

func TestKubeObjectSecret(t *testing.T) {
	c := newCluster(t)
	secret := func(run string) *KubeObject {
		a := action(t, run, etcdClient)
		a.Files = map[string]string{"tls.key": "/pki/client.key", "tls.crt": "/pki/client.crt"}
		require.NoError(t, a.Validate())
		return a
	}
	_, err := secret("r0").Check(t.Context(), c)
	require.ErrorContains(t, err, "files: this host has no file /pki/client.crt")

	nodetest.Put(t, c.at("/pki/client.crt"), "certificate\n", 0o644)
	nodetest.Put(t, c.at("/pki/client.key"), strings.Repeat("T0KEN ", 40), 0o600) // more than a line of base64
	first := secret("r1")
	res, err := first.Check(t.Context(), c)
	require.NoError(t, err)
	require.Equal(t, []engine.Change{{Subject: "Secret monitoring/etcd-client", From: "different from the manifest", To: "as in the manifest"}}, res.Changes)
	nodetest.RunStep(t, first, c)
	nodetest.RequireClean(t, secret("r2"), c)
	var got struct {
		StringData map[string]string
		Data       map[string][]byte
	}
	require.NoError(t, json.Unmarshal([]byte(c.object(t)), &got))
	require.Equal(t, map[string]string{"user": "prometheus"}, got.StringData)
	require.Equal(t, map[string][]byte{"tls.crt": []byte("certificate\n"), "tls.key": []byte(strings.Repeat("T0KEN ", 40))}, got.Data)
	require.NotContains(t, nodetest.Text(t, filepath.Join(c.dir, "calls")), "VDBLRU4g", "other users can see arguments")

	before := c.object(t)
	nodetest.Put(t, c.at("/pki/client.crt"), "renewed\n", 0o644)
	second := secret("r3")
	nodetest.RunStep(t, second, c)
	require.NotEqual(t, before, c.object(t))
	require.NoError(t, second.Revert(t.Context(), c))
	require.Equal(t, before, c.object(t))
	require.NoError(t, first.Revert(t.Context(), c))
	require.Empty(t, c.object(t), "there was none before")
}

// TestKubeObjectServerRestarts reverts an object while the API server restarts.
func TestKubeObjectServerRestarts(t *testing.T) {
	c := newCluster(t)
	a := action(t, "r1", etcdClient)
	nodetest.RunStep(t, a, c)
	require.NotEmpty(t, c.object(t))
	require.NoError(t, os.WriteFile(filepath.Join(c.dir, "down"), nil, 0o600))
	require.NoError(t, a.Revert(t.Context(), c))
	require.Empty(t, c.object(t))
}

// TestKubeObjectOutput keeps the content of a Secret on the host, which kubectl prints.
func TestKubeObjectOutput(t *testing.T) {
	c := newCluster(t)
	a := action(t, "r1", etcdClient)
	for _, verb := range []string{"diff", "apply"} {
		command, err := a.send(c, "test", verb)
		require.NoError(t, err)
		out, err := c.Exec(t.Context(), command)
		require.Equal(t, verb == "diff", err != nil)
		require.Empty(t, out.Stdout)
	}
}

func TestKubeObjectDelete(t *testing.T) {
	c := newCluster(t)
	remove := func() *KubeObject {
		a := action(t, "r1", etcdClient)
		a.Verb = "delete"
		return a
	}
	nodetest.RequireClean(t, remove(), c)
	nodetest.RunStep(t, action(t, "r0", etcdClient), c)
	before := c.object(t)
	a := remove()
	nodetest.RunStep(t, a, c)
	require.Empty(t, c.object(t))
	require.NoError(t, a.Revert(t.Context(), c))
	require.Equal(t, before, c.object(t))
}

func TestKubeObjectGet(t *testing.T) {
	c := newCluster(t)
	a := action(t, "r1", "{apiVersion: v1, kind: ConfigMap, metadata: {name: freeze}}")
	a.Verb = "get"
	res, err := a.Check(t.Context(), c)
	require.NoError(t, err)
	require.Equal(t, Object{}, res.Outputs)
	require.NoError(t, os.WriteFile(filepath.Join(c.dir, "object"), []byte("{}"), 0o600))
	res, err = a.Check(t.Context(), c)
	require.NoError(t, err)
	require.Equal(t, Object{Found: true, JSON: "{}"}, res.Outputs)
	require.Empty(t, res.Changes)
}

// TestKubeObjectUnavailable changes nothing if the old object cannot be saved.
func TestKubeObjectUnavailable(t *testing.T) {
	c := newCluster(t)
	a := action(t, "r1", etcdClient)
	down := filepath.Join(c.dir, "down")
	require.NoError(t, os.WriteFile(down, nil, 0o600))
	_, err := a.Check(t.Context(), c)
	require.ErrorContains(t, err, "compare Secret monitoring/etcd-client: exit status 2: connection refused")
	require.NoError(t, os.WriteFile(down, nil, 0o600))
	require.ErrorContains(t, a.Apply(t.Context(), c), "connection refused")
	require.Empty(t, c.object(t))
	require.NoError(t, a.Revert(t.Context(), c), "there is nothing to undo")
}

func TestKubeObjectRefuses(t *testing.T) {
	for want, change := range map[string]func(*KubeObject){
		"manifest: needs apiVersion, kind, and metadata with a name":                                                                       func(a *KubeObject) { delete(a.Manifest, "metadata") },
		"manifest: must be one object, not a list":                                                                                         func(a *KubeObject) { a.Manifest["kind"] = text("List") },
		"verb: get does not read Secrets, so that no key reaches the controller":                                                           func(a *KubeObject) { a.Verb = "get" },
		"verb: deleting a Namespace also deletes what belongs to it, which a rollback could not restore":                                   func(a *KubeObject) { a.Manifest["kind"], a.Verb = text("Namespace"), "delete" },
		"files: only for a Secret, with verb apply":                                                                                        func(a *KubeObject) { a.Manifest["kind"] = text("ConfigMap") },
		"files: cannot be combined with data in the manifest; use stringData for other values":                                             func(a *KubeObject) { a.Manifest["data"] = text("x") },
		`files: "a b" is not a key of a Secret: only letters, digits, -, _ and . are allowed`:                                              func(a *KubeObject) { a.Files = map[string]string{"a b": "/x"} },
		`kubeconfig: "/etc/kubernetes/../../tmp/x" is not below /etc/kubernetes; others than root could have written it, so copy it there`: func(a *KubeObject) { a.Kubeconfig = "/etc/kubernetes/../../tmp/x" },
		`files: "x" is not an absolute path`:                                                                                               func(a *KubeObject) { a.Files = map[string]string{"a": "x"} },
	} {
		a := action(t, "r1", etcdClient)
		a.Files = map[string]string{"tls.key": "/pki/client.key"}
		require.NoError(t, a.Validate())
		change(a)
		require.EqualError(t, a.Validate(), want)
	}
}

func text(s string) schema.Value {
	return schema.Value{Node: &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}}
}
