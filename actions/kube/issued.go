package kube

import "slices"

// Issued is a certificate that kubeadm creates and renews. Everything that Certbook knows
// about such a certificate follows from its row in the table below.
type Issued struct {
	Name        string // kubeadm's name, for "kubeadm certs renew NAME"
	Description string // the description that kubeadm prints, the same from 1.15 to 1.37
	Since       Fact   // the first version of kubeadm that creates it
	CA          string // name of the CA that signs it

	// File is the path in the certificates directory, without the extension. A kubeconfig has none,
	// because it is in ConfigDir.
	File string

	Reader  string // the component that uses it, or ""
	Vital   bool   // whether a component of the control plane needs it to work
	Stacked bool   // whether it exists only if etcd runs on the masters

	User  string   // for a kubeconfig: the common name
	Group []string // for a kubeconfig: the organizations
}

var issued = [...]Issued{
	{Name: "apiserver", File: "apiserver", CA: "ca", Reader: APIServer, Vital: true,
		Description: "certificate for serving the Kubernetes API"},
	{Name: "apiserver-etcd-client", File: "apiserver-etcd-client", CA: "etcd-ca", Reader: APIServer, Vital: true,
		Description: "certificate the apiserver uses to access etcd"},
	{Name: "apiserver-kubelet-client", File: "apiserver-kubelet-client", CA: "ca", Reader: APIServer, // Only logs and exec need it.
		Description: "certificate for the API server to connect to kubelet"},
	{Name: "front-proxy-client", File: "front-proxy-client", CA: "front-proxy-ca", Reader: APIServer, // Only aggregated APIs need it.
		Description: "certificate for the front proxy client"},
	{Name: "etcd-server", File: "etcd/server", CA: "etcd-ca", Reader: Etcd, Vital: true, Stacked: true,
		Description: "certificate for serving etcd"},
	{Name: "etcd-peer", File: "etcd/peer", CA: "etcd-ca", Reader: Etcd, Vital: true, Stacked: true,
		Description: "certificate for etcd nodes to communicate with each other"},
	{Name: "etcd-healthcheck-client", File: "etcd/healthcheck-client", CA: "etcd-ca", Stacked: true,
		Description: "certificate for liveness probes to healthcheck etcd"},
	{Name: "admin.conf", CA: "ca", User: "kubernetes-admin", Group: []string{adminsGroup},
		Description: "certificate embedded in the kubeconfig file for the admin to use and for kubeadm itself"},
	{Name: "super-admin.conf", Since: SuperAdminConf, CA: "ca", User: "kubernetes-super-admin", Group: []string{mastersGroup},
		Description: "certificate embedded in the kubeconfig file for the super-admin"},
	{Name: "controller-manager.conf", CA: "ca", Reader: ControllerManager, Vital: true, User: "system:kube-controller-manager",
		Description: "certificate embedded in the kubeconfig file for the controller manager to use"},
	{Name: "scheduler.conf", CA: "ca", Reader: Scheduler, Vital: true, User: "system:kube-scheduler",
		Description: "certificate embedded in the kubeconfig file for the scheduler manager to use"},
}

// AllIssued returns the certificates of all versions of kubeadm.
func AllIssued() []Issued { return slices.Clone(issued[:]) }

// Names returns the names of certificates that this version of kubeadm renews, in
// alphabetical order, which is also kubeadm's order.
func (v Version) Names() []string {
	var names []string
	for _, c := range issued {
		if v.Has(c.Since) {
			names = append(names, c.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Kubeconfig reports whether the certificate is in a kubeconfig.
func (c Issued) Kubeconfig() bool { return c.File == "" }

// Optional reports whether a healthy host may lack the certificate, because an upgrade from an older
// version does not create it.
func (c Issued) Optional() bool { return c.Since != KubeconfigsRenewed }

// Groups returns the organizations that a version of kubeadm uses for a kubeconfig's user.
func (c Issued) Groups(v Version) []string {
	if !v.Has(AdminsGroup) && slices.Contains(c.Group, adminsGroup) {
		return []string{mastersGroup}
	}
	return c.Group
}

// findIssued returns the first matching row, or the zero value.
func findIssued(matches func(Issued) bool) Issued {
	if i := slices.IndexFunc(issued[:], matches); i >= 0 {
		return issued[i]
	}
	return Issued{}
}

// issuedNamed returns the row with kubeadm's name for a certificate, or the zero value.
func issuedNamed(name string) Issued {
	return findIssued(func(c Issued) bool { return c.Name == name })
}

// IssuedConf returns the row of a kubeconfig, given its name without ".conf".
func IssuedConf(name string) (c Issued, ok bool) {
	c = issuedNamed(name + ".conf")
	return c, c.Name != ""
}

// nameOfDescription returns kubeadm's name for a description that it prints.
func nameOfDescription(description string) string {
	return findIssued(func(c Issued) bool { return c.Description == description }).Name
}

// nameOfFile returns kubeadm's name for a file, which it prints in errors.
func nameOfFile(file string) string {
	return findIssued(func(c Issued) bool { return c.File != "" && c.File == file }).Name
}
