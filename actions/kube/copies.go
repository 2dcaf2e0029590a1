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

// addCopies adds the files of the network plug-ins and the hard links, unless they are the same as a managed certificate.
func (c *collection) addCopies() {
	add := func(file, component, usedAs string) {
		text := string(c.layout.data(file))
		isOriginal := func(managed Cert) bool { return string(c.layout.data(managed.Path)) == text }
		if text != "" && !slices.ContainsFunc(c.layout.Certs(), isOriginal) {
			c.add(file, component, usedAs)
		}
	}
	add(calicoCert, "calico", "etcd_cert_file")
	add(ciliumCert, "cilium", "cert-file")
	for _, file := range c.layout.unlinked() {
		add(file, "", "a hard link")
	}
}
