//go:build e2e

package e2e_test

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// situations returns those of TestRepair. The ones without a report were found by trying Certbook as a new user would.
func situations() []situation {
	return slices.Concat(onlyExpired(), halfRepaired(), cannotStart(), wrongCAs(), onlyPartlyOurs(), refusedConnections(), []situation{otherCAInClusterInfo()})
}

// onlyExpired returns the situations in which nobody has tried anything yet, except perhaps a reboot.
func onlyExpired() []situation {
	return []situation{{
		name:     "expired-and-rebooted",
		reports:  []string{"kubernetes/kubeadm#581", "kubernetes/kubernetes#107489"},
		isShort:  true,
		mostRows: 40,
		arrange: func(t *testing.T, p *person) {
			expireMasters(t, p, everything)
			reboot(t, lab.Nodes...)
		},
	}, {
		name:     "expired-while-running",
		reports:  []string{"kubernetes/kubeadm#581", "kubernetes/kubernetes#56626", "snowdrop/k8s-infra#260"},
		mostRows: 40,
		arrange: func(t *testing.T, p *person) {
			expireWhileRunning(t)
			p.copyAdminConf(t)
		},
	}, {
		name:     "rebooted-with-a-valid-kubelet",
		reports:  []string{"snowdrop/k8s-infra#176"},
		mostRows: 40,
		arrange: func(t *testing.T, p *person) {
			expireMasters(t, p, controlPlane)
			reboot(t, lab.Nodes...)
			awaitExit(t, lab.Nodes[0], "kube-apiserver")
		},
	}, {
		name:        "switched-off-for-a-year",
		reports:     []string{"kubernetes/website#42944", "kubernetes/kubernetes#78758"},
		needsWorker: true,
		who:         onThisMachine,
		arrange: func(t *testing.T, p *person) {
			expireMasters(t, p, everything)
			expire(t, kubeletClient, lab.Workers...)
			reboot(t, everyNode()...)
		},
	}, {
		name:    "kubelet.conf-embeds-an-expired-certificate",
		reports: []string{"kubernetes/kubeadm#1753", "kubernetes/kubernetes#99645"},
		arrange: func(t *testing.T, _ *person) {
			for _, n := range lab.Nodes {
				writeKubeletConf(t, n, n.Name)
			}
			expire(t, " /etc/kubernetes/kubelet.conf", lab.Nodes...)
			reboot(t, lab.Nodes...)
		},
	}, {
		name:    "old-copy-of-admin.conf-of-root",
		reports: []string{"kubernetes/kubernetes#94175"},
		who:     func(t *testing.T) *person { return onNode(t, lab.Nodes[0], "root") },
		arrange: copyExpiredAdminConf,
	}, {
		name:    "old-copy-of-admin.conf-under-sudo",
		who:     func(t *testing.T) *person { return onNode(t, lab.Nodes[0], "ops") },
		arrange: copyExpiredAdminConf,
	}, {
		name:    "no-kubeconfig",
		reports: []string{"kubernetes/kubernetes#44665", "kubernetes/website#3944"},
		who:     func(t *testing.T) *person { return onNode(t, lab.Nodes[0], "ops") },
		arrange: func(t *testing.T, p *person) {
			expire(t, everything, p.node)
			reboot(t, p.node)
			shell(t, p.node, "rm -r /home/ops/.kube")
		},
	}, {
		name:        "on-an-expired-worker",
		reports:     []string{"aws/eks-anywhere#8575", "kubernetes/kubernetes#65991"},
		needsWorker: true,
		who:         func(t *testing.T) *person { return onNode(t, lab.Workers[0], "ops") },
		arrange: func(t *testing.T, _ *person) {
			expire(t, kubeletClient, lab.Workers...)
			reboot(t, lab.Workers...)
		},
		cause: "start from a master",
		act: func(t *testing.T, p *person, _ reply) {
			*p = *onThisMachine(t)
			p.copyAdminConf(t)
		},
	}}
}

