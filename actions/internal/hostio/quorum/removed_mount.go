package quorum

import (
	"context"
	"embed"
	"strings"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/script"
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
