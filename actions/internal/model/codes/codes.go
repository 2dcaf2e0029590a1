// Package codes has the codes of the findings that a check reports. A code says what kind of problem a finding is.
// The diagnosis, tests and other programs decide by it, so it never changes, whereas the text of a finding may.
//
// A finding that has none of these gets the name of the action that has reported it. The comment of each
// constant is its explanation in docs/findings.md.
package codes

// These are problems of a certificate, a key or a kubeconfig.
const (
	CertificateDue         = "certificate-due"           // A certificate expires soon, and still works.
	CertificateExpired     = "certificate-expired"       // A certificate has expired.
	CertificateNotYetValid = "certificate-not-yet-valid" // A certificate is not valid yet.
	CertificateUnreadable  = "certificate-unreadable"    // A certificate is missing, or its file is damaged.
	CertificateBroken      = "certificate-broken"        // A certificate does not fit its key, its CA, its address or its role.
	CertificateUnmanaged   = "certificate-unmanaged"     // A certificate that kubeadm does not renew is due or has expired.
	CertificatePrivileged  = "certificate-privileged"    // A certificate has the group system:masters, which kubeadm no longer uses there.
	OldCertificateInUse    = "old-certificate-in-use"    // A process still uses a certificate that was replaced on disk.
	RequestPending         = "request-pending"           // A kubelet waits for somebody to approve its request for a certificate.
	SecretCopy             = "secret-copy"               // A Secret has a copy of admin.conf or of another client certificate, which expires soon or has expired.
	OwnKubeconfig          = "own-kubeconfig"            // The kubeconfig of whoever has typed the command does not work, or soon will not.
)

// These are problems of the CAs and of the key for service accounts.
const (
	CADue              = "ca-due"              // A CA expires soon.
	CAExpired          = "ca-expired"          // A CA has expired.
	CANotYetValid      = "ca-not-yet-valid"    // A CA is not valid yet, because it was made while the clock was ahead.
	CADamaged          = "ca-damaged"          // A CA or sa.key is missing or damaged on a master, or a host has another one than the masters.
	KeyRevoked         = "key-revoked"         // A rotation has dropped a key, but all masters or another service still trust it.
	RotationUnfinished = "rotation-unfinished" // A rotation has begun, and waits for its next stage.
	ClusterInfo        = "cluster-info"        // The ConfigMap kube-public/cluster-info would keep nodes from joining.
)

// These are connections that a check has tried, and that were refused although the files may be right.
const (
	NameMissing          = "name-missing"           // The API server's certificate lacks the name that the user's own kubeconfig uses.
	AdminRefused         = "admin-refused"          // The API server does not accept admin.conf, or gives it too few rights.
	TokenRefused         = "token-refused"          // A pod or a network plug-in cannot use the API with its token and its copy of the CA.
	KubeletRefused       = "kubelet-refused"        // The API server and a kubelet do not accept each other.
	AggregatedAPIRefused = "aggregated-api-refused" // The API server and an aggregated API do not accept each other.
)

// These keep a control plane from starting, or a run from beginning. Only a person can remove them.
const (
	Clock             = "clock"              // The clock of a host is wrong.
	Swap              = "swap"               // Swap is enabled, and the kubelet does not allow that.
	DiskFull          = "disk-full"          // A file system has too little space, or too few inodes.
	RuntimeDown       = "runtime-down"       // The container runtime is stopped, or keeps exiting.
	KubeletStopped    = "kubelet-stopped"    // The kubelet is stopped.
	KubeletFailing    = "kubelet-failing"    // The kubelet keeps exiting.
	ComponentFailing  = "component-failing"  // A component of the control plane keeps exiting.
	ManifestMissing   = "manifest-missing"   // The manifest of a component is not in the kubelet's directory.
	ManifestDuplicate = "manifest-duplicate" // The kubelet's directory has two manifests for one component.
	AddressLost       = "address-lost"       // A master no longer has the IP address in its manifests.
	MasterEmpty       = "master-empty"       // A master has no files of Kubernetes, as after kubeadm reset.
	WorkerEmpty       = "worker-empty"       // A worker has no files of Kubernetes, as after kubeadm reset.
	EtcdAlone         = "etcd-alone"         // The only master that was checked is done, and its etcd waits for the other members.
	BalancerDown      = "balancer-down"      // The API server works, but not through the load balancer or virtual address.
	Kubeadm           = "kubeadm"            // kubeadm is missing, does not fit the cluster's version, or is running.
)

// These usually follow from another problem, and are left out if that one is known.
const (
	APIDown           = "api-down"           // No API server could be asked.
	ProcessDown       = "process-down"       // A component is not running, or does not answer.
	CannotLoad        = "cannot-load"        // Only earlier versions report this, for a process that cannot use a certificate.
	ManifestParked    = "manifest-parked"    // A run has moved a manifest away to restart its pod, and has not moved it back.
	MasterSilent      = "master-silent"      // The kubelet of a master no longer reports.
	WorkerSilent      = "worker-silent"      // The kubelet of a worker no longer reports.
	MasterNotChecked  = "master-not-checked" // A master that was not checked is due, has expired, or does not answer.
	PartiallyExamined = "partially-examined" // Something could not be examined. The finding says what.
)

// These are the remaining problems.
const (
	RunUnfinished    = "run-unfinished"     // A run has left its changes halfway.
	Setting          = "setting"            // A setting of the cluster or of Certbook keeps certificates from working or from being renewed.
	WorkerLikeMaster = "worker-like-master" // A worker has the keys, the manifests or the name of a master.
	NotKubeadm       = "not-kubeadm"        // The host is a master of a distribution that does not use kubeadm.
)