// halfRepaired returns the situations in which somebody has followed a part of some instructions.
func halfRepaired() []situation {
	return []situation{{
		name:    "renewed-but-not-restarted",
		reports: []string{"kubernetes/kubernetes#103575", "kubernetes/kubernetes#63128", "kubesphere/kubesphere#3901"},
		arrange: func(t *testing.T, p *person) {
			expireWhileRunning(t)
			p.copyAdminConf(t)
			onMasters(t, "kubeadm certs renew all; systemctl restart kubelet")
		},
	}, {
		name:    "renewed-except-the-kubelet",
		reports: []string{"kubernetes/kubeadm#2054", "kubernetes/kubernetes#102556", "kubernetes/website#42944"},
		arrange: func(t *testing.T, _ *person) {
			expire(t, kubeletClient, lab.Nodes...)
			reboot(t, lab.Nodes...)
		},
	}, {
		name:    "renewed-except-the-kubeconfigs",
		reports: []string{"kubernetes/kubeadm#1361", "kubernetes/kubernetes#78382"},
		arrange: func(t *testing.T, p *person) {
			expireMasters(t, p, kubeconfigs)
			reboot(t, lab.Nodes...)
		},
	}, {
		name:    "renewed-except-etcd",
		reports: []string{"kubernetes/kubeadm#1651", "etcd-io/etcd#15740"},
		arrange: func(t *testing.T, _ *person) {
			expire(t, etcdLeaves, lab.Nodes...)
			reboot(t, lab.Nodes...)
		},
	}, {
		name:              "renewed-on-the-first-master-only",
		reports:           []string{"kubernetes/kubeadm#2814", "kubernetes/kubeadm#581"},
		needsThreeMasters: true,
		arrange: func(t *testing.T, _ *person) {
			expire(t, controlPlane, lab.Nodes[1:]...)
			reboot(t, lab.Nodes...)
		},
	}, {
		name:              "renewed-on-m1-and-m3-is-off",
		needsThreeMasters: true,
		arrange: func(t *testing.T, _ *person) {
			expire(t, controlPlane, lab.Nodes[1:]...)
			require.NoError(t, lab.Fault(t.Context(), "killed", lab.Nodes[2]))
			reboot(t, lab.Nodes[:2]...)
		},
		cause: "--limit '!m3'",
		act: func(t *testing.T, p *person, _ reply) {
			p.types(t, p.repair+" --limit '!m3'")
			require.Zero(t, p.types(t, "kubectl get nodes --request-timeout=20s").code, "the cluster must work without m3")
			require.NoError(t, lab.SwitchOn(t.Context(), lab.Nodes[2]))
		},
	}, {
		name:              "certificates-copied-to-the-other-masters",
		reports:           []string{"kubernetes/kubernetes#118216", "etcd-io/etcd#15740"},
		needsThreeMasters: true,
		arrange: func(t *testing.T, _ *person) {
			archive := shell(t, lab.Nodes[0], "tar -cP "+pki+"apiserver* "+pki+"front* "+pki+"etcd")
			for _, n := range lab.Nodes[1:] {
				_, err := lab.Pipe(t.Context(), n, strings.NewReader(archive), "tar", "-xPm")
				require.NoError(t, err)
			}
			reboot(t, lab.Nodes...)
		},
	}, {
		name:    "certificates-moved-away",
		reports: []string{"kubernetes/kubeadm#581", "snowdrop/k8s-infra#260"},
		arrange: func(t *testing.T, p *person) {
			expireMasters(t, p, controlPlane)
			onMasters(t, "cd "+pki+"; for f in apiserver apiserver-kubelet-client front-proxy-client; do mv $f.crt $f.crt.old; mv $f.key $f.key.old; done")
			reboot(t, lab.Nodes...)
		},
	}, {
		name:    "kubeconfigs-moved-away",
		reports: []string{"kubernetes/kubeadm#581"},
		arrange: func(t *testing.T, p *person) {
			expireMasters(t, p, kubeconfigs)
			onMasters(t, "for f in /etc/kubernetes/*.conf; do mv $f $f.old; done")
			reboot(t, lab.Nodes...)
		},
	}, {
		name:    "kubelet.conf-emptied-by-a-redirection",
		reports: []string{"kubernetes/website#42944"},
		arrange: func(t *testing.T, _ *person) {
			onMasters(t, "rm /var/lib/kubelet/pki/kubelet-client*; : >/etc/kubernetes/kubelet.conf")
			reboot(t, lab.Nodes...)
		},
	}, {
		name:    "kubelet-certificate-deleted",
		reports: []string{"kubernetes/website#28312", "kubernetes/kubernetes#53288"},
		arrange: func(t *testing.T, _ *person) {
			onMasters(t, "rm /var/lib/kubelet/pki/kubelet-client*")
			reboot(t, lab.Nodes...)
		},
	}, {
		name:    "kubelet.conf-for-the-wrong-node",
		reports: []string{"kubernetes/kubeadm#2916", "kubernetes/kubeadm#2354"},
		arrange: func(t *testing.T, _ *person) {
			n := lab.Nodes[0]
			shell(t, n, "rm /var/lib/kubelet/pki/kubelet-client*")
			writeKubeletConf(t, n, n.Host)
			shell(t, n, "systemctl restart kubelet")
		},
	}, {
		name:        "worker-has-the-kubelet-files-of-a-master",
		needsWorker: true,
		who:         onThisMachine,
		arrange: func(t *testing.T, _ *person) {
			archive := shell(t, lab.Nodes[0], "tar -cP "+kubeletPKI)
			_, err := lab.Pipe(t.Context(), lab.Workers[0], strings.NewReader(archive), "tar", "-xPm")
			require.NoError(t, err)
			reboot(t, lab.Workers...)
		},
	}, {
		name:        "worker-was-reset",
		reports:     []string{"kubernetes/kubeadm#668"},
		needsWorker: true,
		who:         onThisMachine,
		arrange: func(t *testing.T, _ *person) {
			shell(t, lab.Workers[0], "kubeadm reset -f --skip-phases=remove-etcd-member")
		},
		cause: "kubeadm token create --print-join-command",
		act:   func(t *testing.T, _ *person, _ reply) { joinAgain(t, lab.Workers[0]) },
	}, {
		name:    "apiserver.crt-made-again-without-its-names",
		reports: []string{"kubernetes/kubeadm#1447", "puppetlabs/puppetlabs-kubernetes#283"},
		arrange: func(t *testing.T, _ *person) {
			for _, n := range lab.Nodes {
				shell(t, n, "rm "+pki+"apiserver.crt "+pki+"apiserver.key; kubeadm init phase certs apiserver"+initFlags(n))
			}
			reboot(t, lab.Nodes...)
		},
	}}
}

