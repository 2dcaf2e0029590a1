package quorum

import (
	"context"
	"crypto/x509"
	"embed"
	"strings"
	"time"

	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/engine/script"
	"certbook/schema/display"
)

//go:embed scripts
var scripts embed.FS

var etcdMountsScript = script.Read(scripts, "etcd-mounts.sh")

// MountIsRemoved reports whether this host's etcd member runs in a container whose directory of certificates was
// removed on the host. Such a member keeps its connections and passes its health check. But it fails every new
// handshake until it restarts, because the container does not see a directory that was made again.
// The answer is false if that cannot be found out.
func MountIsRemoved(ctx context.Context, p engine.Probe, layout kube.Layout) bool {
	etcd, _ := layout.Pods.Component(kube.Etcd)
	if peerAddress(etcd) == "" {
		return false
	}
	if _, err := p.Handshake(ctx, peerAddress(etcd), ""); err == nil {
		return false
	}
	out, err := p.Query(ctx, engine.Script("list the mounts of etcd", etcdMountsScript, p.Path("/proc")))
	if err != nil {
		return false
	}
	for _, mountPoint := range removedMounts(string(out.Stdout)) {
		if strings.HasPrefix(etcd.Args.Value("peer-cert-file"), mountPoint+"/") {
			return true
		}
	}
	return false
}

// longestTurn ends the wait for another member, which the run may restart later or not at all.
const longestTurn = time.Minute

// AwaitTurn keeps members whose mounts were removed from stopping at the same moment, when each of them still
// counts on the other for the quorum. Such a member waits until those with a lower peer address have stopped.
func AwaitTurn(ctx context.Context, p engine.Probe, layout kube.Layout) {
	if !MountIsRemoved(ctx, p, layout) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, longestTurn)
	defer cancel()
	own, _ := layout.Pods.Component(kube.Etcd)
	for name, other := range inrun.Of(p).OtherHosts(ctx, mayBeMaster) {
		otherLayout, err := node.Survey(ctx, other)
		theirs, _ := otherLayout.Pods.Component(kube.Etcd)
		if err != nil || peerAddress(theirs) >= peerAddress(own) {
			continue
		}
		_ = node.Poll(ctx, node.PollInterval, func(ctx context.Context) (bool, string, error) { // A timeout is no error.
			return !MountIsRemoved(ctx, other, otherLayout), display.Message("the etcd member of %s restarts first", name), nil
		})
	}
}

// admittedAfterRestart counts the other members that run, and so can connect to one whose mount was removed once it
// has restarted. A member with the same fault counts too, because it needs the same restart.
func admittedAfterRestart(ctx context.Context, p engine.Probe, cas []*x509.Certificate) (count int) {
	for _, other := range inrun.Of(p).OtherHosts(ctx, mayBeMaster) {
		layout, err := node.Survey(ctx, other)
		if err != nil {
			continue
		}
		if kube.Leads(peerChain(ctx, other), cas) || MountIsRemoved(ctx, other, layout) {
			count++
		}
	}
	return count
}

// removedMounts returns the mount points in a mountinfo file whose source Linux marks as removed.
func removedMounts(mountinfo string) (mountPoints []string) {
	const source, mountPoint = 3, 4 // See proc_pid_mountinfo(5) for the columns.
	for line := range strings.Lines(mountinfo) {
		columns := strings.Fields(line)
		if len(columns) > mountPoint && strings.HasSuffix(columns[source], "//deleted") {
			mountPoints = append(mountPoints, columns[mountPoint])
		}
	}
	return mountPoints
}
