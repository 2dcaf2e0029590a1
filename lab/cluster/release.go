package cluster

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"certbook/lab/binaries"
)

// release is a version of Kubernetes that the lab can have, with the etcd and the containerd that it runs with.
type release struct {
	version, etcd string
	containerd    string // If it is empty, the nodes keep the container runtime of Debian.
}

// versionVariable replaces the default version, so that each scenario can run with another one. Open refuses a
// value that is not among Versions.
const versionVariable = "CERTBOOK_LAB_VERSION"

// releases returns the lab's versions, the default first. That is the usual version, unless versionVariable names
// another. Those without a module in lab/binaries need micromamba.
func releases() []release {
	all := []release{
		{version: binaries.UsualKubernetes, etcd: binaries.UsualEtcd},
		{version: "1.37.2", etcd: "3.7.4", containerd: "2.4.2"},
		{version: "1.35.4", etcd: binaries.UsualEtcd},
		{version: "1.32.3", etcd: binaries.UsualEtcd},
		{version: "1.29.4", etcd: binaries.UsualEtcd},
		{version: "1.25.3", etcd: binaries.UsualEtcd},
		{version: "1.23.6", etcd: "3.4.16"},
		{version: "1.20.3", etcd: "3.4.13"},
		{version: "1.18.8", etcd: "3.4.3"},
		{version: "1.17.5", etcd: "3.4.3"},
	}
	if i := slices.IndexFunc(all, func(r release) bool { return r.version == os.Getenv(versionVariable) }); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	return all
}

// UpgradableVersion is the minor version before the usual one. It is not among Versions, because only the
// scenarios that call Upgrade use it. It needs micromamba.
const UpgradableVersion = "1.33.4"

// QuickOldVersion is for scenarios that reboot an old master many times. Without an API, the kubelet of 1.20.3 takes
// more than a minute to start the static pods, and this one does not. It needs micromamba.
const QuickOldVersion = "1.20.1"

// allReleases also returns those that are not among Versions.
func allReleases() []release {
	return append(releases(), release{version: UpgradableVersion, etcd: binaries.UsualEtcd}, release{version: QuickOldVersion, etcd: "3.4.13"})
}

// Versions returns the supported versions of Kubernetes, the default first.
func Versions() []string {
	var list []string
	for _, r := range releases() {
		list = append(list, r.version)
	}
	return list
}

// release returns the lab's version.
func (l *Lab) release() release {
	all := allReleases()
	return all[slices.IndexFunc(all, func(r release) bool { return r.version == l.Version })] // Open has checked it
}

// since reports whether the release is 1.minor or later.
func (r release) since(minor int) bool {
	own, _ := strconv.Atoi(strings.Split(r.version, ".")[1])
	return own >= minor
}

// api returns the version of kubeadm's configuration.
func (r release) api() string {
	switch {
	case r.since(31):
		return "v1beta4"
	case r.since(22):
		return "v1beta3"
	}
	return "v1beta2"
}

// oldestAPI returns the version of kubeadm's configuration that a cluster may still have after years of upgrades.
func (r release) oldestAPI() string {
	if r.since(22) && !r.since(37) { // Only these versions of kubeadm read v1beta3.
		return "v1beta3"
	}
	return r.api()
}

// sources returns what the programs of the nodes are built from.
func (r release) sources() ([]binaries.Source, error) {
	sources, err := binaries.Nodes(r.version, r.etcd)
	if err != nil || r.docker() {
		return sources, err
	}
	forContainerd, err := binaries.Containerd(r.containerd) // With Debian's containerd, this is only crictl.
	return append(sources, forContainerd...), err
}

// kubelet returns additional lines of the kubelet's configuration.
func (r release) kubelet() string {
	switch {
	case r.since(31): // This setting exists since 1.31. From 1.35 on, a kubelet needs it on a machine with cgroup v1.
		return "failCgroupV1: false\n"
	case r.since(20) && !r.since(21): // a kubelet that has just registered has no storage yet, and rejects etcd for good
		return "featureGates: {LocalStorageCapacityIsolation: false}\n"
	}
	return ""
}

// docker reports whether the nodes' container runtime is docker, as long as the kubelet
// supports it, and not containerd.
func (r release) docker() bool { return !r.since(24) }

// runtime describes the container runtime of the lab's nodes.
type runtime struct {
	service string   // that must be active
	socket  string   // for kubeadm
	load    []string // the command that imports an archive of images
	halt    string   // the script that stops all containers
}

func (r release) runtime() runtime {
	if r.docker() {
		return runtime{service: "docker", socket: "/var/run/dockershim.sock", load: []string{"docker", "load", "-q", "-i"}, halt: haltDockerScript}
	}
	return runtime{service: "containerd", socket: "unix:///run/containerd/containerd.sock", load: []string{"ctr", "-n", "k8s.io", "images", "import"}, halt: haltContainerdScript}
}

// Software returns the nodes' container runtime and the version of etcd.
func (l *Lab) Software() (runtime, etcd string) {
	return l.release().runtime().service, l.release().etcd
}

// Image returns the name of a program's image in the lab.
func (l *Lab) Image(program string) string {
	return fmt.Sprintf("registry.k8s.io/%s:%s", program, l.tag(program))
}

func (l *Lab) tag(program string) string {
	switch program {
	case "pause":
		return "3.10.1" // as in the nodes' configuration of containerd
	case "etcd":
		return l.release().etcd + "-0"
	}
	return "v" + l.Version
}
