//go:build full

package cas_test

import (
	"encoding/base64"
	"encoding/pem"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/engine/audit"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// These tests run rotate-ca and rotate-sa-key on files of the real kubeadm, where each run makes one
// stage because nothing restarts, and in the sandbox. openssl is the judge.

// goes runs a playbook, which must end with an exit code, and leave all holders in agreement.
func (s caSite) goes(t *testing.T, code int, args ...string) string {
	t.Helper()
	before := s.files(t)
	planned, stdout, stderr := s.Run(t, append([]string{"plan"}, args...)...)
	require.Contains(t, []int{0, clitest.AttentionCode}, planned, stdout+stderr)
	require.Equal(t, before, s.files(t))
	got, stdout, stderr := s.Run(t, append([]string{"run"}, args...)...)
	require.Equal(t, code, got, stdout+stderr)
	return strings.Join(strings.Fields(stdout+stderr), " ")
}

// verifies reports whether openssl accepts a certificate, with the others of its file, under CAs.
func verifies(t *testing.T, cas, chain string) bool {
	t.Helper()
	dir := t.TempDir()
	nodetest.Put(t, dir+"/cas", cas, 0o600)
	nodetest.Put(t, dir+"/chain", chain, 0o600)
	return exec.Command("openssl", "verify", "-no-CApath", "-CAfile", dir+"/cas", "-untrusted", dir+"/chain", dir+"/chain").Run() == nil
}

// blocks returns the PEM blocks of a text.
func blocks(text string) (list []string) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		list = append(list, string(pem.EncodeToMemory(block)))
	}
	return list
}

func (s caSite) pki(t *testing.T, host, file string) string {
	t.Helper()
	return nodetest.Text(t, s.trees[host].Path(clitest.PKIDir+file))
}

// identities describes the certificates of a tree without what must be new.
func identities(t *testing.T, tree kubeadm.Tree) (text string) {
	t.Helper()
	for _, name := range []string{"apiserver", "etcd-peer", "front-proxy-client"} {
		text += askOpenSSL(t, "x509", "-in", tree.CertFile(name), "-noout", "-subject", "-ext", "subjectAltName,keyUsage,extendedKeyUsage,basicConstraints")
	}
	return text
}

