//go:build full

package renewal_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/engine/audit"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// These tests reproduce known problems of renewing kubeadm's certificates, with real
// kubeadm binaries: cases in which other procedures fail silently.

// loggedEvents reads and verifies the audit log of the machine's only run.
func loggedEvents(t *testing.T, m clitest.Machine) []engine.Event {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(m.RunDir, "*", "audit.jsonl"))
	require.NoError(t, err)
	require.Len(t, logs, 1)
	var events []engine.Event
	require.NoError(t, audit.Read(logs[0], func(r audit.Record) error {
		events = append(events, r.Event)
		return nil
	}))
	require.NotEmpty(t, events)
	return events
}

// kubeadmCommands returns the kubeadm commands of a run.
func kubeadmCommands(events []engine.Event) []string {
	var list []string
	for _, e := range events {
		if e.Kind == engine.CommandRun && strings.HasPrefix(e.Argv, "kubeadm ") {
			list = append(list, e.Argv)
		}
	}
	return list
}

// outcomeNames returns the certificates for which step renew has this result in the JSON
// report.
func outcomeNames(t *testing.T, report, result string) []string {
	t.Helper()
	var doc struct {
		Hosts []struct {
			Steps []struct {
				ID      string
				Outputs struct {
					Outcomes []struct{ Name, Result string }
				}
			}
		}
	}
	require.NoError(t, json.Unmarshal([]byte(report), &doc))
	var names []string
	for _, s := range doc.Hosts[0].Steps {
		for _, o := range s.Outputs.Outcomes {
			if s.ID == "renew" && o.Result == result {
				names = append(names, o.Name)
			}
		}
	}
	return names
}

func without(list []string, out ...string) []string {
	var left []string
	for _, s := range list {
		if !strings.Contains(" "+strings.Join(out, " ")+" ", " "+s+" ") {
			left = append(left, s)
		}
	}
	return left
}

func TestTrapAlphaCommand(t *testing.T) {
	t.Parallel()
	for _, v := range kubeadm.Versions() {
		t.Run(v, func(t *testing.T) {
			m := clitest.Local(t, clitest.DueMaster(t, v))
			code, _, stderr := m.Run(t, "run", "renew")
			require.Equal(t, 0, code, stderr)
			commands := kubeadmCommands(loggedEvents(t, m))
			renew := "kubeadm certs renew "
			if v == "1.19.16" {
				renew = "kubeadm alpha certs renew "
			}
			ran := 0
			for _, c := range commands {
				if strings.Contains(c, " renew ") {
					ran++
					require.True(t, strings.HasPrefix(c, renew), c)
				}
			}
			require.Positive(t, ran, "renew commands in %q", commands)
		})
	}
}

// TestTrapHelpInsteadOfRenewal runs "kubeadm alpha certs renew all" on a kubeadm that no
// longer has that command: it prints its help and exits with 0.
func TestTrapHelpInsteadOfRenewal(t *testing.T) {
	t.Parallel()
	tree := clitest.DueMaster(t, "1.34.3")
	m := clitest.Local(t, tree)
	program := tree.Path("/usr/local/bin/kubeadm")
	require.NoError(t, os.Remove(program))
	script := "#!/bin/sh\nif [ \"$1 $2\" = 'certs renew' ]; then exec " + tree.Binary + " alpha certs renew \"$3\"; fi\nexec " + tree.Binary + " \"$@\"\n"
	require.NoError(t, os.WriteFile(program, []byte(script), 0o755))
	before := clitest.Snapshot(t, tree)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "printed its help and did nothing")
	require.Equal(t, before, clitest.Snapshot(t, tree))
}

