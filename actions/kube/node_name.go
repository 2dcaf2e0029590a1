package kube

import (
	"cmp"
	"crypto/x509"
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

// node returns the node's name. A certificate may be that of another node, so the kubelet's settings come first.
func (l Layout) node() Node {
	node := l.certifiedNode()
	if certain := l.certainNodeName(); certain.Name != "" && certain.Name != node.Name {
		return certain
	}
	return node
}

// certifiedNode returns the name that the host's certificates give to its node.
func (l Layout) certifiedNode() Node {
	if name, ok := l.nodeOfKubeletConf(); ok {
		return Node{Name: name, From: l.Kubelet.Kubeconfig}
	}
	for _, file := range []string{l.Kubelet.ClientPEM, l.Kubelet.ClientFile} {
		if name, ok := l.nodeOfCertificate(l.data(file)); ok {
			return Node{Name: name, From: file}
		}
	}
	etcdServer := l.pki("etcd/server.crt")
	if chain, err := l.Chain(etcdServer); err == nil && chain[0].Subject.CommonName != "" {
		return Node{Name: chain[0].Subject.CommonName, From: etcdServer}
	}
	if name := l.Kubelet.Args.Value("hostname-override"); name != "" {
		return Node{Name: strings.ToLower(name), From: "--hostname-override"}
	}
	return Node{}
}

// nodeOfKubeletConf returns the node whose certificate kubelet.conf embeds. Somebody may have regenerated that file with
// a wrong name, so it does not count if the rotated certificate has the configured name.
func (l Layout) nodeOfKubeletConf() (name string, ok bool) {
	_, user, ok := l.currentContext(l.Kubelet.Kubeconfig)
	if !ok {
		return "", false
	}
	if rotated, _ := l.nodeOfCertificate(l.data(l.Kubelet.ClientPEM)); rotated != "" && rotated == l.configuredName() {
		return "", false
	}
	return l.nodeOfCertificate(user.CertData)
}

// nodeOfCertificate returns the node's name in a kubelet's client certificate.
func (l Layout) nodeOfCertificate(pem []byte) (name string, ok bool) {
	chain, err := l.chains.ParseChain(pem)
	if err != nil {
		return "", false
	}
	name, ok = strings.CutPrefix(chain[0].Subject.CommonName, nodePrefix)
	return name, ok && name != ""
}

// configuredName returns the name that the kubelet is likely to use for its node: that of its flag, or else the host name.
func (l Layout) configuredName() string {
	return strings.ToLower(cmp.Or(l.Kubelet.Args.Value("hostname-override"), strings.TrimSpace(string(l.data(storedHostname)))))
}

// certainNodeName returns the node's name and where it is from, if that is known without the kubelet's client
// certificate. The host name alone is not enough, because the host may have been renamed while the kubelet runs.
func (l Layout) certainNodeName() Node {
	if l.hasBuiltInCloudProvider() {
		return Node{}
	}
	override := strings.ToLower(l.Kubelet.Args.Value("hostname-override"))
	unit, _ := l.unit("kubelet")
	mayBeHostName := slices.Contains(unit.sources, kernelHostname) // The unit has the specifier %H or %l.
	if dnsName().MatchString(override) && !mayBeHostName {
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
		if name := strings.ToLower(strings.TrimSpace(string(l.data(file)))); dnsName().MatchString(name) {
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
	return err == nil && SelfMade(serving[0]) && makerOf(serving[0]) == name
}

// makerOf returns the name under which a kubelet ran when it made a serving certificate for itself.
func makerOf(selfMade *x509.Certificate) string {
	name, _, _ := strings.Cut(selfMade.Subject.CommonName, "@")
	return name
}

// isMadeByOtherKubelet reports whether a serving certificate is one that the kubelet of another node has made for
// itself. The answer is no unless the name of this host's kubelet is known, because its next one might be no better.
func (l Layout) isMadeByOtherKubelet(c *x509.Certificate) bool {
	hosts, maker := l.hostNames(), makerOf(c)
	isNameKnown := l.certainNodeName().Name != "" || len(hosts) > 0 && l.isNamedAfterHost()
	isMaker := func(own Node) bool {
		return own.Name == maker || withoutDomain(own.Name) == maker || own.Name == withoutDomain(maker)
	}
	return SelfMade(c) && isNameKnown && !slices.ContainsFunc(append(hosts, l.Node), isMaker)
}

// isNamedAfterHost reports whether the kubelet takes the host name for its node. The answer is no if its unit may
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
	isJoined := l.Exists(kubeadmFlags) && l.Exists(l.Kubelet.Kubeconfig) && dnsName().MatchString(l.Node.Name)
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
