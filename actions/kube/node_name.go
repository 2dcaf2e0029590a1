package kube

import (
	"path"
	"slices"
	"strings"

	"certbook/schema/advice"
	"certbook/schema/display"
)

// The kubelet names its node after --hostname-override, or else after the host, in lower case. A cloud provider that is
// built into the kubelet chooses another name. The API server only lets it act as that node if its certificate agrees.

// The kubelet asks the kernel for the host name. The file in /etc is all that a host with its own root directory has.
const (
	kernelHostname = "/proc/sys/kernel/hostname"
	storedHostname = "/etc/hostname"
)

// kubeadmFlags is where kubeadm sets --hostname-override if the node's name is not the host name.
const kubeadmFlags = "/var/lib/kubelet/kubeadm-flags.env"

// siteFlags are the files in which packages and Kubespray let a site set flags of the kubelet.
var siteFlags = []string{"/etc/default/kubelet", "/etc/sysconfig/kubelet", ConfigDir + "/kubelet.env"}

// certainNodeName returns the node's name and where it is from, if that is known without the kubelet's client
// certificate. The host name alone is not enough, because the host may have been renamed while the kubelet runs.
func (l Layout) certainNodeName() Node {
	if l.hasBuiltInCloudProvider() {
		return Node{}
	}
	override := strings.ToLower(l.Kubelet.Args.Value("hostname-override"))
	if subject().MatchString(override) { // Otherwise it is missing, or a variable of systemd.
		return Node{Name: override, From: "--hostname-override"}
	}
	if hosts := l.hostNames(); len(hosts) > 0 && l.wasSetUpAs(hosts[0].Name) && l.isNamedAfterHost() {
		return hosts[0]
	}
	return Node{}
}

func (l Layout) hasBuiltInCloudProvider() bool {
	provider := l.Kubelet.Args.Value("cloud-provider")
	return provider != "" && provider != "external"
}

// hostNames returns the names of the host, first the one that the kubelet would see.
func (l Layout) hostNames() (names []Node) {
	for _, file := range []string{kernelHostname, storedHostname} {
		if name := strings.ToLower(strings.TrimSpace(string(l.data(file)))); subject().MatchString(name) {
			names = append(names, Node{Name: name, From: file})
		}
	}
	return names
}

// wasSetUpAs reports whether something else on the host was named after a node with this name: kubeadm's member of
// etcd, or the serving certificate that the kubelet has made for itself.
func (l Layout) wasSetUpAs(name string) bool {
	if etcd, _ := l.Pods.Component(Etcd); etcd.Args.Value("name") == name {
		return true
	}
	serving, err := l.Chain(path.Join(l.Kubelet.PKI, "kubelet.crt"))
	return err == nil && SelfMade(serving[0]) && strings.HasPrefix(serving[0].Subject.CommonName, name+"@")
}

// isNamedAfterHost reports whether the kubelet takes the host name for its node. It is false if the kubelet's unit may
// get flags from a script or a file that the survey has not read.
func (l Layout) isNamedAfterHost() bool {
	if l.Kubelet.Args.Value("hostname-override") != "" || l.hasBuiltInCloudProvider() {
		return false
	}
	unit, _ := l.unit("kubelet")
	isUnread := func(file string) bool { return file != kubeadmFlags && !slices.Contains(siteFlags, file) }
	isWrapped := unit.program != "" && path.Base(unit.program) != "kubelet"
	return !isWrapped && !slices.ContainsFunc(unit.environment, isUnread)
}

// renamedHost reports a host whose name is not the node's name in any of its files. Only a person knows whether the
// host was renamed, or has got all files of another node, as a cloned machine does.
func (l Layout) renamedHost() (WrongSetting, bool) {
	hosts := l.hostNames()
	isJoined := l.Exists(kubeadmFlags) && l.Exists(l.Kubelet.Kubeconfig) && subject().MatchString(l.Node.Name)
	if !isJoined || len(hosts) == 0 || !l.isNamedAfterHost() {
		return WrongSetting{}, false
	}
	// /etc/hostname often has the name without the domain that the kernel has.
	isNode := func(host Node) bool { return withoutDomain(host.Name) == withoutDomain(l.Node.Name) }
	if slices.ContainsFunc(hosts, isNode) {
		return WrongSetting{}, false
	}
	return WrongSetting{
		What: display.Message("%s is for the node %s, but the host is called %s: the API server refuses a kubelet that starts under that name",
			l.Node.From, l.Node.Name, hosts[0].Name),
		Fix: advice.Manual(display.Message("if the host was renamed, add --hostname-override=%s to the flags in %s; "+
			"if it has the files of another node, join it again", l.Node.Name, kubeadmFlags)),
	}, true
}

func withoutDomain(name string) string {
	first, _, _ := strings.Cut(name, ".")
	return first
}