//go:embed testdata/swap.sh
var swapScript string

const (
	kubeletConfig     = "/var/lib/kubelet/config.yaml"
	manifestDir       = "/etc/kubernetes/manifests"
	apiServerManifest = manifestDir + "/kube-apiserver.yaml"

	// removeSwap undoes swapScript.
	removeSwap = "umount /proc/swaps; rm /usr/local/sbin/swapoff; sed -i 's/^failSwapOn:.*/failSwapOn: false/' " + kubeletConfig
)

// cannotStart returns the situations in which new certificates are not enough.
func cannotStart() []situation {
	return []situation{{
		name:    "swap",
		reports: []string{"kubernetes/kubeadm#1026", "kubernetes-sigs/kubespray#4697"},
		isShort: true,
		arrange: func(t *testing.T, p *person) {
			afterwards(t, lab.Nodes[0], removeSwap)
			expiredAnd(swapScript)(t, p)
			eventually(t, func() error {
				_, err := lab.Shell(t.Context(), lab.Nodes[0], "systemctl show -p SubState kubelet | grep -q auto-restart")
				return err
			})
		},
		cause: "swap is enabled",
		act: func(t *testing.T, p *person, first reply) {
			shell(t, lab.Nodes[0], "openssl x509 -checkend 0 -in "+pki+"apiserver.crt") // The files come first.
			pastes("swapoff")(t, p, first)
		},
	}, {
		name: "swap-under-a-running-kubelet",
		arrange: func(t *testing.T, p *person) {
			afterwards(t, lab.Nodes[0], removeSwap)
			expireMasters(t, p, controlPlane)
			shell(t, lab.Nodes[0], swapScript)
		},
		cause: "swap is enabled",
		act: func(t *testing.T, p *person, first reply) {
			require.NotContains(t, first.screen, "==>", "no run has begun")
			pastes("swapoff")(t, p, first)
		},
	}, {
		name:    "kubelet-has-lost-its-configuration",
		reports: []string{"kubernetes/kubernetes#73779", "kubernetes/kubernetes#65863"},
		arrange: expiredAnd("mv " + kubeletConfig + " /root"),
		cause:   kubeletConfig,
		act:     does("mv /root/config.yaml " + kubeletConfig),
	}, {
		name:    "kubelet-has-a-removed-flag",
		reports: []string{"kubernetes/website#34755", "kubernetes/website#36896", "kubernetes-sigs/kubespray#8924"},
		arrange: func(t *testing.T, p *person) {
			afterwards(t, lab.Nodes[0], "rm -f /etc/default/kubelet")
			expiredAnd("echo KUBELET_EXTRA_ARGS=--allow-privileged=true >/etc/default/kubelet")(t, p)
		},
		cause: "unknown flag: --allow-privileged",
		act:   does("rm /etc/default/kubelet"),
	}, {
		name:    "kubelet-not-started",
		reports: []string{"kubernetes-sigs/cluster-api-provider-ibmcloud#181"},
		arrange: func(t *testing.T, p *person) {
			expireMasters(t, p, controlPlane)
			require.NoError(t, lab.Halt(t.Context(), lab.Nodes...))
		},
	}, {
		name:    "runtime-not-started",
		reports: []string{"kubernetes/kubernetes#66457"},
		arrange: func(t *testing.T, p *person) {
			runtime, _ := lab.Software()
			afterwards(t, lab.Nodes[0], "systemctl start "+runtime)
			expiredAnd("systemctl stop "+strings.Replace(runtime, "docker", "docker.socket docker", 1))(t, p)
		},
		cause: "is not running",
		act:   pastes("systemctl"),
	}, {
		name:    "manifests-moved-up",
		reports: []string{"Cray-HPE/docs-csm#5245"},
		arrange: expiredAnd("mv " + manifestDir + "/*.yaml /etc/kubernetes"),
		cause:   "/etc/kubernetes/etcd.yaml",
		act:     pastes("mkdir "),
	}, {
		name:    "backup-among-the-manifests",
		reports: []string{"kubernetes/kubeadm#2823", "kubernetes/website#54427"},
		arrange: expiredAnd("cp " + apiServerManifest + " " + apiServerManifest + ".bak"),
		cause:   "kube-apiserver.yaml.bak",
		act:     pastes("mv -i "),
	}, {
		name:    "mistake-in-a-manifest",
		reports: []string{"kubernetes/kubernetes#48219", "kubernetes/kubeadm#106"},
		arrange: func(t *testing.T, p *person) {
			expireMasters(t, p, controlPlane)
			shell(t, lab.Nodes[0], "sed -i s/--secure-port/--secure-prot/ "+apiServerManifest)
			reboot(t, lab.Nodes...)
			awaitExit(t, lab.Nodes[0], "kube-apiserver")
		},
		cause: "unknown flag: --secure-prot",
		act:   does("sed -i s/--secure-prot/--secure-port/ " + apiServerManifest),
	}}
}

