//go:build e2e

package e2e_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

const rollAll = "roll_namespaces=[kube-system, default]"

// shapes runs a scenario on three masters with life, in the default version and in 1.20.
func shapes(t *testing.T, scenario func(t *testing.T)) {
	for _, version := range []string{cluster.Versions()[0], "1.20.3"} {
		t.Run(version, func(t *testing.T) {
			onCALab(t, cluster.Options{Version: version, Life: true})
			scenario(t)
		})
	}
}

// adminConf saves the present admin.conf of the first master, as an operator would, and returns its path.
func adminConf(t *testing.T) string {
	t.Helper()
	text, file := []byte(shell(t, lab.Nodes[0], "cat /etc/kubernetes/admin.conf")), filepath.Join(t.TempDir(), "admin.conf")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	require.NoError(t, os.WriteFile(lab.Path("admin.conf"), text, 0o600))
	return file
}

// underLoad calls do while clients work with a kubeconfig. None may be refused, and with three masters
// no request through the load balancer may fail.
func underLoad(t *testing.T, name, kubeconfig string, do func()) {
	t.Helper()
	balanced, during := probe(t, fmt.Sprintf("rotation-%d", time.Now().Unix()), lab.Balancer(), credentials(t, kubeconfig), time.Second/lifeRate, false), watchLife(t, kubeconfig)
	began := time.Now()
	do()
	took := time.Since(began)
	balanced.end()
	during.end(t, kubeconfig)
	figures(t, "%s %.0f s; load balancer %d of %d; %s", name, took.Seconds(), len(balanced.failed), balanced.requests, during)
	assert.Empty(t, balanced.failed)
	during.requireNoRefusal(t)
}

// signs runs a rotation, which must succeed up to its second stage, and say so.
func signs(t *testing.T, args ...string) result {
	t.Helper()
	r := play(t, args...)
	require.Equal(t, "ok", r.Outcome, r.stderr)
	require.Contains(t, r.findings(), "is at stage 2 of 3")
	return r
}

// killAt starts a run, and kills it when it is about to change something.
func killAt(t *testing.T, host, step string, args ...string) (runs string) {
	t.Helper()
	runs = filepath.Join(t.TempDir(), "runs")
	cmd := exec.CommandContext(t.Context(), certbook, slices.Concat([]string{"run"}, args, []string{"-i", lab.Path("inventory.yaml"), "--yes", "--run-dir", runs})...)
	var said strings.Builder
	cmd.Stderr = &said
	require.NoError(t, cmd.Start())
	defer func() {
		_ = cmd.Process.Kill() // it may have failed
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(said.String())
		}
	}()
	within(t, 8*time.Minute, func() error {
		if hasFinished(runs) {
			return nil
		}
		return begun(runs, host, step)
	})
	require.NoError(t, begun(runs, host, step), "the run has ended before")
	return runs
}

// hasFinished reports whether the only run in a directory has logged its end.
func hasFinished(runs string) bool {
	logs, _ := filepath.Glob(filepath.Join(runs, "*", "audit.jsonl"))
	return slices.ContainsFunc(logs, func(log string) bool {
		text, _ := os.ReadFile(log) // An unreadable log shows no end.
		return strings.Contains(string(text), `"event":"run-finished"`)
	})
}

// resumes resumes the only run in a directory.
func resumes(t *testing.T, runs string, want int) string {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(runs, "[0-9]*"))
	require.NoError(t, err)
	code, stdout, stderr, _ := call(t, "resume", filepath.Base(logs[0]), "--yes", "--run-dir", runs)
	require.Equal(t, want, code, stdout+stderr)
	return stdout + stderr
}

// stolen are the credentials that somebody has copied from the first master.
type stolen struct{ admin, etcd, frontProxy string } // certificate and key, as PEM

