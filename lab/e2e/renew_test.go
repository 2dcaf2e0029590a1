//go:build e2e

package e2e_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// lifetime of the certificates that are renewed under load. They must outlast
// the run, and then end while somebody looks.
const lifetime = 4 * time.Minute

// TestRenewalUnderLoad renews everything on three masters while clients work.
// etcd and the API servers read their certificates again and stay up.
func TestRenewalUnderLoad(t *testing.T) {
	t.Run("young", func(t *testing.T) {
		renewUnderLoad(t, cluster.Options{}, lifetime, "kube-controller-manager", "kube-scheduler")
	})
	t.Run("aged", func(t *testing.T) {
		if testing.Short() {
			t.Skip("make e2e-all")
		}
		renewUnderLoad(t, cluster.Options{Aged: true}, 24*time.Hour, "kube-controller-manager", "kube-scheduler")
	})
}

// TestRenewalUnderLoadAll restarts every component as well.
func TestRenewalUnderLoadAll(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes ten minutes: make e2e-all")
	}
	renewUnderLoad(t, cluster.Options{}, lifetime, "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
}

// hold gives the masters certificates that end soon, and processes that hold
// them, and returns when that is. A slow machine may need long until it is ready:
// the certificates then get more time, so that enough of it is left.
func hold(t *testing.T, life, left time.Duration, ready func()) time.Time {
	t.Helper()
	for {
		require.NoError(t, lab.Expire(t.Context(), life, lab.Nodes...))
		ends := onDisk(t, lab.Nodes[0], pki+"apiserver.crt").NotAfter
		require.NoError(t, lab.RestartAll(t.Context(), lab.Nodes...))
		ready()
		if time.Until(ends) > left {
			return ends
		}
		life *= 2
	}
}

func renewUnderLoad(t *testing.T, opt cluster.Options, life time.Duration, restarted ...string) {
	on(t, opt)
	ends := hold(t, life, 2*time.Minute, func() { leading(t) })
	for _, n := range lab.Nodes { // kubeconfigs of two users, as kubeadm's advice has it
		shell(t, n, `for u in root ops; do
	h=$(getent passwd $u | cut -d: -f6)
	[ ! -e $h/.kube/config ] || continue
	mkdir -p $h/.kube; cp /etc/kubernetes/admin.conf $h/.kube/config; chown -R $u: $h/.kube
done`)
	}
	kept := belongings(t)
	before, processes := serials(t), containers(t)

	conf := credentials(t, lab.Path("admin.conf"))
	balanced := probe(t, "balanced", lab.Balancer(), conf, time.Second/rate, false)
	var direct []*prober
	for _, n := range lab.Nodes {
		direct = append(direct, probe(t, n.Host, n.Address+":6443", conf, time.Second/4, false))
	}
	quorum := watchQuorum(t)

	all := len(restarted) == 4
	r := succeeds(t, "--set", "kubeconfig_users=[ops]", "--set", fmt.Sprintf("restart_all=%v", all))
	balanced.more(t, 3*rate) // also after it
	balanced.end()
	quorum.end()
	require.Less(t, time.Now(), ends, "the old certificates must outlast the run, and the watch of etcd that uses one")
	for _, p := range direct {
		p.end()
	}

	figures(t, "load balancer: %d requests, %d failed, %d retried", balanced.requests, len(balanced.failed), len(balanced.retried))
	require.Empty(t, balanced.failed)
	require.Greater(t, float64(balanced.requests), 0.9*rate*r.took.Seconds(), "the load was not what it should be")
	figures(t, "etcd: %d samples, never fewer than %d of %d members healthy", quorum.samples, quorum.least, len(lab.Nodes))
	require.GreaterOrEqual(t, quorum.least, 2, "etcd was without quorum")
	var last time.Time
	for _, p := range direct {
		down := p.outages()
		if !all {
			require.Empty(t, down, p.name)
		}
		figures(t, "kube-apiserver of %s: down %v; %s", p.name, down, p)
		for _, o := range down {
			require.False(t, o.from.Before(last), "two API servers were down at once: %v", down)
			last = o.to
		}
	}
	printSteps(t, r)

	requireServed(t, before)
	for _, h := range r.Hosts {
		for _, s := range h.Steps {
			for _, w := range s.Warnings {
				require.NotContains(t, w, "generated from the certificates on disk", "kubeadm must have the cluster's own")
			}
		}
	}
	requireRestarted(t, processes, restarted...)
	for _, n := range lab.Nodes {
		requireYounger(t, n, "kube-controller-manager", "/etc/kubernetes/controller-manager.conf")
		requireYounger(t, n, "kube-scheduler", "/etc/kubernetes/scheduler.conf")
	}

	require.Equal(t, kept, belongings(t))
	for _, n := range lab.Nodes {
		kubelet, err := served(n.Address + ":10250")
		require.NoError(t, err)
		require.Less(t, time.Now(), kubelet.NotAfter, "the kubelet of %s", n.Host)
	}

	if life == lifetime { // what still held an old certificate would fail from now on
		time.Sleep(time.Until(ends) + 5*time.Second)
		requireWorks(t)
		requireClientsNew(t)
	}
	requireWorks(t)
	for _, n := range lab.Nodes {
		for _, user := range []string{"root", "ops"} {
			if lab.Aged && user+n.Host == "rootm2" {
				continue // its is for another cluster
			}
			out := shell(t, n, "su - "+user+" -c 'NO_PROXY=* kubectl get --raw /version'")
			require.Contains(t, out, lab.Version)
		}
	}
	processes = containers(t)
	again := succeeds(t, "--set", "kubeconfig_users=[ops]")
	requireUnchanged(t, again)
	requireRestarted(t, processes)

	if !lab.Aged {
		least := floor(t, lab.Nodes[0], restarted...)
		figures(t, "%s: %.1f s, by hand %.1f s", lab.Nodes[0].Host, r.seconds(lab.Nodes[0].Host), least.Seconds())
	}
}

// belongings returns what is no renewal's business on the masters of an aged
// lab: another cluster's entries in admin.conf, root's kubeconfig, old manifests,
// and which files SELinux has a label for.
func belongings(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	if !lab.Aged {
		return all
	}
	for _, n := range lab.Nodes {
		all[n.Host] = shell(t, n, `cd /etc/kubernetes
kubectl --kubeconfig admin.conf config view --raw --minify --context=archive 2>&1 || :
readlink /root/.kube/config || grep -s elsewhere /root/.kube/config || :
sha256sum manifests/* manifests.old/* corporate/*
getfattr -Rhm security.selinux -d . | sort`)
	}
	return all
}

// requireRestarted proves that these components have another process than
// before on every master, and no others.
func requireRestarted(t *testing.T, before map[string]string, restarted ...string) {
	t.Helper()
	for name, process := range containers(t) {
		_, component, _ := strings.Cut(name, "/")
		if slices.Contains(restarted, component) {
			require.NotEqual(t, before[name], process, "%s was not restarted", name)
		} else {
			require.Equal(t, before[name], process, "%s was restarted", name)
		}
	}
}