func TestRotateCA(t *testing.T) {
	t.Parallel()
	m1, m2, foreign := clitest.MastersOfTwoClusters(t)
	year := time.Now().AddDate(1, 0, 0)
	drop := []string{"rotate-ca", "--set", "stage=drop"}
	t.Run("in stages, with renewals between them", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2, "w1": clitest.Worker(t, m1, "w1", year)})
		first, who := s.files(t), identities(t, m2)
		old := s.pki(t, "m1", "ca.crt")
		s.refuses(t, "there is no rotation of ca, etcd-ca, front-proxy-ca", drop...)

		require.Contains(t, s.goes(t, clitest.AttentionCode, "rotate-ca"), "is at stage 1 of 3")
		require.Equal(t, old, blocks(s.pki(t, "w1", "ca.crt"))[0])
		require.Equal(t, old, s.pki(t, "m2", "ca-signer.crt"))
		require.Contains(t, nodetest.Text(t, s.trees["m2"].Path("/etc/kubernetes/manifests/kube-controller-manager.yaml")), "--cluster-signing-cert-file="+clitest.PKIDir+"ca-signer.crt")
		s.accepted(t)
		s.refuses(t, "next: first, go on with the rotation: certbook run rotate-ca --set stage=sign", drop...)
		s.refuses(t, "a rotation of ca has begun", "extend-ca")
		s.goes(t, clitest.AttentionCode, "renew", "--set", "force=true")

		said := s.goes(t, clitest.AttentionCode, "rotate-ca")
		require.Contains(t, said, "is at stage 2 of 3")
		require.Contains(t, said, "these need a new one: admin.conf")
		s.accepted(t)
		fresh := blocks(s.pki(t, "m1", "ca.crt"))[0]
		require.Equal(t, fresh, s.pki(t, "m2", "ca-signer.crt"))
		for _, ca := range []string{old, fresh} {
			require.True(t, verifies(t, ca, s.pki(t, "m2", "apiserver.crt")), "clients with either CA trust the API server")
		}
		signed := s.files(t)
		s.goes(t, clitest.AttentionCode, "rotate-ca", "--set", "stage=trust")
		require.Equal(t, signed, s.files(t), "an earlier stage takes nothing back")
		code, stdout, _ := s.Run(t, "check")
		require.Equal(t, clitest.AttentionCode, code)
		require.Contains(t, stdout, "certbook run rotate-ca --set stage=drop --set 'cas=[ca,etcd-ca,front-proxy-ca]' -i ")
		s.goes(t, clitest.AttentionCode, "renew", "--set", "force=true", "--limit", "m1")

		s.mends(t, drop...)
		require.Equal(t, fresh, s.pki(t, "w1", "ca.crt"))
		require.Equal(t, who, identities(t, s.trees["m2"]))
		for host, files := range s.files(t) {
			require.ElementsMatch(t, slices.Collect(maps.Keys(first[host])), slices.Collect(maps.Keys(files)))
			for name, f := range files {
				if strings.Contains(name, "/manifests/") {
					require.Equal(t, first[host][name], f)
				} else if strings.HasPrefix(name, clitest.PKIDir) && !strings.HasPrefix(name, clitest.PKIDir+"sa.") && f.Data != "" {
					require.NotEqual(t, first[host][name].Data, f.Data, name)
					require.Equal(t, first[host][name].Mode, f.Mode, name)
				}
			}
			kept, _ := filepath.Glob(s.trees[host].Path("/var/lib/certbook/rotation/*"))
			require.Empty(t, kept)
		}
		require.False(t, verifies(t, fresh, first["m1"][clitest.PKIDir+"apiserver-kubelet-client.crt"].Data))
		s.refuses(t, "there is no rotation of ca, etcd-ca, front-proxy-ca", "rotate-ca", "--set", "stage=back")
	})
	t.Run("with a kubeadm that reads no chains", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": clitest.OnLoopback(t, kubeadm.Layout(t, kubeadm.Options{Version: "1.19.16"}))})
		old := s.pki(t, "m1", "ca.crt")
		for range 2 {
			s.goes(t, clitest.AttentionCode, "rotate-ca", "--set", "cas=[ca]")
		}
		before := s.pki(t, "m1", "apiserver.crt")
		s.goes(t, clitest.AttentionCode, "renew", "--set", "force=true", "--set", "names=[apiserver]")
		require.NotEqual(t, before, s.pki(t, "m1", "apiserver.crt"))
		require.True(t, verifies(t, old, s.pki(t, "m1", "apiserver.crt")), "clients with the old CA still trust the API server")
		s.goes(t, 0, drop...)
		require.Len(t, blocks(s.pki(t, "m1", "apiserver.crt")), 1)
		s.accepted(t)
	})
	t.Run("backed out", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2})
		first := s.files(t)
		for _, stage := range []string{"sign", "sign", "back"} {
			s.goes(t, clitest.AttentionCode, "rotate-ca", "--set", "cas=[ca]", "--set", "stage="+stage)
		}
		s.goes(t, 0, "rotate-ca", "--set", "stage=back")
		s.accepted(t)
		for _, file := range []string{"ca.crt", "ca.key", "etcd/server.crt"} {
			require.Equal(t, first["m2"][clitest.PKIDir+file].Data, s.pki(t, "m2", file))
		}
		require.Len(t, blocks(s.pki(t, "m2", "apiserver.crt")), 1)
	})
	t.Run("a worker comes back after the drop", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "w1": clitest.Worker(t, m1, "w1", year)})
		first := s.files(t)
		for _, stage := range []string{"sign", "sign", "drop"} {
			s.goes(t, map[bool]int{true: clitest.AttentionCode}[stage == "sign"], "rotate-ca", "--set", "stage="+stage, "--limit", "m1")
		}
		require.Equal(t, first["w1"], s.files(t)["w1"])
		s.mends(t, drop...)
	})
	t.Run("a worker gets no other identity", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "w1": clitest.Worker(t, m1, "w1", year)})
		var text []byte
		for _, found := range regexp.MustCompile(`client-\w+-data: (\S+)`).FindAllStringSubmatch(nodetest.Text(t, m1.CertFile("super-admin.conf")), -1) {
			part, err := base64.StdEncoding.DecodeString(found[1])
			require.NoError(t, err)
			text = append(text, part...)
		}
		require.NoError(t, os.Remove(s.trees["w1"].Path(clitest.CurrentPEM)))
		require.NoError(t, os.WriteFile(s.trees["w1"].Path(clitest.CurrentPEM), text, 0o600))
		s.Run(t, "run", "rotate-ca")
		_, stdout, _ := s.Run(t, "run", "rotate-ca")
		require.Contains(t, stdout, "that Certbook does not issue: "+clitest.CurrentPEM)
		require.Equal(t, string(text), nodetest.Text(t, s.trees["w1"].Path(clitest.CurrentPEM)))
	})
	t.Run("a certificate of the site stops the drop", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1})
		clitest.CopyFile(t, m1.CertFile("scheduler.conf"), s.trees["m1"].Path("/etc/kubernetes/konnectivity-server.conf"))
		s.goes(t, clitest.AttentionCode, "rotate-ca")
		require.Contains(t, s.goes(t, clitest.AttentionCode, "rotate-ca"), "that Certbook does not issue: /etc/kubernetes/konnectivity-server.conf")
		signed := s.files(t)
		code, _, stderr := s.Run(t, append([]string{"run"}, drop...)...)
		require.Equal(t, clitest.AttentionCode, code, stderr)
		require.Equal(t, signed, s.files(t))
		s.Run(t, append([]string{"run"}, append(drop, "--set", "leave_out=[/etc/kubernetes/konnectivity-server.conf]")...)...)
		require.Len(t, blocks(s.pki(t, "m1", "ca.crt")), 1)
	})
	t.Run("external etcd, and RSA", func(t *testing.T) {
		t.Parallel()
		master, etcd := clitest.WithExternalEtcd(t)
		clitest.OnLoopback(t, master)
		for _, name := range []string{"/etc/kubernetes/kubelet.conf", clitest.PKIDir + "ca.crt", "/var/lib/kubelet/pki"} { // it is no node
			require.NoError(t, os.RemoveAll(etcd.Path(name)))
		}
		newCASite(t, map[string]kubeadm.Tree{"m1": master}).refuses(t, "no host of this run has the key of CA etcd-ca", "rotate-ca")
		s := newCASite(t, map[string]kubeadm.Tree{"m1": master, "e1": etcd})
		for range 2 {
			require.Contains(t, s.goes(t, clitest.AttentionCode, "rotate-ca"), "m1 trust_nodes ok", "a host of etcd cannot ask the cluster")
		}
		require.Contains(t, s.goes(t, 0, drop...), "m1 drop_published ok")
		s.accepted(t)
		require.NoFileExists(t, s.trees["m1"].KeyFile("etcd-ca"))
		require.False(t, verifies(t, s.pki(t, "m1", "etcd/ca.crt"), nodetest.Text(t, etcd.CertFile("etcd-peer"))))
	})
	t.Run("refused", func(t *testing.T) {
		t.Parallel()
		newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": foreign}).refuses(t, "CA ca on m2 is damaged or another one", "rotate-ca")
		for _, playbook := range []string{"rotate-ca", "rotate-sa-key"} {
			newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2}).refuses(t, "--limit can only leave out workers", playbook, "--limit", "m1")
		}
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1})
		s.refuses(t, "ten years are 3650d", "rotate-ca", "--set", "ca_validity=10d", "--set", "cas=[ca]")
		s.refuses(t, "sa is no CA; 'certbook run rotate-sa-key -i ", "rotate-ca", "--set", "cas=[sa]")
		askOpenSSL(t, "x509", "-in", m1.CertFile("front-proxy-ca"), "-CA", foreign.CertFile("ca"), "-CAkey", foreign.KeyFile("ca"), "-set_serial", "2", "-out", s.trees["m1"].CertFile("front-proxy-ca"))
		s.refuses(t, "front-proxy-ca.crt is signed by another CA", "rotate-ca")
		endCAs(t, s.trees["m1"], -1)
		s.refuses(t, "is not valid now, so that 'certbook run extend-ca -i ", "rotate-ca")
	})
}