func steal(t *testing.T) stolen {
	t.Helper()
	pair := func(name string) string { return shell(t, lab.Nodes[0], "cat "+pki+name+".crt "+pki+name+".key") }
	admin := shell(t, lab.Nodes[0], "sed -n 's/ *client-[a-z]*-data: //p' /etc/kubernetes/admin.conf | while read -r line; do echo $line | base64 -d; done")
	return stolen{admin, pair("apiserver-etcd-client"), pair("front-proxy-client")}
}

// admitted returns the ports of all nodes that accept the credentials. A status of 403 is such a case,
// unless it is for an anonymous user.
func (s stolen) admitted(t *testing.T) (ports []string) {
	t.Helper()
	try := func(n cluster.Node, port, path, cert, as string) {
		address := net.JoinHostPort(n.Address, port)
		if port == "10257" || port == "10259" {
			address = "127.0.0.1:" + port
		}
		out, _ := lab.Pipe(t.Context(), n, strings.NewReader(cert), "sh", "-c", // the status says it
			"cat >/run/stolen; curl -sk --http1.1 -m 5 -w ' %{http_code}' --cert /run/stolen -H 'X-Remote-User: thief' https://"+address+path+" | tail -c 600")
		if strings.HasSuffix(out, " 200") || strings.HasSuffix(out, " 403") && !strings.Contains(out, "system:anonymous") {
			ports = append(ports, n.Host+":"+port+as)
		}
	}
	for _, n := range lab.Nodes {
		for _, port := range []string{"6443", "10257", "10259"} {
			try(n, port, "/metrics", s.admin, "")
		}
		try(n, "6443", "/metrics", s.frontProxy, " as the front proxy")
	}
	for _, n := range etcdMembers() {
		try(n, "2379", "/version", s.etcd, "")
		try(n, "2380", "/version", s.etcd, "")
	}
	for _, n := range slices.Concat(lab.Nodes, lab.Workers) {
		try(n, "10250", "/healthz", s.admin, "")
	}
	return ports
}

// awaitAdmission waits until all ports accept the credentials, and returns these ports. Just after the start of a lab,
// a scheduler can be healthy and still not accept them.
func (s stolen) awaitAdmission(t *testing.T) (ports []string) {
	t.Helper()
	// These are the API server (also as the front proxy), the controller manager, the scheduler and the kubelet.
	const triesOnAMaster = 5
	const portsOfEtcd = 2
	want := triesOnAMaster*len(lab.Nodes) + portsOfEtcd*len(etcdMembers()) + len(lab.Workers)
	eventually(t, func() error {
		if ports = s.admitted(t); len(ports) != want {
			return fmt.Errorf("%d of %d ports admit the credentials: %q", len(ports), want, ports)
		}
		return nil
	})
	return ports
}

// requireRevoked proves that no port admits what was stolen before, and that each admits the new.
func requireRevoked(t *testing.T, old stolen, before []string) {
	t.Helper()
	eventually(t, func() error { // the scheduler follows a ConfigMap
		if ports := old.admitted(t); len(ports) > 0 {
			return fmt.Errorf("these still admit old credentials: %q", ports)
		}
		return nil
	})
	require.Equal(t, before, steal(t).admitted(t))
}

func manifests(t *testing.T) (all string) {
	t.Helper()
	for _, n := range slices.Concat(lab.Nodes, lab.Etcd) {
		all += shell(t, n, "sha256sum /etc/kubernetes/manifests/*; ls -R /etc/kubernetes/pki")
	}
	return all
}

// TestRotateCA rotates under load, with a kill in each stage.
func TestRotateCA(t *testing.T) { shapes(t, rotateCA) }

