package object

import (
	"context"
	"strconv"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// inPlan is a host whose files an earlier step of a plan would write.
type inPlan struct{ *cluster }

func (p inPlan) ReadFiles(_ context.Context, names ...string) (files []engine.File, _ error) {
	for _, name := range names {
		files = append(files, engine.File{Path: name, Pending: true})
	}
	return files, nil
}

func TestMissingObjectIsNamedBeforeItsFilesAreWritten(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	state := func() string {
		a := action(t, "r1", etcdClient)
		a.Files = texts{"tls.key": "/pki/key"}
		res, err := a.Check(t.Context(), inPlan{c})
		require.NoError(t, err)
		return res.Changes[0].From
	}
	require.Equal(t, "missing", state())
	c.before(t, "get", refuseConnection)
	require.Equal(t, "older than /pki/key will be", state())
	c.write(t, "create", `{"user": "old"}`)
	require.Equal(t, "older than /pki/key will be", state())
}

func TestSuccessorOfADeletedObject(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	createWith := func(uid string) {
		nodetest.Put(t, c.dir+"/"+secretFile, `{"metadata": {"name": "etcd-client", "uid": "`+uid+`"}}`, 0o600)
	}
	remove := func(run string) *kubeObject {
		a := action(t, run, etcdClient)
		a.Verb = "delete"
		return a
	}
	isPending := func(a *kubeObject) bool {
		res, err := a.Check(t.Context(), c)
		require.NoError(t, err)
		return len(res.Changes) > 0
	}
	createWith("first")
	a := remove("r1")
	c.before(t, "delete", refuseConnection)
	require.Error(t, a.Apply(t.Context(), c))
	require.True(t, isPending(a), "it is still the same object")

	require.NoError(t, a.Apply(t.Context(), c))
	createWith("second")
	require.False(t, isPending(a))
	require.False(t, isPending(remove("r1")), "the step gets a new action after a lost connection")
	require.True(t, isPending(remove("r2")))
}

func TestNullsInANewObject(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	nodetest.RunStep(t, action(t, "r1", "{"+secretIdentity+", type: null, stringData: {user: new}}"), c)
	require.Equal(t, texts{"user": "new"}, c.data(t))
}

func TestANullInDataKeepsWhatStringDataSets(t *testing.T) {
	t.Parallel()
	for _, data := range []string{"null", "{user: null}"} {
		c := newCluster(t)
		for i, user := range []string{"created", "changed"} {
			manifest := "{" + secretIdentity + ", data: " + data + ", stringData: {user: " + user + "}}"
			nodetest.RunStep(t, action(t, "r"+strconv.Itoa(i), manifest), c)
			require.Equal(t, texts{"user": user}, c.data(t), manifest)
		}
	}
}

// TestPartialManifestOfAMissingObject has the answer of Kubernetes 1.34.
func TestPartialManifestOfAMissingObject(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	check := func() error {
		c.before(t, "apply", `echo 'The Secret "etcd-client" is invalid: data[tls.key]: Required value' >&2; exit 1`)
		_, err := action(t, "r1", etcdClient).Check(t.Context(), c)
		require.ErrorContains(t, err, "Required value")
		return err
	}
	require.ErrorContains(t, check(), "Secret monitoring/etcd-client is missing")
	c.write(t, "create", `{"user": "old"}`)
	require.NotContains(t, check().Error(), "missing")
}

// goingOn is a host in a repair, a resume or a rollback.
type goingOn struct {
	*cluster
	engine.Outside
}

func (h goingOn) RunView() engine.View { return h }
func (goingOn) MustGoOn() bool         { return true }

// TestDroppedKey has a dry run that replaces the data as a whole, as the API server does with a nodeSelector.
func TestDroppedKey(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.write(t, "create", `{"user": "old", "other": "theirs"}`)
	const dropOther = `sed '/"other"/d; s/b2xk/bmV3/' "$dir/` + secretFile + `"; exit`
	a := action(t, "r1", "{"+secretIdentity+", data: {user: bmV3}}")

	c.before(t, "apply", dropOther)
	_, err := a.Check(t.Context(), c)
	require.ErrorContains(t, err, "Secret monitoring/etcd-client would lose data.other")
	c.before(t, "apply", dropOther)
	require.ErrorContains(t, a.Apply(t.Context(), c), "would lose data.other")
	require.Equal(t, texts{"user": "old", "other": "theirs"}, c.data(t))

	c.before(t, "apply", dropOther)
	require.NoError(t, a.Apply(t.Context(), goingOn{cluster: c}))
	require.Equal(t, texts{"user": "new", "other": "theirs"}, c.data(t))
}
