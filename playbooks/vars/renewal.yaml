version: 1
description: The variables of all playbooks that renew the certificates of masters.
vars:
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  force: {default: false, about: Also renew certificates that are not due.}
  names: {default: [all], about: "Renew only these certificates, by kubeadm's names, such as apiserver or admin.conf."}
  missing: {default: generate, about: "What to do about a missing certificate or kubeconfig: generate, skip or fail."}
  config: {default: "", about: "A kubeadm configuration file on each node, instead of the cluster's."}
  validity: {default: 0, type: duration, about: "How long certificates are valid, such as 1825d; those with another validity are renewed now. With 0, kubeadm decides."}
  signer: {default: kubeadm, about: "Who signs: kubeadm, or certbook, which needs only openssl on the nodes."}
  add_sans: {default: [], about: SANs to add to the API server's certificate.}
  remove_sans: {default: [], about: "SANs to remove from it, unless they are in use."}

  # etcd loads a renewed certificate at the next handshake. kube-apiserver (1.26.2
  # and later) serves it within a second, and uses its new client certificate for
  # kubelets within five minutes. They are not restarted; the proof is that they
  # serve the new certificate. An API server is restarted anyway if a certificate
  # that it holds only in memory would expire before the next renewal.
  restart_all: {default: false, about: "Always restart etcd and kube-apiserver, even if they already serve the new certificates."}

  exchange:
    default: certbook-requests
    about: Directory on the controller for CSRs to an external CA. It holds no secrets.

  # The copies of root and of the administrators are updated anyway, if they exist.
  kubeconfig_users: {default: [], about: Users besides root and the administrators whose ~/.kube/config on a control-plane node gets the renewed admin certificate.}

  # The kubelet normally renews this certificate long before. If less than this is
  # left, that has failed, and it is renewed here.
  kubelet_before: {default: 15d, type: duration, about: The kubelet's own client certificate is due if it expires within this time.}

  renew_kubelet_server:
    default: true
    about: Have the kubelet regenerate its own serving certificate when it is due, which restarts the kubelet. If false, only report it.