func rotateCA(t *testing.T) {
	old, files := steal(t), manifests(t)
	open := old.awaitAdmission(t)
	refused := play(t, "rotate-ca", "--limit", "masters")
	require.Equal(t, "unchanged", refused.Outcome)
	require.Contains(t, refused.stderr, "--set 'leave_out=["+lab.Workers[0].Name+"]'")
	refused = play(t, "rotate-ca")
	require.Equal(t, "unchanged", refused.Outcome)
	require.Contains(t, refused.stderr, "these pods would not trust the new CA: default/aggregated-")
	apply(t, "apiVersion: "+map[bool]string{true: "policy/v1beta1", false: "policy/v1"}[lab.Version == "1.20.3"]+
		"\nkind: PodDisruptionBudget\nmetadata: {name: holder}\nspec: {maxUnavailable: 1, selector: {matchLabels: {holder: Deployment}}}\n")
	generation := holdCA(t, "Deployment", "default")

	underLoad(t, "stages 1 and 2", adminConf(t), func() { // with a kubeconfig that knows nothing of the new CA
		said := resumes(t, killAt(t, "m2", "trust_restart", "rotate-ca", "--set", "stage=trust"), attention)
		require.Contains(t, said, "--set 'roll_namespaces=[default,kube-system]'")
		require.Contains(t, play(t, "rotate-ca").stderr, "these pods are older", "they stop the stage")
		said = resumes(t, killAt(t, "m2", "sign_leaves", "rotate-ca", "--set", rollAll), attention)
		require.Contains(t, said, "is at stage 2 of 3")
	})
	require.Equal(t, "2", generation(), "a rollout keeps the only replica, which its budget would let go")
	require.Equal(t, open, old.admitted(t))
	underLoad(t, "stage 3", adminConf(t), func() {
		resumes(t, killAt(t, "m3", "drop_restart", "rotate-ca", "--set", "stage=drop", "--set", rollAll), 0)
	})
	requireRevoked(t, old, open)
	require.Equal(t, files, manifests(t))
	requireWorks(t)
	requireUnchanged(t, succeeds(t, "rotate-ca", "--set", "stage=drop"))

	requireJoins(t)
	before := serials(t)
	shell(t, lab.Nodes[0], "kubeadm certs renew all")
	require.NotEqual(t, before, serials(t))
	succeeds(t)
	requireWorks(t)
}

// requireJoins proves that a kubelet gets its next certificate, and that a node can join by the hash of
// the present CA.
func requireJoins(t *testing.T) {
	t.Helper()
	const pem = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	w := lab.Workers[0]
	require.NoError(t, lab.Expire(t.Context(), time.Minute, w)) // five sixths of its life are over
	shell(t, w, "systemctl restart kubelet")
	eventually(t, func() error {
		if left := time.Until(onDisk(t, w, pem).NotAfter); left < 300*24*time.Hour {
			return fmt.Errorf("the kubelet's certificate has %s left", left)
		}
		return nil
	})

	joinAgain(t, w)
}

// joinAgain removes a worker from the cluster, and lets it join with the command that a master prints.
func joinAgain(t *testing.T, w cluster.Node) {
	t.Helper()
	require.NoError(t, lab.Halt(t.Context(), w))
	_, err := lab.Kubectl(t.Context(), "delete", "node", w.Name)
	require.NoError(t, err)
	words := strings.Fields(shell(t, lab.Nodes[0], "kubeadm token create --print-join-command"))
	hash := words[slices.Index(words, "--discovery-token-ca-cert-hash")+1]
	shell(t, w, "rm -rf /etc/kubernetes/pki /etc/kubernetes/kubelet.conf /var/lib/kubelet/pki\n"+
		"sed 's/unsafeSkipCAVerification: true/caCertHashes: [\""+hash+"\"]/' /etc/lab/kubeadm-w1.yaml >/run/join.yaml\n"+
		"kubeadm join --config /run/join.yaml --skip-phases=preflight")
	eventually(t, func() error { return lab.Healthy(t.Context()) })
}

// TestRotateSAKey replaces the key of service accounts under load.
func TestRotateSAKey(t *testing.T) { shapes(t, rotateSAKey) }

