package cluster

import (
	"fmt"
	"slices"
)

// release is a supported version of Kubernetes, and how it differs from the others.
type release struct {
	version string
	api     string // version of kubeadm's configuration
	pause   string // tag of the sandbox image
	etcd    string // tag that kubeadm expects for etcd's image
	docker  bool   // the nodes' container runtime is docker, not containerd
	kubelet string // additional lines of the kubelet's configuration
}

// releases returns the supported versions, the default first.
func releases() []release {
	return []release{
		{version: "1.34.3", api: "v1beta4", pause: "3.10.1", etcd: "3.6.5-0", kubelet: "failCgroupV1: false\n"},
		// The last minor version whose kubelet supports docker directly.
		{version: "1.23.17", api: "v1beta3", pause: "3.6", etcd: "3.5.6-0", docker: true},
	}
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
	all := releases()
	return all[slices.IndexFunc(all, func(r release) bool { return r.version == l.Version })] // Open has checked it
}

// runtime describes the container runtime of the lab's nodes.
type runtime struct {
	service string   // that must be active
	socket  string   // for kubeadm
	load    []string // the command that imports an archive of images
	halt    string   // the script that stops all containers
}

func (r release) runtime() runtime {
	if r.docker {
		return runtime{service: "docker", socket: "/var/run/dockershim.sock", load: []string{"docker", "load", "-q", "-i"}, halt: haltDockerScript}
	}
	return runtime{service: "containerd", socket: "unix:///run/containerd/containerd.sock", load: []string{"ctr", "-n", "k8s.io", "images", "import"}, halt: haltContainerdScript}
}

// Image returns the name of a program's image in the lab.
func (l *Lab) Image(program string) string {
	r := l.release()
	tag := "v" + r.version
	switch program {
	case "pause":
		tag = r.pause
	case "etcd":
		tag = r.etcd
	}
	return fmt.Sprintf("registry.k8s.io/%s:%s", program, tag)
}
