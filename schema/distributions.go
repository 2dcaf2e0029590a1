package schema

// The following commands renew certificates on masters that do not use kubeadm. Certbook advises them both
// for such a host and for an inventory of such hosts.
const (
	RenewK3s  = "systemctl restart k3s"
	RenewRKE2 = "systemctl restart rke2-server"
	RenewK0s  = "systemctl restart k0scontroller"
)
