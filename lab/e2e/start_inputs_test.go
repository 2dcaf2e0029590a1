//go:build e2e

package e2e_test

import (
	_ "embed"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

var everyDrift = flag.Bool("every-drift",
	false, "let TestStartInputs try each change on each lab, and not on one of them")

//go:embed testdata/start-inputs.sh
var startInputTools string

// drift is a change to what a running component was started from.
type drift struct {
	name      string
	component string // The renewal restarts it, and so does the judge.
	file      string // It is $f in the script, and is put back afterwards.
	script    string
	undo      string
	says      string // The refusal or the warning has this text. Without it, there must be no warning about a restart.
}

func imageDrift(name, component, imageOf, says string) drift {
	return drift{
		name: name, component: component, says: says,
		script: fmt.Sprintf("rename_image $(image_of %s) aside.test/aside:1", imageOf),
		undo:   fmt.Sprintf("rename_image aside.test/aside:1 $(image_of %s)", imageOf),
	}
}

const (
	theKubelet   = "kubelet"
	theAPIServer = "kube-apiserver"
	theScheduler = "kube-scheduler"
)

// drifts does not say which change is harmful, because the restart by hand decides that.
var drifts = []drift{
	{"flag rejected", theKubelet, "$FLAGS", `sed -i 's/ARGS="/&--allow-privileged=true /' $f`, "", "kubeadm-flags.env"},
	{"setting of another type", theKubelet, "$CONFIG", `echo 'maxPods: many' >>$f`, "", "config.yaml"},
	{"audit policy removed", theAPIServer, "$SITE/audit.yaml", `rm $f`, "", "site/audit.yaml"},
	{"resolvConf removed", theScheduler, "$SITE/resolv.conf", `rm $f`, "", "resolv.conf"},
	imageDrift("image of the scheduler removed", theScheduler, theScheduler, "cannot be pulled"),
	imageDrift("image of the API server removed", theAPIServer, theAPIServer, "cannot be pulled"),
	imageDrift("image of etcd removed", "etcd", "etcd", "cannot be pulled"),
	{"config does not parse", theKubelet, "$CONFIG", `echo 'a: [' >>$f`, "", "config.yaml"},
	{"encryption key replaced", theAPIServer, "$SITE/encryption.yaml",
		`write_encryption_config second`, "", "export the Secrets"},
	{"setting out of range", theKubelet, "$CONFIG", `echo 'imageGCHighThresholdPercent: 200' >>$f`,
		"", "ThresholdPercent"},
	{"environment file removed", theKubelet, "$SITE/kubelet.env", `rm $f`, "", "kubelet.env"},
	{"scheduler config emptied", theScheduler, "$SITE/scheduler.yaml", `: >$f`, "", "scheduler.yaml"},
	{"unknown feature gate", theKubelet, "$CONFIG", `echo 'featureGates: {Gone: true}' >>$f`, "", "Gone"},
	{"drop-in removed", theKubelet, "$DROP_INS/10-kubeadm.conf",
		`rm $f; systemctl daemon-reload`, "", "10-kubeadm.conf"},
	{"program removed", theKubelet, "/root/kubelet", `rm $f`, "", "/root/kubelet"},
	{"client CA truncated", theKubelet, "$SITE/root-ca.crt", `truncate -s 300 $f`, "", "root-ca.crt"},
	{"config of a plugin removed", theAPIServer, "$SITE/quota.yaml", `rm $f`, "", "quota.yaml"},
	{"token file damaged", theAPIServer, "$SITE/tokens.csv", `echo oops >$f`, "", "tokens.csv"},
	{"audit level misspelled", theAPIServer, "$SITE/audit.yaml", `sed -i s/None/none/ $f`, "", "audit.yaml"},
	{"link leads nowhere", theScheduler, "$SITE/scheduler.yaml", `ln -sf gone $f`, "", "scheduler.yaml"},

	{"encryption config touched", theAPIServer, "", `touch $SITE/encryption.yaml`, "", ""},
	{"setting added", theKubelet, "", `echo 'maxOpenFiles: 900000' >>$CONFIG`, "", "config.yaml"},
	{"flag added", theKubelet, "", `sed -i 's/ARGS="/&--node-labels=a=b /' $FLAGS`, "", "kubeadm-flags.env"},
	{"scheduler config edited", theScheduler, "",
		`echo 'percentageOfNodesToScore: 60' >>$SITE/scheduler.yaml`, "", "scheduler.yaml"},
	{"program installed again", theKubelet, "", `f=/root/kubelet; cp -a $f $f.new; mv $f.new $f`,
		"", "/root/kubelet v1."},
	{"audit policy commented", theAPIServer, "", `echo '# managed' >>$SITE/audit.yaml`, "", "audit.yaml"},
	{"unknown setting", theKubelet, "", `echo 'noSuchSetting: 1' >>$CONFIG`, "", "config.yaml"},
	{"drop-in added", theKubelet, "", `printf '[Service]\nNice=1\n' >$DROP_INS/30-nice.conf`, "", "30-nice.conf"},
	{"audit log removed", theAPIServer, "", `rm -f $SITE/audit.log`, "", ""},
	{"flag of a kubelet that keeps running", theScheduler, "$FLAGS", `sed -i 's/ARGS="/&--gone /' $f`, "", ""},
	{"resolvConf that is not loaded", theScheduler, "$CONFIG",
		`sed -i 's|^resolvConf: .*|resolvConf: /gone|' $f`, "", ""},
	imageDrift("image of an etcd that keeps running", theScheduler, "etcd", ""),
}

// TestStartInputs changes what a running component was started from, on the last master, and renews. A restart by hand
// then decides whether Certbook was right to refuse or to go on. The changes are divided among four labs: containerd and
// docker, each with one node and three. -every-drift tries each change on each lab.
func TestStartInputs(t *testing.T) {
	layouts := []cluster.Options{
		{Version: cluster.Versions()[0], Masters: 1}, {Version: "1.20.3", Masters: 1},
		{Version: cluster.Versions()[0], Masters: 3}, {Version: "1.20.3", Masters: 3},
	}
	for i, layout := range layouts {
		t.Run(fmt.Sprintf("%s-%d", layout.Version, layout.Masters), func(t *testing.T) {
			onSite(t, layout)
			for j, d := range drifts {
				if *everyDrift || j%len(layouts) == i {
					t.Run(d.name, d.try)
				}
			}
		})
	}
}

// onSite starts a lab whose components have the configuration files of a production cluster.
func onSite(t *testing.T, layout cluster.Options) {
	on(t, layout)
	require.NoError(t, lab.Halt(t.Context(), lab.Nodes...))
	for _, n := range lab.Nodes {
		shell(t, n, startInputTools+"set_up_site; systemctl start kubelet")
	}
	eventually(t, func() error {
		return onLastMaster(t,
			"export KUBECONFIG=$K/admin.conf; kubectl get secret precious || kubectl create secret generic precious")
	})
	eventually(t, func() error { return lab.Healthy(t.Context()) })
}

func lastMaster() cluster.Node { return lab.Nodes[len(lab.Nodes)-1] }

func onLastMaster(t *testing.T, script string) error {
	_, err := lab.Shell(t.Context(), lastMaster(), startInputTools+script)
	return err
}

func awaitAllComponents(t *testing.T) {
	eventually(t, func() error {
		return onLastMaster(t,
			"for c in kubelet etcd kube-apiserver kube-controller-manager kube-scheduler; do works $c; done")
	})
	// A scheduler that has started without an API server is healthy long before it leads, and the gate needs a leader.
	leading(t)
}

// footprint describes the certificates, the backups and the kubelet of each master.
func footprint(t *testing.T) (all []string) {
	for _, n := range lab.Nodes {
		all = append(all, shell(t, n, "cat /etc/kubernetes/*.conf /etc/kubernetes/pki/*.crt | cksum; pidof kubelet; "+
			"echo /var/backups/certbook/*"))
	}
	return all
}

// warningsOfRestarts returns what a run has said that its restarts also apply.
func (r result) warningsOfRestarts(host string) (warnings []string) {
	for _, s := range r.steps(host) {
		warnings = append(warnings, s.Warnings...)
	}
	return slices.DeleteFunc(warnings, func(warning string) bool { return !strings.Contains(warning, "also applies") })
}

func (d drift) try(t *testing.T) {
	awaitAllComponents(t)
	script, undo := d.script, d.undo
	if d.file != "" {
		script, undo = "f="+d.file+"; cp -a $f /root/original; "+script, "mv -T /root/original "+d.file
	}
	if d.component == theKubelet { // The renewal restarts a kubelet that is older than its kubeconfig.
		script += "; touch $K/kubelet.conf"
	}
	before, running := footprint(t), containers(t)
	require.NoError(t, onLastMaster(t, script))

	restartsAll := d.component == theAPIServer || d.component == "etcd"
	r := play(t, "--set", "force=true", "--set", fmt.Sprintf("restart_all=%t", restartsAll))
	isRefused := r.outcomeIsRefusal()
	warnings := r.warningsOfRestarts(lastMaster().Host)
	t.Log(r.Error, warnings)
	switch {
	case isRefused:
		assert.Contains(t, r.Error, d.says)
		assert.Equal(t, before, footprint(t))
		assert.Equal(t, running, containers(t))
	case !assert.Zero(t, r.code, r.stderr):
	case d.says == "":
		assert.Empty(t, warnings)
	case assert.Len(t, warnings, 1):
		assert.Contains(t, warnings[0], d.says)
	}

	// Before 1.34, an API server cannot prove which encryption config it has loaded.
	cannotProve := strings.HasPrefix(d.name, "encryption") && lab.Version < "1.34"
	starts := startsByHand(t, d.component, isRefused)
	if !cannotProve || !isRefused {
		assert.Equal(t, starts, !isRefused, "whether the restart by hand works, and whether Certbook has renewed")
	}
	figures(t, "starts by hand: %t, refused: %t", starts, isRefused)

	if isRefused || !starts {
		undo += "\nrestart_by_hand " + d.component
	}
	// That ends the kubelet's pauses after an exit.
	require.NoError(t, onLastMaster(t, undo+"\nrestart_by_hand kubelet"))
}

func (r result) outcomeIsRefusal() bool { return r.code != 0 && r.Outcome == "unchanged" }

// startsByHand restarts a component without Certbook, and reports whether it works afterwards. A failure can only be
// seen as a time without success, so the wait is shorter if one is expected. It still covers a start and a pause of
// the kubelet.
func startsByHand(t *testing.T, component string, expectsFailure bool) bool {
	limit := patience
	switch {
	case expectsFailure && component == theKubelet:
		limit = 15 * time.Second
	case expectsFailure:
		limit = 40 * time.Second
	}
	require.NoError(t, onLastMaster(t, "restart_by_hand "+component))
	return onLastMaster(t, fmt.Sprintf(`end=$(($(date +%%s) + %.f))
until works %s; do [ $(date +%%s) -lt $end ]; sleep 1; done`, limit.Seconds(), component)) == nil
}

// TestOverruledRefusal renews a cluster with encrypted Secrets whose API servers cannot prove which config they have
// loaded. The value that gets past a chown must not get past a new key.
func TestOverruledRefusal(t *testing.T) {
	onSite(t, cluster.Options{Version: "1.32.3", Masters: 3})
	onAllMasters := func(script string) {
		for _, n := range lab.Nodes {
			shell(t, n, startInputTools+script)
		}
	}
	renewal := []string{"--set", "force=true", "--set", "restart_all=true"}
	isRefused := func() result {
		before, running := footprint(t), containers(t)
		r := play(t, renewal...)
		t.Log(r.Error)
		require.True(t, r.outcomeIsRefusal(), r.Error)
		require.Equal(t, before, footprint(t))
		require.Equal(t, running, containers(t))
		return r
	}

	onAllMasters("chown -R root:root $K")
	pasted := regexp.MustCompile(`export the Secrets.* --set '(restart_anyway=.*?)'`).FindStringSubmatch(isRefused().Error)
	require.NotNil(t, pasted)
	renewal = append(renewal, "--set", pasted[1])
	before, running := footprint(t), containers(t)
	succeeds(t, renewal...)
	require.NotEqual(t, before, footprint(t))
	require.NotEqual(t, running, containers(t))
	onAllMasters("works kube-apiserver")

	onAllMasters("write_encryption_config second")
	require.Contains(t, isRefused().Error, "restart_anyway lacks the ID of this refusal")
	onAllMasters("works kube-apiserver")
}

// TestRuntimeWithoutCRI renews after containerd has come back without its CRI plugin, on a node with crictl and on two
// without.
func TestRuntimeWithoutCRI(t *testing.T) {
	const config = "/etc/containerd/config.toml"
	on(t, cluster.Options{Masters: 3})
	for _, n := range lab.Nodes {
		shell(t, n, "cp "+config+` /root/config.toml; echo 'disabled_plugins = ["cri"]' >`+config+
			"; systemctl restart containerd; touch /etc/kubernetes/kubelet.conf")
		defer shell(t, n, "mv /root/config.toml "+config+"; systemctl restart containerd")
	}
	before := footprint(t)
	r := play(t, "--set", "force=true")
	require.True(t, r.outcomeIsRefusal(), r.Error)
	require.Equal(t, len(lab.Nodes), strings.Count(r.Error, "containerd runs without its CRI plugin"), r.Error)
	require.Equal(t, before, footprint(t))
}

// TestCauseOfAFailedStart restarts components that cannot work for reasons that no check foresees.
func TestCauseOfAFailedStart(t *testing.T) {
	onSite(t, cluster.Options{Masters: 1})
	for _, d := range []drift{
		{name: "no container", component: theScheduler, says: "the kubelet cannot start kube-scheduler",
			script: "echo nameserver >$SITE/resolv.conf", undo: "cp /etc/resolv.conf $SITE"},
		{name: "never ready", component: theAPIServer, says: "kube-apiserver does not become healthy",
			script: "write_encryption_config second", undo: "write_encryption_config first"},
	} {
		t.Run(d.name, func(t *testing.T) {
			awaitAllComponents(t)
			playbook := filepath.Join(t.TempDir(), "restart.yaml")
			require.NoError(t, os.WriteFile(playbook, []byte(`{version: 1, name: restart, plays: [{name: restart, hosts: masters, serial: all, on_failure: stop,
  steps: [{id: restart, action: restart-container, with: {components: [`+d.component+`], force: true}}]}]}`), 0o644))
			require.NoError(t, onLastMaster(t, d.script))
			r := play(t, playbook)
			assert.Contains(t, r.Error, d.says)
			figures(t, "after %.0f s: %s", r.seconds("m1"), r.Error)
			require.NoError(t, onLastMaster(t, d.undo+"; restart_by_hand "+d.component+"; restart_by_hand kubelet"))
		})
	}
}
