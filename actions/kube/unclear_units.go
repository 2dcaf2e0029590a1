package kube

import (
	"path"
	"slices"
	"strings"

	"certbook/actions/kube/input"
	"certbook/schema/display"
)

// A component that runs as a systemd unit may get its flags from anywhere. This file finds the units that do not show
// which certificates their component uses, so that nobody takes those for checked.

// UnclearUnit is a systemd unit whose certificates could not all be found.
type UnclearUnit struct {
	Unit      string
	Component string
	Why       string
}

// UnclearUnits returns those units among the host's components. isEtcdMember says that the inventory has the host in
// the group etcd.
func (l Layout) UnclearUnits(isEtcdMember bool) (list []UnclearUnit) {
	add := func(m Manifest, why string) {
		if why != "" {
			list = append(list, UnclearUnit{Unit: m.Unit, Component: m.Component, Why: why})
		}
	}
	if l.needsEtcdUnit(isEtcdMember) {
		add(l.unclearEtcdUnit(isEtcdMember))
	}
	for _, m := range l.Pods.Manifests {
		if m.Unit != "" && !l.Worker && !l.isMasked(m.Path) {
			add(m, l.whyComponentIsUnclear(m))
		}
	}
	// The kubelet's certificates have usual places, and a check reports it if they are not there. So a script is no obstacle.
	if kubelet, exists := l.unit("kubelet"); exists && l.Exists(l.Kubelet.Kubeconfig) {
		add(kubelet, whyEnvironmentIsUnknown(kubelet))
	}
	return list
}

// needsEtcdUnit reports whether a unit of etcd on this host would be in use. Otherwise it is left over from a package.
func (l Layout) needsEtcdUnit(isEtcdMember bool) bool {
	if l.hasEtcdOfKubeadm() {
		return false
	}
	api, hasAPIServer := l.Pods.Component(APIServer)
	switch {
	case isEtcdMember:
		return true
	case hasAPIServer:
		return includesThisHost(l.Etcd.Endpoints, api, l.Etcd.Unit)
	}
	return !l.Worker && !l.Exists(l.Kubelet.Kubeconfig) && !l.Exists(l.pki("apiserver.crt"))
}

// unclearEtcdUnit returns the unit of etcd, and why it is unclear. The reason is "" if it is clear, or there is none.
func (l Layout) unclearEtcdUnit(isEtcdMember bool) (unit Manifest, why string) {
	if unit, exists := l.etcdUnit(Etcd); exists && !l.isMasked(unit.Path) {
		return unit, l.whyEtcdIsUnclear(unit)
	}
	reason := display.Message("Certbook only reads the certificates of an etcd whose unit is called etcd.service")
	others := slices.DeleteFunc(l.unitsNamedLikeEtcd(true), func(m Manifest) bool { return l.isMasked(m.Path) })
	if i := slices.IndexFunc(others, Manifest.showsAllFlags); i >= 0 {
		return others[i], reason
	}
	if isEtcdMember && len(others) > 0 {
		return others[0], reason
	}
	return Manifest{}, ""
}

// isMasked reports whether a unit file or a drop-in is turned off.
func (l Layout) isMasked(file string) bool {
	f, _ := l.File(file)
	return f.Target == "/dev/null" || f.Err == "" && len(f.Data) == 0
}

func (l Layout) whyComponentIsUnclear(m Manifest) string {
	if why := l.whyFilesAreUnread(m); why != "" {
		return why
	}
	if len(l.Reads(m)) == 0 && !m.showsAllFlags() {
		return startsOtherProgram(m)
	}
	return ""
}

