//go:build full

package customizing_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks"
	"certbook/playbooks/launch"
	"certbook/schema"
	"github.com/stretchr/testify/require"
)

const windowIsOpen = "window=[{days: [mon-sun]}]"

// withProduction returns a sandbox whose inventory has the rules of the example environments. Its kubectl,
// load balancer and chat only record what they are told. lab/e2e has the same with real ones.
func withProduction(t *testing.T) clitest.Customized {
	t.Helper()
	s := clitest.NewCustomized(t)
	s.Program(t, "kubectl", saveSnapshot+`
case "$2 $4" in
"get m"?) ;;
drain* | uncordon*) note "$2 $3" ;;
*" etcd-m"?) note snapshot; save_snapshot "$@" ;;
*) exec "${0%/local/bin/*}/bin/kubectl" "$@" ;;
esac`)
	s.Program(t, "socat", `
read -r verb _ server _ state
[ "$verb" = set ] || exec printf '3 apis 1 %s 127.0.0.1 2 0 1 1\n' m1 m2 m3
note "$state ${server#*/}"; echo`)
	for _, host := range []string{"m2", "m3"} {
		nodetest.Put(t, s.Dir+"/"+host+"/usr/local/bin/kubectl", nodetest.Text(t, s.Dir+"/m1/usr/local/bin/kubectl"), 0o755)
	}
	nodetest.Put(t, s.Dir+"/lb1/usr/local/bin/socat", nodetest.Text(t, s.Dir+"/m1/usr/local/bin/socat"), 0o755)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var body struct{ Text string }
		calls, _ := os.ReadFile(s.Dir + "/calls") // There is no file before the first call.
		if json.NewDecoder(r.Body).Decode(&body) == nil {
			nodetest.Put(t, s.Dir+"/calls", string(calls)+body.Text+"\n", 0o600)
		}
	}))
	t.Cleanup(chat.Close)
	nodetest.Put(t, s.Dir+"/rules.yaml", nodetest.Text(t, "../../../playbooks/examples/environments/rules.yaml"), 0o600)
	inventory := strings.Replace(nodetest.Text(t, s.Inventory), "groups:\n", "  lb1: {connection: local, root: "+s.Dir+"/lb1}\ngroups:\n", 1)
	s.Inventory = s.Dir + "/production.yaml"
	nodetest.Put(t, s.Inventory, inventory+fmt.Sprintf(`overlays: [rules.yaml]
vars: {environment: production, window: [{days: [fri], from: "22:00", to: "04:00"}], webhook: %q}
`, chat.URL), 0o600)
	return s
}

// protected returns what the rules of the example do around the changes of some masters.
func protected(masters ...string) (calls []string) {
	for _, m := range masters {
		calls = append(calls, "drain "+m, "drain "+m, "ready "+m, "uncordon "+m)
	}
	return calls
}

func TestProductionExampleOnTheSandbox(t *testing.T) {
	t.Parallel()
	s := withProduction(t)
	command := func(program []string, playbook, window string, more ...string) []string {
		return slices.Concat(program, []string{"run", playbook, "--yes", "-i", s.Inventory, "--set", window}, more)
	}
	run := []string{"certbook"}
	killAt := func(event string) []string { return []string{"certbook-cut", "kill", event} }
	nothing := []string{""}
	windowIsClosed := "window=" + closedHours()

	before := s.Files(t)
	for _, playbook := range []string{"renew", "rotate-ca"} {
		require.Contains(t, s.Exits(t, 3, command(run, playbook, windowIsClosed)...), "not now")
	}
	require.Empty(t, s.ChangedSince(t, before))
	require.NoDirExists(t, s.Dir+"/m1/var/lib/certbook/rotation")
	require.Equal(t, nothing, s.Told(t))

	s.Exits(t, -1, command(killAt("step-started m2/restart"), "renew", windowIsOpen)...)
	s.Exits(t, 0, "certbook", "resume", "--yes")
	want := slices.Concat([]string{"snapshot"}, protected("m1", "m2", "m3"), []string{"production: renew has succeeded, and has changed [m1, m2, m3]"})
	require.Equal(t, want, s.Told(t))
	s.Exits(t, 0, command(run, "renew", windowIsOpen)...)
	require.Equal(t, nothing, s.Told(t), "nothing is due")

	// The rollback of a rotation skips the rules, but puts back the master that the killed run has left out.
	s.Exits(t, -1, command(killAt("step-started m1/trust_restart"), "rotate-ca", windowIsOpen)...)
	logs := s.Runs().Logs()
	require.Contains(t, s.Exits(t, 0, "certbook", "rollback", "--yes", logs[len(logs)-1]), "are skipped: window, snapshot, snapshot_on_host, cordoned, stays_cordoned, drain, servers, another_is_ready, leave")
	want = slices.Concat([]string{"snapshot"}, protected("m1"))
	require.Equal(t, want, s.Told(t)[:len(want)])

	s.Exits(t, -1, command(killAt("step-started m2/sign_leaves"), "rotate-ca", windowIsClosed, "--set", "ignore_window=true")...)
	resumed := s.Exits(t, 3, "certbook", "resume", "--yes")
	require.Contains(t, resumed, "--set stage=drop")
	require.NotContains(t, resumed, "ignore_window=true", "the drop may be days later")
	want = slices.Concat([]string{"snapshot"}, protected("m1", "m2", "m3", "m1", "m2", "m3"),
		[]string{"production: rotate-ca has succeeded, and has changed [m1, m2, m3]"})
	require.Equal(t, want, s.Told(t))

	s.Exits(t, 0, command(run, "rotate-ca", windowIsOpen, "--set", "stage=drop")...)
	require.Equal(t, protected("m1", "m2", "m3"), s.Told(t)[1:13], "the stages that are done drain nobody")
}

// TestGeneralExamplesFitEveryPlaybook compiles the examples that use places with every playbook that changes a
// cluster. Each of their steps must be in the plan.
func TestGeneralExamplesFitEveryPlaybook(t *testing.T) {
	t.Parallel()
	general := []string{"change-request", "drain", "etcd-snapshot", "load-balancer", "notify", "pause", "silence", "window"}
	var overlays []*schema.Overlay
	for _, name := range general {
		overlay, err := launch.ReadOverlay(fmt.Sprintf("../../../playbooks/examples/%s/overlay.yaml", name))
		require.NoError(t, err)
		overlays = append(overlays, overlay)
	}
	inventory, err := schema.ParseInventory(&schema.Source{Name: "inventory.yaml", Data: []byte(everyRole)})
	require.NoError(t, err)
	for _, name := range slices.DeleteFunc(playbooks.Names(), func(name string) bool { return name == "check" || name == "prune" }) {
		book, err := launch.ReadPlaybook(name)
		require.NoError(t, err)
		for _, place := range schema.PlaceNames() {
			require.True(t, book.HasPlace(place), "%s lacks %s", name, place)
		}
		run := engine.RunInfo{ID: history.NewID(time.Now())}
		plan, err := engine.Compiler{Registry: launch.Actions(), Playbook: book, Overlays: overlays, Inventory: inventory, Run: run}.Compile()
		require.NoError(t, err, name)
		require.Empty(t, plan.Unused, name)
		require.Empty(t, plan.Warnings, name)
	}
}
