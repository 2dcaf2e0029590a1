package kube

import (
	"slices"
	"strings"
)

// Some programs have their own name for one of kubeadm's certificates, as a hard link or as a copy. Once that
// differs from the original, nothing renews it, so it counts among the unmanaged certificates.

// The files that Kubespray gives network plug-ins for etcd.
const (
	calicoCert = "/etc/calico/certs/cert.crt"
	ciliumCert = "/etc/cilium/certs/cert.crt"
)

// unlinkedList has the hard links that a run has left with an old certificate, one path in each line.
// Package issue writes it.
const unlinkedList = "/var/lib/certbook/unlinked"

// unlinked returns the paths in unlinkedList.
func (l Layout) unlinked() []string {
	return strings.FieldsFunc(string(l.data(unlinkedList)), func(r rune) bool { return r == '\n' })
}

// addCopies adds those of these files that are not the same as a managed certificate.
func (c *collection) addCopies() {
	add := func(file, component, usedAs string) {
		text := string(c.l.data(file))
		isOriginal := func(managed Cert) bool { return string(c.l.data(managed.Path)) == text }
		if text != "" && !slices.ContainsFunc(c.l.Certs(), isOriginal) {
			c.add(file, component, usedAs)
		}
	}
	add(calicoCert, "calico", "etcd_cert_file")
	add(ciliumCert, "cilium", "cert-file")
	for _, file := range c.l.unlinked() {
		add(file, "", "a hard link")
	}
}
