package kube

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/kube/input"

	"certbook/schema/display"
	"certbook/schema/lazy"
)

// Version is a Kubernetes release. Pre is the suffix after the patch number, such as "-rc.1"
// or "+k3s1".
type Version struct {
	Major, Minor, Patch int
	Pre                 string
}

var versionForm = lazy.Regexp(`^v?(\d{1,4})\.(\d{1,4})\.(\d{1,4})([-+][0-9A-Za-z.+_-]{1,64})?$`)

// ParseVersion parses a version such as "v1.19.16", as printed by kubeadm version -o short.
func ParseVersion(s string) (Version, error) {
	m := versionForm().FindStringSubmatch(strings.TrimSpace(s))
	if m == nil {
		return Version{}, fmt.Errorf("%q is not a version such as v1.34.3", input.Clip(s))
	}
	var n [3]int
	for i := range n {
		n[i], _ = strconv.Atoi(m[i+1]) // at most four digits
	}
	return Version{Major: n[0], Minor: n[1], Patch: n[2], Pre: m[4]}, nil
}

// String returns the version in the form "v1.34.3".
func (v Version) String() string {
	return fmt.Sprintf("v%d.%d.%d%s", v.Major, v.Minor, v.Patch, v.Pre)
}

// Compare returns -1, 0 or 1. A pre-release comes before its release.
func (v Version) Compare(w Version) int {
	rank := func(v Version) int {
		if strings.HasPrefix(v.Pre, "-") {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(v.Major, w.Major), cmp.Compare(v.Minor, w.Minor),
		cmp.Compare(v.Patch, w.Patch), cmp.Compare(rank(v), rank(w)))
}

// Known reports whether the version is known: an image may have no tag with a version, and
// units have no image.
func (v Version) Known() bool { return v != Version{} }

// Supported returns an error for unknown versions of kubeadm, and for those that do not
// renew kubeconfigs.
func (v Version) Supported() error {
	switch {
	case v.Major != 1:
		return display.WithFix(display.Errorf("kubeadm %s is not supported", v),
			display.Message("use %s or a later 1.x", KubeconfigsRenewed.Since()))
	case !v.Has(KubeconfigsRenewed):
		return display.WithFix(display.Errorf("kubeadm %s does not renew kubeconfigs", v),
			display.Message("use kubeadm %s or later", KubeconfigsRenewed.Since()))
	}
	return nil
}

// Skew returns an error if kubeadm does not support the cluster's version: it supports its
// own minor version and the previous one.
func Skew(kubeadm, cluster Version) error {
	minorsAhead := kubeadm.Minor - cluster.Minor
	if kubeadm.Major != cluster.Major || minorsAhead < 0 || minorsAhead > 1 {
		return display.WithFix(display.Errorf("kubeadm %s does not support cluster version %s", kubeadm, cluster),
			display.Message("use kubeadm v%d.%d", cluster.Major, cluster.Minor))
	}
	return nil
}

// RenewOptions are the flags of kubeadm certs renew. Empty ones are omitted.
type RenewOptions struct {
	Config     string // a kubeadm configuration file; CertDir must be empty then, because its certificatesDir is used
	CertDir    string
	Kubeconfig string // to read the configuration from the cluster
	RootFS     string
}

// RenewArgv returns the command that renews one certificate, given by kubeadm's name, or
// "all".
func RenewArgv(v Version, name string, opt RenewOptions) ([]string, error) {
	if err := v.Supported(); err != nil {
		return nil, err
	}
	if name != "all" && !slices.Contains(v.Names(), name) {
		return nil, fmt.Errorf("kubeadm %s has no certificate %q: %s", v, input.Clip(name), strings.Join(v.Names(), ", "))
	}
	if opt.Config != "" && opt.CertDir != "" {
		return nil, display.Errorf("renew %s: kubeadm ignores --cert-dir %q if --config %q is set; set certificatesDir in the configuration",
			name, opt.CertDir, opt.Config)
	}
	argv := []string{"kubeadm"}
	if !v.Has(CertsCommand) {
		argv = append(argv, "alpha")
	}
	argv = append(argv, "certs", "renew", name)
	return appendFlags(argv, "config", opt.Config, "cert-dir", opt.CertDir, "kubeconfig", opt.Kubeconfig, "rootfs", opt.RootFS), nil
}

// KubeconfigUserArgv returns the command that prints a new kubeconfig for a client,
// including its private key. Never log the output.
func KubeconfigUserArgv(v Version, client string, orgs []string, config string) ([]string, error) {
	if err := v.Supported(); err != nil {
		return nil, err
	}
	if client == "" {
		return nil, fmt.Errorf("kubeconfig user: no client name")
	}
	needsConfig := v.Has(KubeconfigConfig) && !v.Has(KubeconfigConfigOptional)
	if needsConfig && config == "" {
		return nil, fmt.Errorf("kubeconfig user %q: kubeadm %s requires a configuration file", client, v)
	}
	argv := []string{"kubeadm"}
	if !v.Has(KubeconfigCommand) {
		argv = append(argv, "alpha")
	}
	argv = append(argv, "kubeconfig", "user", "--client-name="+client)
	for _, org := range orgs {
		argv = append(argv, "--org="+org)
	}
	if !v.Has(KubeconfigConfig) {
		config = ""
	}
	return appendFlags(argv, "config", config), nil
}

// appendFlags adds --name=value for each pair with a value.
func appendFlags(argv []string, pairs ...string) []string {
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			argv = append(argv, "--"+pairs[i]+"="+pairs[i+1])
		}
	}
	return argv
}
