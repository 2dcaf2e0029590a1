package kube

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"certbook/actions/kube/input"

	"certbook/schema/lazy"
)

// RuntimeKind is the kind of container runtime of a node, and decides which tools work.
type RuntimeKind string

// Kinds of container runtimes.
const (
	Docker     RuntimeKind = "docker" // dockershim or cri-dockerd: docker ps shows the containers
	Containerd RuntimeKind = "containerd"
	CRIO       RuntimeKind = "crio"
	OtherCRI   RuntimeKind = "cri" // another one that works with crictl
)

// Runtime is the container runtime of the kubelet.
type Runtime struct {
	Kind     RuntimeKind
	Endpoint string // for crictl, for example unix:///run/containerd/containerd.sock; "" for dockershim
	From     string // the setting that it was detected from
}

// Socket returns the path of the runtime's socket, or "".
func (r Runtime) Socket() string {
	return strings.TrimPrefix(r.Endpoint, "unix://")
}

// Unit returns the usual systemd unit of the runtime, or "".
func (r Runtime) Unit() string {
	return map[RuntimeKind]string{Docker: "docker", Containerd: "containerd", CRIO: "crio"}[r.Kind]
}

// DetectRuntime detects the container runtime from the kubelet's flags and files. Like the
// kubelet, it uses the flag, or else the configuration, or else the default of the version.
func DetectRuntime(l Layout) (Runtime, error) {
	args := l.Kubelet.Args
	switch {
	case args.Value("container-runtime") == "docker":
		return Runtime{Kind: Docker, From: "--container-runtime"}, nil
	case args.Value("container-runtime-endpoint") != "":
		return runtimeAt(args.Value("container-runtime-endpoint"), "--container-runtime-endpoint")
	case l.Kubelet.Endpoint != "":
		return runtimeAt(l.Kubelet.Endpoint, "containerRuntimeEndpoint")
	}
	v, err := l.Version()
	if err != nil && l.Kubelet.Version.Known() {
		v, err = l.Kubelet.Version, nil
	}
	if err != nil && args.Value("network-plugin") != "" { // only dockershim has it; on a worker no image tells the version
		return Runtime{Kind: Docker, From: "--network-plugin"}, nil
	}
	if err != nil {
		return Runtime{}, errors.New("container runtime: the kubelet's files have no endpoint, and the cluster's version is unknown")
	}
	switch {
	case !v.Has(NoDockershim):
		return Runtime{Kind: Docker, From: "no endpoint before " + NoDockershim.Since()}, nil
	case v.Has(ContainerdByDefault):
		return runtimeAt("/run/containerd/containerd.sock", "the default since "+ContainerdByDefault.Since())
	}
	return Runtime{}, errors.New("container runtime: the kubelet's files have no endpoint; set containerRuntimeEndpoint in its configuration")
}

// socketForm matches socket paths that are safe in a command. The file that they come from
// may contain anything.
var socketForm = lazy.Regexp(`^/[A-Za-z0-9._/@+:,=-]{1,200}$`)

func runtimeAt(endpoint, from string) (Runtime, error) {
	r := Runtime{Kind: OtherCRI, From: from}
	socket := strings.TrimPrefix(endpoint, "unix://")
	if !socketForm().MatchString(socket) {
		return Runtime{}, fmt.Errorf("container runtime: %s: %q is not a unix socket", from, input.Clip(endpoint))
	}
	r.Endpoint = "unix://" + path.Clean(socket)
	switch name := path.Base(socket); {
	case strings.Contains(name, "dockershim"):
		r.Kind, r.Endpoint = Docker, ""
	case strings.Contains(socket, "cri-docker"): // its first packages have no d at the end
		r.Kind = Docker
	case strings.Contains(name, "containerd"):
		r.Kind = Containerd
	case strings.Contains(name, "crio"):
		r.Kind = CRIO
	}
	return r, nil
}