func TestRotateSAKey(t *testing.T) {
	t.Parallel()
	m1, m2, _ := clitest.MastersOfTwoClusters(t)
	s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2})
	public := func() string {
		return askOpenSSL(t, "pkey", "-pubout", "-in", s.trees["m2"].Path(clitest.PKIDir+"sa.key"))
	}
	old := public()
	require.Contains(t, s.goes(t, clitest.AttentionCode, "rotate-sa-key"), "certbook run rotate-sa-key --set stage=sign")
	both := blocks(s.pki(t, "m2", "sa.pub"))
	require.Equal(t, []string{old, old}, []string{both[0], public()})
	require.Contains(t, s.goes(t, clitest.AttentionCode, "rotate-sa-key"), "certbook run rotate-sa-key --set stage=drop")
	require.Equal(t, both[1], public())
	require.ElementsMatch(t, both, blocks(s.pki(t, "m2", "sa.pub")))
	s.mends(t, "rotate-sa-key", "--set", "stage=drop")
	require.Equal(t, both[1], askOpenSSL(t, "pkey", "-pubin", "-in", s.trees["m2"].Path(clitest.PKIDir+"sa.pub")))
}

// TestRotationKilled kills rotations in the sandbox. One is resumed after each kill, and others are
// backed out. With FAULTS=all there is a kill before each step, and before each change is logged as done.
func TestRotationKilled(t *testing.T) {
	t.Parallel()
	for playbook, file := range map[string]string{"rotate-ca": "ca.crt", "rotate-sa-key": "sa.pub"} {
		t.Run(playbook, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewCustomized(t)
			trusted := func() string {
				t.Helper()
				text := nodetest.Text(t, s.Dir+"/m1"+clitest.PKIDir+file)
				require.Len(t, blocks(text), 1)
				require.Equal(t, text, nodetest.Text(t, s.Dir+"/m3"+clitest.PKIDir+file))
				s.Exits(t, 0, "certbook", "check", "-i", s.Inventory, "--warn", "1d")
				return text
			}
			run := func(stage string) []string {
				return []string{"run", playbook, "--yes", "-i", s.Inventory, "--set", "stage=" + stage}
			}
			s.Exits(t, 0, "certbook", "run", "--yes", "-i", s.Inventory) // so that nothing else needs attention
			old := trusted()
			kills := map[string][]string{
				"sign": {"step-changed m1/new_keys", "step-changed m2/trust_files", "step-started m2/sign_restart"},
				"drop": {"step-started m1/drop_restart", "step-started m1/forget"},
			}
			backOut := []string{"step-started m2/sign_restart"}
			if os.Getenv("FAULTS") == "all" {
				s.Exits(t, clitest.AttentionCode, append([]string{"certbook"}, run("sign")...)...)
				kills["sign"], backOut = killPoints(t, s)
				s.Exits(t, 0, append([]string{"certbook"}, run("drop")...)...)
				kills["drop"], _ = killPoints(t, s)
				old = trusted()
			}
			for _, at := range backOut {
				t.Run("back out "+strings.ReplaceAll(at, "/", " "), func(t *testing.T) {
					s.Exits(t, -1, append([]string{"certbook-cut", "kill", at}, run("sign")...)...)
					logs := s.Runs().Logs()
					s.Exits(t, 0, "certbook", "rollback", "--yes", logs[len(logs)-1])
					require.Equal(t, old, trusted())
				})
			}
			for _, stage := range []string{"sign", "drop"} {
				next := run(stage)
				for _, at := range kills[stage] {
					t.Run(stage+" "+strings.ReplaceAll(at, "/", " "), func(t *testing.T) {
						s.Exits(t, -1, append([]string{"certbook-cut", "kill", at}, next...)...)
					})
					next = []string{"resume", "--yes"}
				}
				s.Exits(t, map[string]int{"sign": clitest.AttentionCode}[stage], append([]string{"certbook"}, next...)...)
			}
			require.NotEqual(t, old, trusted())
			require.NotContains(t, s.Exits(t, 0, "certbook", "status"), "unfinished")
		})
	}
}

// killPoints returns where the last run could have been killed in the plays that take one host at a time, and
// those of these places that follow a change.
func killPoints(t *testing.T, s clitest.Customized) (all, changes []string) {
	t.Helper()
	logs, skipped := s.Runs().Logs(), map[string]bool{}
	require.NoError(t, audit.Read(logs[len(logs)-1], func(r audit.Record) error {
		switch e := r.Event; {
		case !slices.Contains([]string{"trust", "sign", "drop"}, e.Play) && !slices.Contains([]string{"m1/new_keys", "m1/forget"}, e.Host+"/"+e.Step):
		case e.Kind == engine.StepStarted:
			all = append(all, clitest.EventName(e))
		case e.Kind == engine.StepSkipped:
			skipped["step-started "+e.Host+"/"+e.Step] = true
		case e.Kind == engine.StepChanged && e.Action != "wait-ready" && e.Action != "copy-file": // these depend on speed, and on earlier runs
			all, changes = append(all, clitest.EventName(e)), append(changes, clitest.EventName(e))
		}
		return nil
	}))
	return slices.DeleteFunc(all, func(at string) bool { return skipped[at] }), changes
}