func (l Layout) whyEtcdIsUnclear(m Manifest) string {
	if isProxyForTCP := slices.Contains(m.Args, "gateway"); isProxyForTCP {
		return ""
	}
	if why := l.whyFilesAreUnread(m); why != "" {
		return why
	}
	hasCertificate := func(prefix string) bool {
		return m.Args.Value(prefix+"cert-file") != "" || m.Args.IsOn(prefix+"auto-tls", false)
	}
	clientURLs := slices.Concat(m.Args.List("listen-client-urls"), m.Args.List("advertise-client-urls"))
	if len(clientURLs) == 0 {
		clientURLs = l.Etcd.Endpoints
	}
	peerURLs := slices.Concat(m.Args.List("listen-peer-urls"), m.Args.List("initial-advertise-peer-urls"))

	// Without URLs, etcd listens only on localhost. That is usual for the peers of a single member, but not for its clients.
	lacksServer := !hasCertificate("") && (len(clientURLs) == 0 || usesTLS(clientURLs))
	lacksPeer := !hasCertificate("peer-") && (len(peerURLs) == 0 && !m.showsAllFlags() || usesTLS(peerURLs))
	switch {
	case (lacksServer || lacksPeer) && !m.showsAllFlags():
		return startsOtherProgram(m)
	case lacksServer:
		return display.Message("neither its command nor its variables have %s", "--cert-file")
	case lacksPeer:
		return display.Message("neither its command nor its variables have %s", "--peer-cert-file")
	}
	return ""
}

func usesTLS(urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return strings.HasPrefix(u, "https:") })
}

func startsOtherProgram(m Manifest) string {
	if m.program == "" {
		return display.Message("its unit has no ExecStart")
	}
	return display.Message("it starts %s, which hides the flags of %s", input.Clip(m.program), m.Component)
}

// showsAllFlags reports whether a unit starts its component itself, or through a shell or env that does nothing else.
// The name of the program may end with a version.
func (m Manifest) showsAllFlags() bool {
	for _, word := range append([]string{m.program}, m.Args...) {
		isSetting := strings.Contains(word, "=") && !strings.HasPrefix(word, "ETCD_")
		program := strings.TrimRight(path.Base(word), "-v0123456789.")
		if !isSetting && !slices.Contains([]string{"sh", "bash", "env", "exec"}, program) {
			return program == m.Component
		}
	}
	return false
}

// whyEnvironmentIsUnknown says which environment file of a unit has an unknown path, or returns "".
func whyEnvironmentIsUnknown(m Manifest) string {
	if m.unknownEnvironment == "" {
		return ""
	}
	return display.Message("the path of its EnvironmentFile %s has a specifier whose value is unknown", input.Clip(m.unknownEnvironment))
}

// whyFilesAreUnread says which file of a unit, or of its flags, the survey has not read. Otherwise it returns "".
func (l Layout) whyFilesAreUnread(m Manifest) string {
	if why := whyEnvironmentIsUnknown(m); why != "" {
		return why
	}
	named := slices.Clone(m.definition)
	for _, flag := range certificateFlagsOf(m.Component) {
		for _, file := range m.filesOfFlag(flag) {
			if file != "" && !path.IsAbs(file) {
				return display.Message("--%s is %s, which is no absolute path", flag, input.Clip(file))
			}
			named = append(named, file)
		}
	}
	managed := l.managedPaths() // These have findings of their own.
	for _, file := range named {
		file = path.Clean(file)
		switch f, exists := l.File(file); {
		case file == ".", managed[file]:
		case !exists:
			return display.Message("%s cannot be read: %s", input.Clip(file), noSuchFile)
		case f.Err != "" && !l.isMasked(file):
			return display.Message("%s cannot be read: %s", input.Clip(file), f.Err)
		}
	}
	return ""
}

// certificateFlagsOf returns the flags that lead to the certificates which a component presents.
func certificateFlagsOf(component string) []string {
	if component == Etcd {
		return []string{"config-file", "cert-file", "peer-cert-file"}
	}
	return []string{"config", "kubeconfig", "tls-cert-file", "etcd-certfile", "kubelet-client-certificate", "proxy-client-cert-file"}
}
