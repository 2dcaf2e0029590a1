package kube

import "certbook/schema"

// Distribution is a way to run Kubernetes without kubeadm.
type Distribution struct {
	Name  string
	Dir   string // exists only on its masters
	Renew string // the command that renews its certificates
}

// Distributions returns those that people often confuse with kubeadm's clusters. All but MicroK8s
// renew certificates that have expired, or soon will, whenever they start.
func Distributions() []Distribution {
	return []Distribution{
		{"k3s", "/var/lib/rancher/k3s/server/tls", schema.RenewK3s},
		{"RKE2", "/var/lib/rancher/rke2/server/tls", schema.RenewRKE2},
		{"k0s", "/var/lib/k0s/pki", schema.RenewK0s},
		{"MicroK8s", "/var/snap/microk8s/current/certs", "microk8s refresh-certs --cert server.crt"},
	}
}