// wrongCAs returns the situations in which a renewal does not help.
func wrongCAs() []situation {
	return []situation{{
		name:    "cas-expired",
		reports: []string{"kubernetes/kubernetes#102283"},
		who:     onThisMachine,
		arrange: func(t *testing.T, p *person) {
			redate(t, dates{end: time.Now().Add(-2 * time.Second), withCAs: true}, everything, everyNode()...)
			p.copyAdminConf(t)
			reboot(t, everyNode()...)
		},
	}, {
		name:       "installed-while-the-clock-was-ahead",
		who:        onThisMachine,
		needsReset: true, // The files that were not replaced keep their dates.
		arrange: func(t *testing.T, p *person) {
			tomorrow := time.Now().AddDate(0, 0, 1)
			redate(t, dates{begin: tomorrow, end: tomorrow.AddDate(1, 0, 0), withCAs: true}, everything, everyNode()...)
			p.copyAdminConf(t)
			reboot(t, everyNode()...)
		},
	}, {
		name:              "snapshot-from-before-a-rotation",
		needsThreeMasters: true,
		needsReset:        true,
		arrange: func(t *testing.T, p *person) {
			m2 := lab.Nodes[1]
			shell(t, m2, "tar -cPf /root/snapshot.tar /etc/kubernetes /var/lib/kubelet/pki")
			const rotate = "certbook run rotate-ca --yes -i inventory.yaml --run-dir runs"
			require.Equal(t, attention, p.types(t, rotate).code)
			require.Contains(t, []int{0, attention}, p.types(t, rotate+" --set stage=drop").code)
			adminConf(t)
			p.copyAdminConf(t)
			require.NoError(t, lab.Halt(t.Context(), m2))
			shell(t, m2, "rm -r /etc/kubernetes /var/lib/kubelet/pki /var/lib/certbook; tar -xPf /root/snapshot.tar; systemctl start kubelet")
		},
		cause: "m2",
		act:   runsAdvice("certbook run restore-ca"),
	}}
}