func rotateSAKey(t *testing.T) {
	apply(t, "apiVersion: v1\nkind: Secret\ntype: kubernetes.io/service-account-token\nmetadata: {name: ci, annotations: {kubernetes.io/service-account.name: default}}\n")
	token := func() (text string) {
		eventually(t, func() (err error) {
			if text, err = lab.Kubectl(t.Context(), "get", "secret", "ci", "-o", `go-template={{.data.token | base64decode}}`); err == nil && text == "" {
				err = fmt.Errorf("no token")
			}
			return err
		})
		return text
	}
	status := func(token string) string {
		return shell(t, lab.Nodes[0], "curl -sk -o /dev/null -w '%{http_code}' -H 'Authorization: Bearer "+token+"' https://"+lab.Balancer()+"/api")
	}
	old, admin := token(), adminConf(t)
	underLoad(t, "stages 1 and 2", admin, func() {
		require.Contains(t, signs(t, "rotate-sa-key", "--set", rollAll).findings(), "default/ci")
	})
	require.Equal(t, "200", status(old))
	underLoad(t, "stage 3", admin, func() { succeeds(t, "rotate-sa-key", "--set", "stage=drop") })
	require.Equal(t, "401", status(old))
	require.Equal(t, "200", status(token()))
	requireWorks(t)
	requireUnchanged(t, succeeds(t, "rotate-sa-key", "--set", "stage=drop"))
}

// TestRotateOneMaster is the short scenario: all stages on a single master.
func TestRotateOneMaster(t *testing.T) {
	on(t, cluster.Options{Masters: 1})
	rotateAll(t)
}

func rotateAll(t *testing.T) {
	old, files := steal(t), manifests(t)
	open := old.awaitAdmission(t)
	first := signs(t, "rotate-ca")
	adminConf(t)
	figures(t, "stages 1 and 2 %.0f s, stage 3 %.0f s", first.took.Seconds(), succeeds(t, "rotate-ca", "--set", "stage=drop").took.Seconds())
	requireRevoked(t, old, open)
	require.Equal(t, files, manifests(t))
	requireWorks(t)
}

// TestRotateExternalEtcd has the key of etcd's CA on no master, and only on the first of three members.
func TestRotateExternalEtcd(t *testing.T) {
	onCALab(t, cluster.Options{Masters: 1, ExternalEtcd: true})
	rotateAll(t)
	for _, n := range slices.Concat(lab.Nodes, lab.Etcd[1:]) {
		shell(t, n, "test ! -e "+pki+"etcd/ca.key")
	}
	requireMembersServeDisk(t)
}

// TestRotationLeavesAWorker backs out of one rotation, and finishes another while the worker is offline.
func TestRotationLeavesAWorker(t *testing.T) {
	onCALab(t, cluster.Options{Masters: 1, Worker: true})
	w, ca := lab.Workers[0], onDisk(t, lab.Nodes[0], pki+"ca.crt")
	r := signs(t, "rotate-ca", "--set", "cas=[ca]")
	code, stdout, stderr, _ := call(t, "rollback", r.Run, "--yes", "--run-dir", runDir)
	require.Zero(t, code, stdout+stderr)
	require.True(t, ca.Equal(onDisk(t, w, pki+"ca.crt")))
	requireWorks(t) // with the first admin.conf

	require.NoError(t, lab.Halt(t.Context(), w))
	without := []string{"rotate-ca", "--set", "cas=[ca]", "--limit", "masters", "--set", "leave_out=[" + w.Name + "]"}
	signs(t, without...)
	adminConf(t)
	dropped := play(t, append(without, "--set", "stage=drop")...)
	require.Equal(t, attention, dropped.code, dropped.stderr)
	require.Contains(t, dropped.findings(), "certbook run rotate-ca --set stage=drop --set 'cas=[ca]'")
	shell(t, w, "systemctl start kubelet")
	require.Equal(t, "ok", play(t, "rotate-ca", "--set", "stage=drop", "--set", "cas=[ca]").Outcome)
	requireWorks(t)
}
