package kube

import (
	"fmt"
	"slices"
	"time"

	"certbook/schema/advice"
	"certbook/schema/display"
)

// The command lines that run some playbooks on this machine. To give or to recognize advice, use package advice.
const (
	Renew    = "certbook run renew"
	Recover  = "certbook run recover"
	Kubelets = "certbook run kubelets"
	Extend   = "certbook run extend-ca"
	Restore  = "certbook run restore-ca"

	SystemdEtcd = "certbook run systemd-etcd"
)

// Cure returns [Layout.Advice] as a text.
func (l Layout) Cure(f Found) (cure string, renewed bool) {
	fix, renewed := l.Advice(f)
	return fix.String(), renewed
}

// Advice returns the fix for a certificate that is due, has expired or is damaged, and whether a renewal
// does it.
func (l Layout) Advice(f Found) (fix advice.Advice, renewed bool) {
	_, own := OwnPair([]Found{f})
	switch {
	case f.Fault == ForbiddenByCA:
		return advice.Run(advice.Renew).After(display.Message("restore the CA's certificate from a backup, or have it signed again with the same key " +
			"and without that constraint; put it on all hosts, then")), false
	case l.EtcdDir().Has(f.Path) && (f.Sound() || f.Fault == OtherKey):
		return advice.Run(advice.SystemdEtcd), false
	case f.IsCopy() && !l.Worker && (!f.Sound() || l.copyProblem(f, Inventory(l, nil)) != ""): // the CA itself is newer
	case f.Kind == KindCA && l.Worker && !f.Sound():
		return advice.Run(advice.Extend, "ca_validity=0"), false // which only hands out the CAs of the masters
	case f.Kind == KindCA && (l.Worker || f.IsCopy() || l.Exists(f.KeyPath)):
		return advice.Run(advice.Extend), false
	case f.Kind == KindCA:
		return advice.Manual(display.Message("its key is elsewhere: have its owner sign it again with the same key, "+
			"replace %s on all hosts, then 'certbook run'", f.Path)), false
	case own && !f.Sound():
		return advice.Manual(fmt.Sprintf("rm -f %s %s && systemctl restart kubelet", f.Path, f.KeyPath)), f.Leaf() == nil || !l.Exists(f.KeyPath)
	case own:
		return advice.Manual(fmt.Sprintf("rm %s %s && systemctl restart kubelet", f.Path, f.KeyPath)), true // the kubelet generates a new pair
	case f.Name == "kubelet-server":
		return advice.Manual(display.Message("get a new one from its issuer, replace the file and restart the kubelet")), false
	case l.Worker && slices.Contains([]Fault{NotAccepted, OtherSubject}, f.Fault): // It cannot prove which node it is.
		return advice.Manual(display.Message("join the node again: 'kubeadm reset' there, then what 'kubeadm token create --print-join-command' prints on a master")), false
	case l.Worker:
		return advice.Run(advice.Kubelets), true
	case f.External && !f.Sound():
		return advice.Manual(display.Message("restore it with its key from a backup, or get a new one from the owner of its CA")), false
	}
	return advice.Run(advice.Renew), true
}

// Pending reports whether an earlier step of a plan would replace a certificate.
func (l Layout) Pending(f Found) bool {
	file, _ := l.File(f.Path)
	if f.Name == "kubelet-client" && !file.Pending { // kubelet.conf refers to it
		file, _ = l.File(l.Kubelet.Kubeconfig)
	}
	return file.Pending
}

// servingDue is the time left at which a kubelet should already have a new serving
// certificate. It requests one when a fifth of the lifetime, usually a year, is left.
const servingDue = 30 * 24 * time.Hour

// ServingRequest says that a kubelet is waiting for somebody to approve its request for a
// serving certificate, or "".
func ServingRequest(l Layout, found []Found, now time.Time) string {
	for _, f := range found {
		if f.Name == "kubelet-server" && l.Kubelet.ServerTLSBootstrap && !f.Unused && f.State(now, servingDue) != OK {
			return display.Message("%s is %s: with serverTLSBootstrap, somebody must approve the kubelet's request for it", f.Path, f.State(now, servingDue))
		}
	}
	return ""
}

// ApprovalCure returns [Layout.ApprovalAdvice] as a text.
func (l Layout) ApprovalCure() string { return l.ApprovalAdvice().String() }

// ApprovalAdvice returns the fix for a ServingRequest.
func (l Layout) ApprovalAdvice() advice.Advice {
	if l.Worker {
		return advice.Run(advice.Kubelets, "approve_requests=true")
	}
	return advice.Run(advice.Renew, "approve_requests=true")
}

// Privileged reports a certificate with the group system:masters, which bypasses
// authorization, although newer versions of kubeadm no longer use it there, and a fix. Both
// are "" otherwise. A renewal only removes the group with the first of these versions;
// clusters that skipped it keep the group.
func Privileged(l Layout, f Found) (what, cure string) {
	v, _ := l.Version()
	leaf := f.Leaf()
	if !v.Has(AdminsGroup) || leaf == nil || f.External || !slices.Contains(leaf.Subject.Organization, mastersGroup) {
		return "", ""
	}
	switch f.Name {
	case "apiserver-kubelet-client":
		// In later patch releases, kubeadm uses no group, and init and upgrade create this
		// binding.
		const binding = "clusterrolebinding kubeadm:apiserver-kubelet-client"
		cure = fmt.Sprintf("(kubectl get %s || kubectl create %s --clusterrole=system:kubelet-api-admin --user=%s) && "+
			"mv %s %s /root/ && kubeadm init phase certs %s --cert-dir %s", binding, binding, kubeletClient, f.Path, f.KeyPath, f.Name, l.CertificatesDir)
	case "admin.conf": // a new one does not work without the binding
		cure = fmt.Sprintf("kubectl get clusterrolebinding %s && kubectl -n kube-system get configmap kubeadm-config -o 'jsonpath={.data.ClusterConfiguration}' >/root/kubeadm.yaml && "+
			"mv %s /root/ && kubeadm init phase kubeconfig admin --config /root/kubeadm.yaml", adminsGroup, f.Path)
	default:
		return "", ""
	}
	return display.Message("%s has the group %s, which bypasses authorization; kubeadm no longer uses it there since %s, but a renewal keeps it", f.Path, mastersGroup, AdminsGroup.Since()), cure
}
