package kube

import (
	"strings"

	"certbook/schema/display"
)

// Obstacle says why kubeadm cannot renew a readable certificate, and how to fix that, or "".
//
// Deprecated: renew-certs renews such certificates.
func (f Found) Obstacle() string {
	leaf := f.Leaf()
	var missing string
	switch {
	case leaf == nil:
		return ""
	case len(leaf.ExtKeyUsage) == 0:
		missing = "extended key usage"
	case leaf.Subject.CommonName == "":
		missing = "common name"
	default:
		return ""
	}
	phase, files := "certs "+f.Name, f.Path+" and "+f.KeyPath
	if f.Kind == KindKubeconfig {
		phase, files = "kubeconfig "+strings.TrimSuffix(f.Name, ".conf"), f.Path
	}
	return display.Message("%s was not created by kubeadm: it has no %s, which kubeadm needs to renew it; "+
		"move %s away and generate a new one with 'kubeadm init phase %s --config FILE', where FILE is the cluster's configuration",
		f.Path, missing, files, phase)
}
