package standalone

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/cmd/internal/fleet"
	"certbook/engine"
	"certbook/playbooks/status"
	"certbook/playbooks/status/procedure"
	"certbook/schema/advice"
)

// twoClusters is a fleet of the clusters east and west, with all its files in one directory.
type twoClusters struct {
	*Controller
	t   *testing.T
	dir string
}

func newTwoClusters(t *testing.T) twoClusters {
	f := twoClusters{&Controller{}, t, t.TempDir()}
	f.Fleet, f.RunDir = &fleet.Fleet{Name: "all"}, filepath.Join(f.dir, "runs")
	for _, name := range []string{"east", "west"} {
		text := "version: 1\nhosts:\n  m1: {address: " + name + ".invalid}\ngroups:\n  masters: {hosts: [m1]}\n"
		f.Fleet.Clusters = append(f.Fleet.Clusters, fleet.Cluster{Name: name, Inventory: f.write(name+".yaml", text)})
	}
	f.listed = f.Fleet.Clusters
	return f
}

func (f twoClusters) write(name, text string) string {
	file := filepath.Join(f.dir, name)
	require.NoError(f.t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// hook writes an overlay that adds one step.
func (f twoClusters) hook(name string) string {
	return f.write(name+".yaml", "version: 1\nname: "+name+"\ninsert:\n  - at: after_host\n    steps:\n"+
		"      - {id: "+name+", action: run-command, with: {argv: [smoke]}}\n")
}

func (f twoClusters) east() member { return member{f.Controller, f.Fleet.Clusters[0]} }

// line returns a command without the directory.
func (f twoClusters) line(a advice.Advice) string {
	return strings.ReplaceAll(a.Command(), f.dir+"/", "")
}

// renewedWith stores that a rollout has renewed a cluster with some settings.
func (f twoClusters) renewedWith(of fleet.Cluster, settings procedure.Settings) {
	seen := status.Failed(&engine.Invocation{Cluster: of.Name, Inventory: of.Inventory}, "", time.Now())
	renewal := procedure.Procedure{Playbook: advice.Renew, Settings: settings, Inventory: of.Inventory}
	seen.Remember(procedure.Record{}.With(renewal))
	_, err := status.In(f.Dir(of.Name)).SaveFor(&seen, "")
	require.NoError(f.t, err)
}

func TestCommandsForOneClusterHaveTheOverlaysOfItsFleet(t *testing.T) {
	f := newTwoClusters(t)
	f.Fleet.Clusters[0].Overlays = []string{f.hook("window")}
	assert.Equal(t, "certbook check -f window.yaml -i east.yaml --run-dir runs", f.line(f.east().Check()))
	assert.Equal(t, "certbook run renew -i east.yaml -f window.yaml --run-dir runs", f.line(f.east().Renew()))

	t.Setenv("CERTBOOK_RUN_DIR", f.RunDir)
	assert.Equal(t, "certbook check -f window.yaml -i east.yaml", f.line(f.east().Check()))
}

func TestOnlyARenewalIsRepeatedWithTheVariablesOfItsRollout(t *testing.T) {
	f := newTwoClusters(t)
	f.Options.Set = []string{"force=true"}
	own := f.write("own.yaml", "version: 1\nname: own\nvars: {force: false}\nplays:\n  - name: own\n    hosts: masters\n"+
		"    steps:\n      - {id: own, action: run-command, when: vars.force, with: {argv: [smoke]}}\n")
	for playbook, want := range map[string]string{
		advice.Renew:    "renew --set force=true",
		own:             "own.yaml --set force=true",
		advice.Kubelets: "renew",
	} {
		f.playbook = playbook
		assert.Equal(t, "certbook run "+want+" -i east.yaml --run-dir runs", f.line(f.east().Renew()), playbook)
	}
}

func TestClusterWithUnreadableDocumentsIsOnlyAdvisedACheck(t *testing.T) {
	f := newTwoClusters(t)
	f.write("east.yaml", "hosts: [")
	assert.Equal(t, "certbook check -i east.yaml", f.line(f.east().Check()))
	assert.Zero(t, f.east().Renew())
}

func TestClustersWithTheSameOldCommandShareARollout(t *testing.T) {
	f := newTwoClusters(t)
	smoke, window := f.hook("smoke"), f.hook("window")
	f.Fleet.Clusters[0].Overlays = []string{window}
	east, west := f.Fleet.Clusters[0], f.Fleet.Clusters[1]
	rollouts := func() (list []string) {
		for _, r := range f.Rollouts(advice.Renew, advice.Settings{}, []string{"east", "west"}) {
			words := slices.Concat(r.Clusters, procedure.Settings(r.First).Parts(), []string{r.SecondLabel})
			list = append(list, strings.TrimSpace(strings.ReplaceAll(strings.Join(words, " "), f.dir+"/", "")))
		}
		return list
	}
	const withHook = "smoke.yaml validity=90d without smoke.yaml (your steps smoke) and the variable validity"
	assert.Equal(t, []string{"east west"}, rollouts())

	f.renewedWith(west, procedure.Settings{Set: []string{"validity=90d"}})
	assert.Equal(t, []string{"west validity=90d without the variable validity", "east"}, rollouts(), "a new cluster does not get variables alone")

	f.renewedWith(west, procedure.Settings{Overlays: []string{smoke}, Set: []string{"validity=90d"}})
	assert.Equal(t, []string{"west " + withHook, "east smoke.yaml"}, rollouts(), "it gets the hooks without the validity")

	f.renewedWith(east, procedure.Settings{Overlays: []string{window, smoke}, Set: []string{"validity=90d"}})
	assert.Equal(t, []string{"east west " + withHook}, rollouts(), "the fleet names its own overlays")

	f.renewedWith(east, procedure.Settings{})
	assert.Equal(t, []string{"east", "west " + withHook}, rollouts())
}

func TestNewClusterOnlyGetsTheStepsOfAnother(t *testing.T) {
	f := newTwoClusters(t)
	west := f.Fleet.Clusters[1]
	hook := f.write("hook.yaml", "version: 1\nname: hook\nvars: {url: none}\ninsert:\n  - at: after_host\n    steps:\n"+
		"      - {id: call, action: run-command, with: {argv: [call, '${vars.url}']}}\n")
	shortOverlay := f.write("short.yaml", "version: 1\nname: short\nvars: {validity: 90d}\n")
	shortVars := f.write("short-vars.yaml", "validity: 90d\n")
	hookVars := f.write("hook-vars.yaml", "url: there\nvalidity: 90d\n")
	ownGate := f.write("gate.yaml", "version: 1\nname: gate\nvars: {probe: none}\nsteps:\n"+
		"  - {id: gate, action: run-command, with: {argv: ['${vars.probe}']}}\n")
	for _, c := range []struct {
		old  procedure.Settings
		want string
	}{
		{procedure.Settings{Vars: []string{shortVars}}, ""},
		{procedure.Settings{Vars: []string{shortVars}, Set: []string{"validity=30d"}}, ""},
		{procedure.Settings{Overlays: []string{shortOverlay}}, ""},
		{procedure.Settings{Overlays: []string{ownGate}, Set: []string{"probe=ping", "validity=90d"}}, "gate.yaml probe=ping"},
		{procedure.Settings{Overlays: []string{hook}}, "hook.yaml"},
		{procedure.Settings{Overlays: []string{hook, shortOverlay}}, "hook.yaml"},
		{procedure.Settings{Overlays: []string{hook}, Vars: []string{shortVars}}, "hook.yaml"},
		{procedure.Settings{Overlays: []string{hook}, Set: []string{"restart=none", "url=there"}}, "hook.yaml url=there"},
		{procedure.Settings{Overlays: []string{hook}, Vars: []string{hookVars}}, "hook.yaml hook-vars.yaml"},
	} {
		f.renewedWith(west, c.old)
		rollouts := f.Rollouts(advice.Renew, advice.Settings{}, []string{"east", "west"})
		last := rollouts[len(rollouts)-1]
		require.Contains(t, last.Clusters, "east")
		got := strings.Join(procedure.Settings(last.First).Parts(), " ")
		assert.Equal(t, c.want, strings.ReplaceAll(got, f.dir+"/", ""), "%v", c.old)
	}
}

func TestNewClusterGetsNoFileThatOnlyTurnsAStepOff(t *testing.T) {
	f := newTwoClusters(t)
	smoke, incident := f.hook("smoke"), f.write("incident.yaml", "{version: 1, steps: [{id: gate, off: incident}]}")
	f.renewedWith(f.Fleet.Clusters[1], procedure.Settings{Overlays: []string{smoke, incident}, Set: []string{"validity=90d"}})
	rollouts := f.Rollouts(advice.Renew, advice.Settings{}, []string{"east", "west"})
	require.Len(t, rollouts, 2)
	assert.Equal(t, []string{smoke}, procedure.Settings(rollouts[1].First).Parts())
	assert.Empty(t, rollouts[1].SecondLabel)
}

func TestNewClusterGetsNoChangedStepWithoutAChoice(t *testing.T) {
	f := newTwoClusters(t)
	old := procedure.Settings{Overlays: []string{f.hook("smoke"), f.write("vip.yaml", restartsVIP)}, Set: []string{"validity=90d"}}
	f.renewedWith(f.Fleet.Clusters[1], old)
	rollouts := f.Rollouts(advice.Renew, advice.Settings{}, []string{"east", "west"})
	require.Len(t, rollouts, 2)
	east := rollouts[1]
	assert.Equal(t, []string{"east"}, east.Clusters)
	assert.Empty(t, east.First.Set)
	assert.Equal(t, "with smoke.yaml, vip.yaml (changes restart), for east taken from west", east.FirstLabel)
	assert.Equal(t, "without smoke.yaml, vip.yaml (changes restart)", east.SecondLabel)
	assert.Empty(t, east.Second.Overlays)
}

func TestNewClusterKeepsWhatWasTyped(t *testing.T) {
	f := newTwoClusters(t)
	smoke, typedHook := f.hook("smoke"), f.hook("typed")
	f.renewedWith(f.Fleet.Clusters[1], procedure.Settings{Overlays: []string{smoke}, Set: []string{"validity=90d"}})
	typed := advice.Settings{Overlays: []string{typedHook}, Set: []string{"validity=180d"}}
	rollouts := f.Rollouts(advice.Renew, typed, []string{"east", "west"})
	require.Len(t, rollouts, 2)
	assert.Equal(t, []string{smoke, typedHook, "validity=180d"}, procedure.Settings(rollouts[1].First).Parts())
}

func TestTypedOverlayThatChangesAStepNeedsNoChoice(t *testing.T) {
	f := newTwoClusters(t)
	vip, smoke := f.write("vip.yaml", restartsVIP), f.hook("smoke")
	f.renewedWith(f.Fleet.Clusters[1], procedure.Settings{Overlays: []string{vip, smoke}, Set: []string{"validity=90d"}})
	rollouts := f.Rollouts(advice.Renew, advice.Settings{Overlays: []string{vip}}, []string{"east", "west"})
	require.Len(t, rollouts, 2)
	assert.Equal(t, []string{vip, smoke}, procedure.Settings(rollouts[1].First).Parts())
	assert.Empty(t, rollouts[1].SecondLabel)
}

const restartsVIP = "{version: 1, steps: [{id: restart, with: {components: [etcd, kube-apiserver, kube-vip]}}]}"

func TestNewClusterGetsTheStepsOfALaterCluster(t *testing.T) {
	f := newTwoClusters(t)
	f.Fleet.Clusters = append(f.Fleet.Clusters, fleet.Cluster{Name: "new", Inventory: f.Fleet.Clusters[0].Inventory})
	f.listed = f.Fleet.Clusters
	f.renewedWith(f.Fleet.Clusters[0], procedure.Settings{Overlays: []string{f.write("vip.yaml", restartsVIP)}, Set: []string{"validity=90d"}})
	f.renewedWith(f.Fleet.Clusters[1], procedure.Settings{Overlays: []string{f.hook("smoke")}})
	rollouts := f.Rollouts(advice.Renew, advice.Settings{}, []string{"east", "west", "new"})
	require.Len(t, rollouts, 2)
	assert.Equal(t, []string{"west", "new"}, rollouts[1].Clusters)
}

func TestOldCommandDoesNotReachClustersThatHaveNotHadIt(t *testing.T) {
	f := newTwoClusters(t)
	east, west := f.Fleet.Clusters[0], f.Fleet.Clusters[1]
	limit := func() []string { return f.Rollouts(advice.Renew, advice.Settings{}, []string{"west"})[0].Limit }
	short := procedure.Settings{Set: []string{"validity=90d"}}
	assert.Empty(t, limit(), "the command only has what was typed")

	f.renewedWith(west, short)
	assert.Equal(t, []string{"west"}, limit(), "the other cluster was never renewed")
	f.renewedWith(east, procedure.Settings{})
	assert.Equal(t, []string{"west"}, limit(), "the other cluster had the plain command")
	f.renewedWith(east, short)
	assert.Empty(t, limit())
}

func TestNewClusterBorrowsFromItsOwnWaveAndNamesTheLender(t *testing.T) {
	f := newTwoClusters(t)
	staging, production := f.hook("staging"), f.hook("production")
	f.Fleet.Clusters[1].Wave = 1
	f.renewedWith(f.Fleet.Clusters[0], procedure.Settings{Overlays: []string{staging}})
	f.renewedWith(f.Fleet.Clusters[1], procedure.Settings{Overlays: []string{production}, Set: []string{"validity=90d"}})
	old := f.Fleet.Clusters
	for _, c := range []struct {
		wave         int
		due          string
		file, lender string
	}{
		{1, "east new", production, "west"},
		{1, "new", production, "west"},
		{0, "east new", staging, "east"},
		{2, "west new", staging, "east"},
	} {
		f.listed = append(slices.Clip(old), fleet.Cluster{Name: "new", Inventory: old[0].Inventory, Wave: c.wave})
		f.Fleet.Clusters = slices.DeleteFunc(slices.Clone(f.listed), func(of fleet.Cluster) bool { return !strings.Contains(c.due, of.Name) })
		rollouts := f.Rollouts(advice.Renew, advice.Settings{}, strings.Fields(c.due))
		last := rollouts[len(rollouts)-1]
		require.Contains(t, last.Clusters, "new")
		assert.Equal(t, []string{c.file}, procedure.Settings(last.First).Parts(), "%+v", c)
		assert.Contains(t, last.FirstLabel, "for new taken from "+c.lender, "%+v", c)
	}
}

func TestLabelOfARolloutSaysWhatItOverrulesInAnyCluster(t *testing.T) {
	f := newTwoClusters(t)
	hook := f.write("hook.yaml", "{version: 1, vars: {url: none}, insert: [{at: after_host, steps: [{id: call, action: print, with: {message: '${vars.url}'}}]}]}")
	old := procedure.Settings{Overlays: []string{hook}, Set: []string{"url=old"}}
	label := func() string {
		return f.Rollouts(advice.Renew, advice.Settings{}, []string{"east", "west"})[0].FirstLabel
	}
	f.renewedWith(f.Fleet.Clusters[0], old)
	assert.NotContains(t, label(), "overruling")

	f.write("west.yaml", "{version: 1, hosts: {m1: {address: west.invalid}}, groups: {masters: {hosts: [m1]}}, vars: {url: new}}")
	assert.Equal(t, "as remembered, for west taken from east, overruling the inventory's url", label())
	f.renewedWith(f.Fleet.Clusters[1], old)
	assert.Equal(t, "as remembered, overruling the inventory's url", label())
}
