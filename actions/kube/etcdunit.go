package kube

import (
	"maps"
	"slices"
	"strings"

	"certbook/actions/kube/input"
)

// etcdctlCert is the variable in the unit's environment with the certificate for backups and administrators.
const etcdctlCert = "ETCDCTL_CERT"

// etcdUnit returns the etcd that runs as a systemd unit, as set up by kubespray and KubeKey.
// Environment variables (ETCD_CERT_FILE is --cert-file) and the configuration file are
// converted to flags.
func (l Layout) etcdUnit() (Manifest, bool) {
	m, ok := l.unit(Etcd)
	var out Args
	for _, name := range slices.Sorted(maps.Keys(m.variables)) {
		if flag, is := strings.CutPrefix(name, "ETCD_"); is {
			out = append(out, "--"+strings.ReplaceAll(strings.ToLower(flag), "_", "-")+"="+m.variables[name])
		}
	}
	m.Args = append(out, m.Args...)
	if file := m.Args.Value("config-file"); file != "" {
		m.environment = append(m.environment, file)
		m.Args = append(m.Args, etcdConfiguration(l.data(file))...)
	}
	return m, ok
}

// etcdConfiguration returns the relevant settings of a configuration file as flags.
func etcdConfiguration(data []byte) Args {
	root, err := input.ParseYAML(data)
	if err != nil {
		return nil
	}
	var out Args
	add := func(flag string, at ...string) {
		if v := input.Text(root, at...); v != "" {
			out = append(out, "--"+flag+"="+v)
		}
	}
	for _, file := range []string{"cert-file", "key-file", "trusted-ca-file"} {
		add(file, "client-transport-security", file)
		add("peer-"+file, "peer-transport-security", file)
	}
	for _, urls := range []string{"listen-client-urls", "advertise-client-urls"} {
		add(urls, urls)
	}
	return out
}
