// Package codes has the codes of the findings that a check reports. A code says what kind of problem a finding is.
// The diagnosis, tests and other programs decide by it, so it never changes, whereas the text of a finding may.
//
// A finding that has none of these gets the name of the action that has reported it. The comment of each
// constant is its explanation in docs/findings.md.
package codes

// These are problems with certificates, keys and kubeconfigs.
const (
	CertificateDue         = "certificate-due"           // A certificate is still valid, but expires soon.
	CertificateExpired     = "certificate-expired"       // A certificate has expired.
	CertificateNotYetValid = "certificate-not-yet-valid" // A certificate is not valid yet.
	CertificateUnreadable  = "certificate-unreadable"    // A certificate is missing, or its file is damaged.
	CertificateBroken      = "certificate-broken"        // A certificate does not match its key or its CA, or has the wrong SANs, subject or key usages.
	CertificateUnmanaged   = "certificate-unmanaged"     // A certificate that kubeadm does not manage expires soon or has expired, and may be in use.
	OldCertificateInUse    = "old-certificate-in-use"    // A process still uses a certificate that was replaced on disk.
	SANMissing             = "san-missing"               // The API server's certificate lacks a SAN that add_sans asks for.
	RequestPending         = "request-pending"           // A kubelet's CSR is waiting for approval.
	SecretCopy             = "secret-copy"               // A Secret has a copy of admin.conf or of another client certificate, which expires soon or has expired.
	KubeconfigCopy         = "kubeconfig-copy"           // A copy of admin.conf in a home directory expires soon, or has expired within the last 30 days.
	OwnKubeconfig          = "own-kubeconfig"            // Your own kubeconfig does not work, or is about to expire.
)

// These are problems with the CAs and the service account signing key.
const (
	CADue              = "ca-due"              // A CA expires soon.
	CAExpired          = "ca-expired"          // A CA has expired.
	CANotYetValid      = "ca-not-yet-valid"    // A CA is not valid yet, because it was created while the clock was ahead.
	CADamaged          = "ca-damaged"          // A CA or sa.key is missing or damaged, or differs between nodes.
	KeyRevoked         = "key-revoked"         // A key that a rotation removed is still trusted by the control plane or by another service.
	RotationUnfinished = "rotation-unfinished" // A rotation is waiting for its next stage, so a key that you wanted to retire is still there.
	ClusterInfo        = "cluster-info"        // New nodes cannot join with the kube-public/cluster-info ConfigMap.
)

// These are connections that failed when Certbook tested them, even if the files look correct.
const (
	NameMissing          = "name-missing"           // The API server's certificate has no SAN for the address in your kubeconfig.
	AdminRefused         = "admin-refused"          // The API server rejects admin.conf, or its user lacks permissions.
	TokenRefused         = "token-refused"          // A pod or CNI plugin cannot use the API with its service account token and its copy of the CA.
	KubeletRefused       = "kubelet-refused"        // TLS, authentication or authorization fails between the API server and a kubelet.
	AggregatedAPIRefused = "aggregated-api-refused" // TLS or authentication fails between the API server and an aggregated API, such as metrics-server.
	WebhookRefused       = "webhook-refused"        // The API server refuses the certificate of an admission webhook with failurePolicy Fail, so the matching API requests fail.
)

// These problems block the control plane or a renewal. You have to fix them yourself.
const (
	Clock             = "clock"              // A host's clock is wrong.
	Swap              = "swap"               // Swap is enabled, and the kubelet does not allow that.
	DiskFull          = "disk-full"          // A file system has too little space, or too few inodes.
	RuntimeDown       = "runtime-down"       // The container runtime is stopped, or keeps exiting.
	KubeletStopped    = "kubelet-stopped"    // The kubelet is stopped.
	KubeletFailing    = "kubelet-failing"    // The kubelet keeps exiting.
	ComponentFailing  = "component-failing"  // A control-plane component keeps exiting.
	ManifestMissing   = "manifest-missing"   // A component's static pod manifest is missing.
	ManifestDuplicate = "manifest-duplicate" // There are two static pod manifests for one component.
	AddressLost       = "address-lost"       // A control-plane node no longer has the IP address in its manifests.
	MasterEmpty       = "master-empty"       // A control-plane node has no Kubernetes files, as after kubeadm reset.
	WorkerEmpty       = "worker-empty"       // A worker has no Kubernetes files, as after kubeadm reset.
	EtcdAlone         = "etcd-alone"         // etcd has no quorum until other members are back, or no member of an external etcd answers.
	BalancerDown      = "balancer-down"      // The API server works, but not through the load balancer or virtual IP.
	EtcdAlarm         = "etcd-alarm"         // etcd has raised the NOSPACE or CORRUPT alarm, because its database is full or damaged.
	Kubeadm           = "kubeadm"            // kubeadm is missing, does not match the cluster's version, or is currently running.
)

// These problems are usually symptoms. If Certbook finds the cause, it reports that instead.
const (
	APIDown           = "api-down"           // No API server responds.
	ProcessDown       = "process-down"       // A component is not running, or does not respond.
	CannotLoad        = "cannot-load"        // A process cannot load a certificate. Only earlier releases report this.
	ManifestParked    = "manifest-parked"    // A run has moved a manifest away to restart its pod, and has not moved it back.
	MasterSilent      = "master-silent"      // The kubelet on a control-plane node has stopped posting its status.
	WorkerSilent      = "worker-silent"      // The kubelet on a worker has stopped posting its status.
	MasterNotChecked  = "master-not-checked" // A control-plane node outside the check does not respond, or serves an expiring, expired or untrusted certificate.
	PartiallyExamined = "partially-examined" // Part of the check could not be done. The message says which.
)

// These are the remaining problems.
const (
	RunUnfinished    = "run-unfinished"     // A run stopped partway, and has been neither resumed nor rolled back.
	HostUnread       = "host-unread"        // A worker or an etcd host cannot be read. It has never been read, or is due by its last known dates.
	EtcdSilent       = "etcd-silent"        // An endpoint of an external etcd does not answer.
	RestartRefused   = "restart-refused"    // A repair has left a working process running, because it would not start again.
	Setting          = "setting"            // A Kubernetes or Certbook setting prevents certificates from working or from being renewed.
	WorkerLikeMaster = "worker-like-master" // A worker has the private keys, the manifests or the name of a control-plane node.
	NotKubeadm       = "not-kubeadm"        // The host runs a distribution that does not use kubeadm, such as k3s.
	UnitNotChecked   = "unit-not-checked"   // The systemd unit of a component does not show which certificates it uses, or one of those cannot be read.
)

// These are warnings. They do not change the exit code.
const (
	CertificatePrivileged = "certificate-privileged" // admin.conf or apiserver-kubelet-client.crt is in the system:masters group, which kubeadm no longer uses for them.
	CertificateAbandoned  = "certificate-abandoned"  // A certificate expired more than 30 days ago, no component reads it, and other_certificates does not list it.
	KubeconfigUnrelated   = "kubeconfig-unrelated"   // A renewal did not update root's kubeconfig, because it is not a copy of admin.conf. It may use OIDC, for example.
	KubeconfigNotUpdated  = "kubeconfig-not-updated" // A renewal could not write an administrator's copy of admin.conf. Once that copy is due, it is a problem too.
	WorkersNotChecked     = "workers-not-checked"    // A run or its plan replaces an expiring kubelet.crt on the control plane, and does not check the workers, where it is often just as old.
)
