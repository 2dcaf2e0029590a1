package quorum

import (
	"cmp"
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"time"

	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/hostio/startup"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// Somebody may repair the masters of a cluster one after the other, on each of them. On the first one, etcd then runs
// without a quorum, and no waiting helps. This file recognizes that.

// connectTime is how long a member that has just started gets to find the others. It tries ten times a second.
const connectTime = 2 * time.Second

// IsAlone reports whether the host's member of etcd runs, but reaches too few of the others for a quorum.
func IsAlone(ctx context.Context, p engine.Probe, layout kube.Layout) bool {
	etcd, _ := layout.Pods.Component(kube.Etcd)
	q, runs := readQuorum(ctx, p, etcd)
	if !runs || q.HasLeader {
		return false
	}
	members := q.Members
	if members == 0 { // Before 3.6, the metrics do not have that number.
		members = len(Members(ctx, p, etcd))
	}
	missesOthers := func(q kube.Quorum) bool { return !q.HasLeader && 2*(q.Connected+1) <= members }
	if !missesOthers(q) {
		return false
	}
	select {
	case <-ctx.Done():
	case <-time.After(connectTime):
	}
	q, runs = readQuorum(ctx, p, etcd)
	return runs && missesOthers(q)
}

// AwaitAlone is [IsAlone] for a member that may still be starting. It waits for that no longer than a limit.
func AwaitAlone(ctx context.Context, h engine.Host, layout kube.Layout, limit time.Duration) (bool, error) {
	etcd, _ := layout.Pods.Component(kube.Etcd)
	if etcd.MetricsURL() == "" {
		return false, nil
	}
	starting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	watch := startup.ForComponent(h, layout, kube.Etcd)
	err := node.Poll(starting, node.PollInterval, func(ctx context.Context) (bool, string, error) {
		if _, err := h.Get(ctx, etcd.MetricsURL()); err != nil {
			return false, "etcd: " + err.Error(), watch.Check(ctx)
		}
		return true, "", nil
	})
	return err == nil && IsAlone(ctx, h, layout), err
}

// IsOnlyMaster reports whether the inventory has no master but this host, beside those that --limit excludes by name.
func IsOnlyMaster(ctx context.Context, p engine.Probe) bool {
	return inrun.CountOtherHosts(ctx, p, mayBeMaster) == 0
}

func readQuorum(ctx context.Context, p engine.Probe, etcd kube.Manifest) (q kube.Quorum, runs bool) {
	if etcd.MetricsURL() == "" {
		return q, false
	}
	r, err := p.Get(ctx, etcd.MetricsURL())
	return kube.ParseQuorum(r.Body), err == nil && r.Status == 200
}

// membersTimeout is how long a member may take to name the others.
const membersTimeout = 5 * time.Second

// Members returns all members of etcd. It asks the port for peers, because that answers even without a quorum. If it does
// not, they are those of the manifest, which has only the members that existed when this one joined.
func Members(ctx context.Context, p engine.Probe, etcd kube.Manifest) []kube.Member {
	address := peerAddress(etcd)
	if address == "" || kubeapi.Simulated(p) {
		return etcd.EtcdMembers()
	}
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	peer := kubeapi.Client{Host: p, Kubeconfig: "/dev/null", Server: (&url.URL{Scheme: "https", Host: address}).String()}
	list := peer.Command(
		"--certificate-authority="+fileOfFlag(etcd, "peer-trusted-ca-file"),
		"--client-certificate="+fileOfFlag(etcd, "peer-cert-file"),
		"--client-key="+fileOfFlag(etcd, "peer-key-file"),
		"get", "--raw", "/members")
	list.Env = append(list.Env, "DISABLE_HTTP2=1") // That port offers HTTP/2, but does not speak it.
	out, err := p.Query(ctx, list)
	var listed []struct {
		Name     string
		PeerURLs []string
	}
	if err != nil || json.Unmarshal(out.Stdout, &listed) != nil {
		return etcd.EtcdMembers()
	}
	var members []kube.Member
	for _, m := range listed {
		members = append(members, kube.Member{Name: m.Name, PeerURL: cmp.Or(m.PeerURLs...)})
	}
	slices.SortFunc(members, func(a, b kube.Member) int { return cmp.Compare(a.Name, b.Name) })
	return members
}