// TestTrapsRefused has cases that must fail before anything is changed.
func TestTrapsRefused(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	remove := func(name string) func(*testing.T, kubeadm.Tree) {
		return func(t *testing.T, tree kubeadm.Tree) { require.NoError(t, os.Remove(tree.Path(name))) }
	}
	image := func(version string) func(*testing.T, kubeadm.Tree) {
		return func(t *testing.T, tree kubeadm.Tree) {
			file := tree.Path("/etc/kubernetes/manifests/kube-apiserver.yaml")
			data, err := os.ReadFile(file)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(file, bytes.ReplaceAll(data, []byte("kube-apiserver:v1.34.3"), []byte("kube-apiserver:"+version)), 0o600))
		}
	}
	clock := func(shift string) func(*testing.T, kubeadm.Tree) {
		return func(t *testing.T, tree kubeadm.Tree) {
			script := "#!/bin/sh\necho $(($(/bin/date +%s) " + shift + ")).5\n"
			require.NoError(t, os.WriteFile(tree.Path("/usr/local/bin/date"), []byte(script), 0o755))
		}
	}
	for name, trap := range map[string]struct {
		set  func(*testing.T, kubeadm.Tree)
		want []string
	}{
		"key of another CA": {
			func(t *testing.T, tree kubeadm.Tree) { kubeadm.ReplaceKey(t, tree, "ca") },
			[]string{"preflight: ca: the key /etc/kubernetes/pki/ca.key does not match the certificate ca.crt"},
		},
		"expired CA": {
			func(t *testing.T, tree kubeadm.Tree) {
				kubeadm.Reissue(t, tree, []string{"ca"}, time.Now().Add(-48*time.Hour), time.Now().Add(-24*time.Hour))
			},
			[]string{"CA ca expired on ", "renewing certificates does not help; run 'certbook run extend-ca --"},
		},
		"no kubeadm": {
			remove("/usr/local/bin/kubeadm"),
			[]string{"preflight: there is no kubeadm on this host; install the version of the cluster"},
		},
		"kubeadm is older": {
			image("v1.35.1"), []string{"preflight: kubeadm v1.34.3 does not support cluster version v1.35.1; use kubeadm v1.35"},
		},
		"kubeadm is newer": {
			image("v1.32.0"), []string{"preflight: kubeadm v1.34.3 does not support cluster version v1.32.0; use kubeadm v1.32"},
		},
		"clock an hour ahead": {
			clock("+ 3600"), []string{"preflight: the clock differs from the controller's by 1h0m0s; correct it first"},
		},
		"clock an hour behind": {
			clock("- 3600"), []string{"preflight: the clock differs from the controller's by -1h0m0s; correct it first"},
		},
		"little space": {
			func(t *testing.T, tree kubeadm.Tree) { clitest.SmallDisk(t, tree, "size=2m") }, []string{"preflight: /etc/kubernetes has only 2 MiB free, and needs 100"},
		},
		"second manifest": {
			func(t *testing.T, tree kubeadm.Tree) {
				clitest.CopyFile(t, tree.Path("/etc/kubernetes/manifests/etcd.yaml"), tree.Path("/etc/kubernetes/manifests/etcd.yaml.bak"))
			},
			[]string{"preflight: ", "mv -i /etc/kubernetes/manifests/etcd.yaml.bak /root/"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			trap.set(t, m.Tree)
			before := clitest.Snapshot(t, m.Tree)
			code, _, stderr := m.Run(t, "run", "renew")
			require.Equal(t, 1, code)
			for _, w := range trap.want {
				require.Contains(t, stderr, w)
			}
			require.Equal(t, before, clitest.Snapshot(t, m.Tree))
			for _, c := range kubeadmCommands(loggedEvents(t, m)) {
				require.NotContains(t, c, " renew ")
			}
		})
	}
}

// TestTrapsLeftOut renews the other certificates if a step allows that.
func TestTrapsLeftOut(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	all := clitest.Renewable(fresh)
	signedByCA := []string{"apiserver", "apiserver-kubelet-client", "admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf"}
	for name, trap := range map[string]struct {
		set     func(*testing.T, kubeadm.Tree)
		overlay string
		renewed []string
		outcome string
		of      []string
	}{
		"names": {
			func(t *testing.T, tree kubeadm.Tree) { kubeadm.Corrupt(t, tree, "etcd-peer") },
			"- {id: renew, with: {names: [" + strings.Join(without(all, "etcd-peer"), ", ") + "]}}\n",
			without(all, "etcd-peer"), "renewed", without(all, "etcd-peer"),
		},
		"external CA": {
			func(t *testing.T, tree kubeadm.Tree) {
				require.NoError(t, os.Remove(tree.Path("/etc/kubernetes/pki/ca.key")))
			},
			"- {id: requests, off: they are signed another day}\n- {id: install, off: likewise}\n",
			without(all, signedByCA...), "external-ca", signedByCA,
		},
		"missing": {
			func(t *testing.T, tree kubeadm.Tree) {
				require.NoError(t, os.Remove(tree.CertFile("apiserver-etcd-client")))
			},
			"- {id: renew, with: {missing: skip}}\n",
			without(all, "apiserver-etcd-client"), "missing", []string{"apiserver-etcd-client"},
		},
		"CA ends first": {
			func(t *testing.T, tree kubeadm.Tree) {
				kubeadm.Reissue(t, tree, []string{"ca"}, time.Now().Add(-time.Hour), time.Now().Add(5*24*time.Hour))
			},
			"- {id: renew, with: {force: false}}\n",
			all, "ca-ends-first", signedByCA,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			old := clitest.Serials(t, m.Tree)
			trap.set(t, m.Tree)
			code, stdout, stderr := m.Run(t, append([]string{"run", "renew", "-o", "json"}, clitest.Overlay(t, trap.overlay)...)...)
			require.Equal(t, 3, code, "what is left needs attention: %s", stderr)
			if name == "names" {
				require.NoError(t, os.Remove(m.Tree.CertFile("etcd-peer"))) // cannot be compared
			}
			clitest.RequireOnly(t, m.Tree, old, trap.renewed...)
			require.ElementsMatch(t, trap.of, outcomeNames(t, stdout, trap.outcome))
		})
	}
}
