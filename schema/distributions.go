package schema

// The commands that renew certificates on masters that do not use kubeadm. They are the advice both
// for such a host and for an inventory of such hosts.
const (
	RenewK3s  = "systemctl restart k3s"
	RenewRKE2 = "systemctl restart rke2-server"
	RenewK0s  = "systemctl restart k0scontroller"
)