func reboot(t *testing.T, nodes ...cluster.Node) {
	t.Helper()
	require.NoError(t, lab.RestartAll(t.Context(), nodes...))
}

func onMasters(t *testing.T, script string) {
	t.Helper()
	for _, n := range lab.Nodes {
		shell(t, n, script)
	}
}

// expireMasters lets files of all masters expire, and with them the person's copy of admin.conf.
func expireMasters(t *testing.T, p *person, files string) {
	t.Helper()
	expire(t, files, lab.Nodes...)
	p.copyAdminConf(t)
}

// expiredAnd arranges that everything has expired on the masters, and that a script has run on the first one before
// their reboot.
func expiredAnd(script string) func(*testing.T, *person) {
	return func(t *testing.T, p *person) {
		expireMasters(t, p, everything)
		require.NoError(t, lab.Halt(t.Context(), lab.Nodes...))
		shell(t, lab.Nodes[0], script)
		onMasters(t, "systemctl start kubelet")
	}
}

// expireWhileRunning restarts the control plane with certificates that are about to expire, and waits until they have.
func expireWhileRunning(t *testing.T) {
	t.Helper()
	for life := 40 * time.Second; life < patience; life *= 2 {
		end := time.Now().Add(life)
		redate(t, dates{end: end}, controlPlane, lab.Nodes...)
		onMasters(t, "pidof etcd kube-apiserver kube-controller-manager kube-scheduler | xargs -r kill -KILL")
		hasRun := false
		for !hasRun && time.Now().Before(end) {
			began := time.Now()
			hasRun = lab.Healthy(t.Context()) == nil
			time.Sleep(cluster.Pause(began))
		}
		if hasRun {
			time.Sleep(time.Until(end.Add(time.Second)))
			return
		}
	}
	t.Fatal("the control plane has never started before its certificates expired")
}

// awaitExit waits until the kubelet has seen a component exit since its own start.
func awaitExit(t *testing.T, n cluster.Node, component string) {
	t.Helper()
	eventually(t, func() error {
		const thisKubelet = "journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -p InvocationID --value kubelet)"
		_, err := lab.Shell(t.Context(), n, thisKubelet+" | grep -q 'restarting failed container="+component+" '")
		return err
	})
}

// copyExpiredAdminConf leaves the person with a copy of admin.conf from before the last renewal.
func copyExpiredAdminConf(t *testing.T, p *person) {
	n := lab.Nodes[0]
	shell(t, n, "cp -p /etc/kubernetes/admin.conf /root/valid.conf")
	expire(t, " /etc/kubernetes/admin.conf", n)
	p.copyAdminConf(t)
	shell(t, n, "mv /root/valid.conf /etc/kubernetes/admin.conf")
	require.NotZero(t, p.types(t, "kubectl get nodes").code)
}

// writeKubeletConf lets kubeadm write a kubelet.conf with an embedded certificate for a node of this name.
func writeKubeletConf(t *testing.T, n cluster.Node, name string) {
	t.Helper()
	shell(t, n, "rm /etc/kubernetes/kubelet.conf; kubeadm init phase kubeconfig kubelet --node-name "+name+" --control-plane-endpoint "+lab.Balancer()+initFlags(n))
}

// initFlags returns the flags without which 'kubeadm init phase' looks for a default route and for the newest release.
func initFlags(n cluster.Node) string {
	return fmt.Sprintf(" --apiserver-advertise-address %s --kubernetes-version v%s", n.Address, lab.Version)
}

// pastes returns a person's act of pasting the advised command with this beginning on the first master.
func pastes(beginning string) func(*testing.T, *person, reply) {
	return func(t *testing.T, _ *person, first reply) { shell(t, lab.Nodes[0], first.advice(t, beginning)) }
}

// does returns a person's act on the first master, for a cause that no advice can have a command for.
func does(script string) func(*testing.T, *person, reply) {
	return func(t *testing.T, _ *person, _ reply) { shell(t, lab.Nodes[0], script) }
}

// runsAdvice returns a person's act of pasting the advised command of Certbook with this beginning.
func runsAdvice(beginning string) func(*testing.T, *person, reply) {
	return func(t *testing.T, p *person, first reply) {
		require.Contains(t, []int{0, attention}, p.types(t, first.advice(t, beginning)+" --yes").code)
	}
}
