package history

import (
	"path/filepath"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestClusterOfRun(t *testing.T) {
	east := &engine.Invocation{Inventory: "-", Cluster: "east"}
	require.True(t, ClusterOf(east).Has(&engine.Invocation{Inventory: "-", Cluster: "east", Limit: "m1"}))
	require.True(t, ClusterOf(east).Has(&engine.Invocation{Inventory: "-"}), "the inventory has got its name since")
	require.False(t, ClusterOf(east).Has(&engine.Invocation{Inventory: "-", Cluster: "west"}))
	require.False(t, ClusterOf(east).Has(nil))

	part := &engine.Invocation{Inventory: "/all.yaml", Cluster: "m1-0123abcd", HostChoice: engine.HostChoice{Masters: "m1"}}
	require.False(t, ClusterOf(part).Has(&engine.Invocation{Inventory: "/all.yaml"}))
}

func TestRunWithMovedInventoryFinishesAnEarlierOne(t *testing.T) {
	d := Dir(t.TempDir())
	before := &engine.Invocation{Playbook: "renew", Inventory: filepath.Join(string(d), "gone.yaml")}
	after := &engine.Invocation{Playbook: "renew", Inventory: "/moved.yaml"}
	change := stepEvent(engine.StepIntent, "m1", "copy")
	d.write(t, id(1), engine.Origin{Playbook: "renew", Invocation: before}, []string{"m1"},
		change, finished("m1", engine.OutcomePartial), runFinished(engine.OutcomePartial))
	d.write(t, id(2), engine.Origin{Playbook: "renew", Invocation: after}, []string{"m1"},
		change, finished("m1", engine.OutcomeOK), runFinished(engine.OutcomeOK))
	all, _ := d.Runs()
	require.Len(t, all.Open(), 1)

	all.Join(Cluster{KeyOf(after), KeyOf(before)})
	require.Empty(t, all.Open())
	require.Equal(t, after.Inventory, all[0].Inventory())
}

func TestRepeatedRollbackIsOneOperation(t *testing.T) {
	d, both := Dir(t.TempDir()), []string{"m1", "m2"}
	succeeds := runFinished(engine.OutcomeOK)
	d.write(t, id(1), engine.Origin{}, both, succeeds)
	d.write(t, id(2), engine.Origin{Undoes: id(1)}, both, stepEvent(engine.StepIntent, "m1", "undo"))
	d.write(t, id(3), engine.Origin{Undoes: id(1)}, both, stepEvent(engine.StepIntent, "m2", "undo"), succeeds)
	d.write(t, id(4), engine.Origin{Undoes: id(1)}, both)
	d.write(t, id(5), engine.Origin{Undoes: id(1)}, []string{"m2"}, succeeds)

	undo, err := d.Rollback(id(3))
	require.NoError(t, err)
	require.Equal(t, id(2), undo.Run.ID)
	require.Equal(t, both, undo.Hosts)

	all, _ := d.Runs()
	require.Len(t, all.Operation(all[3]).Attempts, 1, "the rollback before it has succeeded, and the one after it leaves a host out")
}
