// Package light runs a master for tests that starts in seconds. It has the files of real kubeadm, and a real etcd,
// kube-apiserver, kube-controller-manager and kube-scheduler that run with the flags of their manifests.
//
// Each [Host] has namespaces of its own for mounts, processes, its name and its network, which leads nowhere. In them,
// /etc, /var, /run, /root, /home and /usr/local/bin are directories of the test. So Certbook runs there as it does on a
// master: as root, without --root and without an inventory.
//
// There is no kubelet and no container runtime. This package starts the static pods as plain processes, and starts them
// again when they end or their manifest changes. Two small scripts stand in for crictl and systemctl.
//
// A host needs root, so its tests have the build tag full or e2e.
//
//	host := light.Start(t, light.Options{})
//	host.Must(t, "rm /etc/kubernetes/pki/apiserver.key")
//	out := host.Run(t, "certbook check")
package light
