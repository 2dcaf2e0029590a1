package quorum

import (
	"context"
	"path"
	"strings"

	"certbook/actions/kube"
	"certbook/engine"
)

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
	for _, mountPoint := range removedMountsOfEtcd(ctx, p) {
		if strings.HasPrefix(etcd.Args.Value("peer-cert-file"), mountPoint+"/") {
			return true
		}
	}
	return false
}

// removedMountsOfEtcd returns the paths at which the etcd processes of a host mount something that was removed.
func removedMountsOfEtcd(ctx context.Context, p engine.Probe) (mountPoints []string) {
	programs, _ := p.ReadFiles(ctx, "/proc/[0-9]*/comm")
	for _, program := range programs {
		if string(program.Data) != "etcd\n" {
			continue
		}
		tables, _ := p.ReadFiles(ctx, path.Join(path.Dir(program.Path), "mountinfo"))
		for _, table := range tables {
			mountPoints = append(mountPoints, removedMounts(string(table.Data))...)
		}
	}
	return mountPoints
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
