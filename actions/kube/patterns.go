package kube

import (
	"path"
	"slices"
	"strings"
)

// A host is surveyed in rounds. The first round reads the usual places, which Patterns lists. Those files may refer to
// other places, so the caller reads what MorePatterns returns, and surveys again, until nothing is left.

// Patterns returns the glob patterns of files that Survey needs.
func Patterns() []string {
	return append(slices.Concat(unitPatterns("kube-*"), unitPatterns("etcd*"), unitPatterns("kubelet")),
		"/etc/kubernetes/*.conf",
		"/etc/kubernetes/kubelet.env", "/etc/kubernetes/kubelet-config.yaml", // kubespray
		"/etc/kubernetes/manifests/*",
		"/etc/kubernetes/pki/*.crt", "/etc/kubernetes/pki/*.key", "/etc/kubernetes/pki/*.pub", "/etc/kubernetes/pki/*.pem",
		"/etc/kubernetes/pki/etcd/*.crt", "/etc/kubernetes/pki/etcd/*.key",
		"/etc/kubernetes/ssl/*.crt", "/etc/kubernetes/ssl/*.key", "/etc/kubernetes/ssl/*.pub", "/etc/kubernetes/ssl/*.pem",
		"/etc/kubernetes/ssl/etcd/*.crt", "/etc/kubernetes/ssl/etcd/*.key",
		"/var/lib/kubelet/config.yaml", "/var/lib/kubelet/instance-config.yaml",
		"/var/lib/kubelet/kubeadm-flags.env", "/etc/default/kubelet", "/etc/sysconfig/kubelet",
		"/var/lib/kubelet/pki/*",
		"/etc/etcd.env", "/etc/etcd/etcd.*", // etcd as a unit
		storedHostname, kernelHostname,
		calicoCert, ciliumCert, unlinkedList,
		"/var/lib/certbook/key-order/*", // which keys rotations have chosen
	)
}

// MorePatterns returns the patterns that a complete survey still needs, because the host keeps certificates, static pods
// or kubeconfigs in other than the usual places. read has the patterns that were read in addition to Patterns.
// The result is empty if everything was read.
func (l Layout) MorePatterns(read ...string) []string {
	have := slices.Concat(Patterns(), read)
	var more []string
	for _, pattern := range l.neededPatterns() {
		if !path.IsAbs(pattern) || strings.ContainsAny(pattern, "\n\x00") { // The setting is missing or damaged.
			continue
		}
		if !covered(pattern, have) && !slices.Contains(more, pattern) {
			more = append(more, pattern)
		}
	}
	return more
}

// neededPatterns returns the patterns of all files that the surveyed ones refer to. A setting that is not made adds "".
func (l Layout) neededPatterns() []string {
	kubelet := l.Kubelet
	needed := []string{kubelet.Config, kubelet.DropInPattern(), kubelet.Kubeconfig, kubelet.ClientPEM, path.Join(kubelet.PKI, "*")}
	if l.ManifestsDir != "" {
		needed = append(needed, path.Join(l.ManifestsDir, "*"))
	}
	unit, _ := l.unit("kubelet")
	needed = append(needed, unit.sources...)
	needed = append(needed, l.filesOfKubeconfigs()...)
	for _, pattern := range []string{"*.crt", "*.key", "*.pub", "*.pem", "etcd/*.crt", "etcd/*.key"} {
		needed = append(needed, l.pki(pattern))
	}
	needed = append(needed, l.unlinked()...)
	needed = append(needed, kubelet.ServingCert)
	needed = append(needed, l.filesOfEtcdUnits()...)
	for _, m := range append(slices.Clip(l.Pods.Manifests), l.possibleEtcdUnit()) {
		needed = append(needed, l.filesOfComponent(m)...)
	}
	for _, f := range l.files {
		if isKubeconfig(f.Path) {
			needed = append(needed, l.clientFile(f.Path))
		}
	}
	return needed
}

// filesOfKubeconfigs returns the certificates and keys that the kubeconfigs of kubeadm and the kubelet refer to.
func (l Layout) filesOfKubeconfigs() (files []string) {
	for _, file := range l.managedKubeconfigs() {
		config, err := l.configs.Parse(l.data(file))
		if err != nil {
			continue
		}
		for _, ref := range config.FileRefs(file) {
			files = append(files, ref.Path)
		}
	}
	return files
}

// possibleEtcdUnit returns etcd.service, unless kubeadm has set up etcd on this host. Only its files show at which
// addresses it listens, and so whether the API server uses it.
func (l Layout) possibleEtcdUnit() Manifest {
	if l.hasEtcdOfKubeadm() {
		return Manifest{}
	}
	unit, _ := l.etcdUnit(Etcd)
	return unit
}

// filesOfEtcdUnits returns what belongs to an etcd that runs as a systemd unit, but is named by none of its flags.
func (l Layout) filesOfEtcdUnits() []string {
	files := []string{l.Etcd.Unit.variables[etcdctlCert]}
	if dir := l.EtcdDir(); dir != "" {
		files = append(files, dir.KeyOf(dir.CA()))
		for _, unit := range l.unitsNamedLikeEtcd(false) {
			files = append(files, unit.sources...)
		}
	}
	return files
}

// filesOfComponent returns the environment files, configuration files, certificates and keys of a component.
func (l Layout) filesOfComponent(m Manifest) []string {
	configurations, _ := l.configurations(m)
	files := slices.Concat(m.sources, configurations)
	for _, r := range l.Reads(m) {
		files = append(files, r.Path, l.clientFile(r.Path))
	}
	return files
}

// wildcards are the characters that make a path a glob pattern.
const wildcards = "*?["

// covered reports whether one of the patterns equals or matches wanted, which is a path or another pattern.
func covered(wanted string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if pattern == wanted {
			return true
		}
		first := strings.IndexAny(pattern, wildcards)
		if first < 0 || !strings.HasPrefix(wanted, pattern[:first]) { // Most patterns end here, which is faster than path.Match.
			return false
		}
		matches, err := path.Match(pattern, wanted)
		return err == nil && matches
	})
}
