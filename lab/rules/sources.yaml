# Facts about other programs on which Certbook relies, and where their source code shows them. cases.yaml refers to them by name.
#
# A place is an issue (OWNER/REPOSITORY#NUMBER), or "REPOSITORY VERSION `FILE:LINE`", perhaps followed by more versions. A line without a
# file is in the previous file. If a place lists three versions, the fact holds in all of them: the oldest one that the tests use, a widely
# used one, and the newest. A commit stands for the version if no release contains the place. Repositories without an owner belong to
# kubernetes, or are those of Go, coreutils, systemd and openssl.

s1:
  fact: "`kubeadm alpha` no longer has any commands; it prints its help, which is not an error"
  places:
    - kubernetes 1.34.4 `cmd/kubeadm/app/cmd/alpha/alpha.go:24`, 1.37.2 `:24`
s2:
  fact: "`certs renew` skips a certificate that is missing, or whose CA has no key on this host, and reports no error"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/cmd/alpha/certs.go:315`, 1.34.4 `cmd/kubeadm/app/cmd/certs.go:328`, 1.37.2 `:328`
s3:
  fact: "`certs renew all` renews one certificate after the other, no matter how long each is still valid, and stops at the first error"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/cmd/alpha/certs.go:285`, 1.34.4 `cmd/kubeadm/app/cmd/certs.go:299`, 1.37.2 `:299`
s4:
  fact: the kubelet runs every file in the manifests directory whose name does not start with a dot
  places:
    - kubernetes 1.19.16 `pkg/kubelet/config/file.go:162`, 1.34.4 `:162`, 1.37.2 `:161`
s5:
  fact: "at startup, the kubelet checks the certificate in kubelet.conf; if that has expired, it needs bootstrap-kubelet.conf"
  places:
    - kubernetes 1.19.16 `pkg/kubelet/certificate/bootstrap/bootstrap.go:90`, 1.34.4 `:91`, 1.37.2 `:91`
s6:
  fact: "with `rotateCertificates: false`, the kubelet uses the certificate in kubelet.conf, otherwise the one that it rotates"
  places:
    - kubernetes 1.19.16 `cmd/kubelet/app/server.go:814`, 1.34.4 `:938`, 1.37.2 `:1018`
s7:
  fact: "`certs renew` does not include kubelet.conf"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/certs/renewal/manager.go:150`, 1.34.4 `:164`, 1.37.2 `:164`
s8:
  fact: "the node's name is `--hostname-override`, or else the host's name"
  places:
    - kubernetes 1.19.16 `cmd/kubelet/app/server.go:539`, 1.34.4 `:676`, 1.37.2 `:729`
s9:
  fact: a quorum is more than half of the members
  places:
    - etcd-io/raft 3.6.0 `quorum/majority.go:188`
s10:
  fact: "the names of a new API server certificate: the node, its own address, the endpoint, `certSANs`"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/util/pkiutil/pki_helpers.go:370`, 1.34.4 `:375`, 1.37.2 `:384`
s11:
  fact: a renewal copies common name, organizations, addresses, DNS names and usages from the old certificate, and nothing else
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/certs/renewal/manager.go:381`, 1.34.4 `:424`, 1.37.2 `:424`
s12:
  fact: with an external etcd, no certificate of etcd is renewed, and neither is the API server's client certificate
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/certs/renewal/manager.go:97`, 1.34.4 `:105`, 1.37.2 `:105`
s13:
  fact: without the key of its CA, a certificate is not renewed
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/certs/renewal/manager.go:214`, 1.34.4 `:229`, 1.37.2 `:229`
s14:
  fact: the end of a new certificate depends on its own lifetime, not on the end of its CA
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/util/pkiutil/pki_helpers.go:591`, 1.34.4 `:624`, 1.37.2 `:633`
s15:
  fact: cluster-info contains the server and the CA of admin.conf
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/bootstraptoken/clusterinfo/clusterinfo.go:56`, 1.34.4 `:61`, 1.37.2 `:61`
s16:
  fact: a kubeconfig is rewritten with the first CA of ca.crt, and the new certificate without its chain
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/certs/renewal/readwriter.go:206`, 1.34.4 `:210`, 1.37.2 `:210`
s17:
  fact: if kubeadm cannot read the configuration in the cluster, it continues with its defaults
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/cmd/alpha/certs.go:355`, 1.34.4 `cmd/kubeadm/app/cmd/certs.go:366`, 1.37.2 `:366`
s18:
  fact: the kubelet identifies a static pod by the hash of its manifest, which does not include certificates
  places:
    - kubernetes 1.19.16 `pkg/kubelet/config/common.go:89`, 1.34.4 `:91`, 1.37.2 `:97`
s19:
  fact: etcd reads its certificate again for each handshake
  places:
    - etcd-io/etcd 3.4.12 `pkg/transport/listener.go:306`
    - etcd-io/etcd 3.6.5 `client/pkg/transport/listener.go:474`, 3.7.0 `:474`
s20:
  fact: the labels that the kubelet gives its containers
  places:
    - kubernetes 1.19.16 `pkg/kubelet/types/labels.go:23`
    - kubelet 0.34.4 `pkg/types/labels.go:24`, 0.37.2 `:24`
s21:
  fact: "a controller manager that loses its lease exits; so does a scheduler"
  places:
    - kubernetes 1.19.16 `cmd/kube-controller-manager/app/controllermanager.go:293`, 1.34.4 `:343`, 1.37.2 `:413`
    - kubernetes 1.19.16 `cmd/kube-scheduler/app/server.go:198`, 1.34.4 `:319`, 1.37.2 `:337`
s22:
  fact: admin.conf uses the endpoint of the control plane, which may be a load balancer
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/kubeconfig/kubeconfig.go:293`, 1.34.4 `:341`, 1.37.2 `:341`
s23:
  fact: kube-vip mounts admin.conf
  places:
    - kube-vip/kube-vip 1.2.3 `pkg/kubevip/config_generator.go:735`
s24:
  fact: "`kubeadm init` tells users to copy admin.conf into their home directory"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/cmd/init.go:56`, 1.34.4 `cmd/kubeadm/app/cmd/phases/init/showjoincommand.go:37`, 1.37.2 `:37`
s25:
  fact: "the directory of the certificates is configurable (`certificatesDir`)"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/apis/kubeadm/v1beta2/types.go:96`, 1.34.4 `cmd/kubeadm/app/apis/kubeadm/v1beta4/types.go:134`, 1.37.2 `:134`
s26:
  fact: the controller manager approves client certificates of kubelets, but no serving certificates
  places:
    - kubernetes 1.19.16 `pkg/controller/certificates/approver/sarapprove.go:62`, 1.34.4 `:62`, 1.37.2 `:62`
s27:
  fact: front-proxy-client is signed by front-proxy-ca
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/certs/certlist.go:302`, 1.34.4 `:348`, 1.37.2 `:347`
s28:
  fact: "kubeadm keeps an existing sa.key; the API server verifies tokens with its public key"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/certs/certs.go:75`, 1.34.4 `:83`, 1.37.2 `:83`
    - kubernetes 1.19.16 `pkg/kubeapiserver/options/authentication.go:279`, 1.34.4 `:407`, 1.37.2 `:430`
s29:
  fact: the Secret kubeadm-certs contains the CAs, sa.key and, with an external etcd, the API servers' client certificate and key
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/copycerts/copycerts.go:181`, 1.34.4 `:181`, 1.37.2 `:181`
s30:
  fact: "kubespray, KubeKey, kucero and ekco renew certificates themselves; Cluster API replaces the machines"
  places:
    - kubernetes-sigs/kubespray 2.31.0 `roles/kubernetes/control-plane/templates/k8s-certs-renew.sh.j2:24`
    - kubesphere/kubekey 4.0.7-alpha.1 `builtin/core/roles/kubernetes/certs/files/k8s-certs-renew.timer:4`
    - SUSE/kucero d0d5af4 `pkg/pki/cert/kubeadm/exec.go:85`
    - replicatedhq/ekco 0.28.14 `pkg/rotate/rotate.go:13`
    - kubernetes-sigs/cluster-api ae7ff04 `util/collections/machine_filters.go:243`
s31:
  fact: kubeadm supports control planes of its own minor version and of the previous one
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/constants/constants.go:423`, 1.34.4 `:491`, 1.37.2 `:486`
s32:
  fact: sudo may require a terminal, and may set PATH itself
  places:
    - sudo-project/sudo 2e18923 `plugins/sudoers/sudoers.c:456`
    - sudo-project/sudo 2e18923 `plugins/sudoers/env.c:1048`
s33:
  fact: sudo and sudo-rs ask for a password in different words
  places:
    - sudo-project/sudo 2e18923 `plugins/sudoers/logging.c:552`
    - trifectatechfoundation/sudo-rs e5a01fd `src/common/error.rs:91`
s34:
  fact: the controller manager and the scheduler create a certificate for themselves if they get none, valid for a year
  places:
    - kubernetes 1.19.16 `cmd/kube-controller-manager/app/options/options.go:415`, 1.34.4 `:482`, 1.37.2 `:498`
    - kubernetes 1.19.16 `cmd/kube-scheduler/app/options/options.go:257`, 1.34.4 `:302`, 1.37.2 `:308`
    - client-go 0.19.16 `util/cert/cert.go:96`, 0.34.4 `:153`, 0.37.2 `:153`
s35:
  fact: every server that uses the apiserver library creates a certificate for its own clients at startup, and keeps it in memory
  places:
    - apiserver 0.19.16 `pkg/server/options/serving_with_loopback.go:54`, 0.34.4 `:61`, 0.37.2 `:77`
s36:
  fact: a mount of a single file still shows the old file after another one was renamed into its place
  places:
    - moby/moby#22627
s37:
  fact: "`--tls-cert-file`, and `--tls-sni-cert-key`, which can be repeated"
  places:
    - apiserver 0.19.16 `pkg/server/options/serving.go:165`, 0.34.4 `:175`, 0.37.2 `:183`
    - apiserver 0.19.16 `pkg/server/options/serving.go:187`, 0.34.4 `:197`, 0.37.2 `:214`
s38:
  fact: "a kubelet without `tlsCertFile` and `serverTLSBootstrap` serves kubelet.crt, and creates it only if it does not exist"
  places:
    - kubernetes 1.19.16 `cmd/kubelet/app/server.go:982`, 1.34.4 `:1113`, 1.37.2 `:1193`
s39:
  fact: kubespray and KubeKey run etcd as a systemd unit
  places:
    - kubernetes-sigs/kubespray 2.31.0 `roles/etcd/templates/etcd-host.service.j2:9`
    - kubesphere/kubekey 4.0.7-alpha.1 `builtin/core/roles/etcd/install/files/etcd.service:11`
s40:
  fact: konnectivity-server has its own kubeconfig
  places:
    - kubernetes/website 6cc9918 `content/en/examples/admin/konnectivity/konnectivity-server.yaml:30`
s41:
  fact: configuration files of kube-apiserver that can refer to kubeconfigs and certificates
  places:
    - apiserver 0.19.16 `pkg/server/options/admission.go:110`, 0.34.4 `:117`, 0.37.2 `:118`
    - apiserver 0.19.16 `pkg/server/options/egress_selector.go:50`, 0.34.4 `:51`, 0.37.2 `:51`
    - kubernetes 1.19.16 `pkg/kubeapiserver/options/authentication.go:330`, 1.34.4 `:453`, 1.37.2 `:476`
s42:
  fact: kube-scheduler reads the path of its kubeconfig from its configuration
  places:
    - kubernetes 1.19.16 `cmd/kube-scheduler/app/options/options.go:268`, 1.34.4 `:247`, 1.37.2 `:252`
s43:
  fact: Calico has a copy of an etcd client certificate in a Secret
  places:
    - projectcalico/calico 0291087 `manifests/calico-etcd.yaml:46`
s44:
  fact: the lifetime of a kubelet certificate is a setting of the controller manager
  places:
    - kubernetes 1.19.16 `cmd/kube-controller-manager/app/options/csrsigningcontroller.go:48`, 1.34.4 `:48`, 1.37.2 `:48`
s45:
  fact: "a kubelet requests its next certificate after 70 to 90 % of the current one's lifetime"
  places:
    - client-go 0.19.16 `util/certificate/certificate_manager.go:569`, 0.34.4 `:728`, 0.37.2 `:737`
s46:
  fact: "the kubelet serves its health at `healthzPort`, or not at all if that is 0"
  places:
    - kubernetes 1.19.16 `cmd/kubelet/app/server.go:783`, 1.34.4 `:910`, 1.37.2 `:990`
s47:
  fact: "`certs renew` reads and renews only certificates that are embedded in a kubeconfig"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/certs/renewal/readwriter.go:173`, 1.34.4 `:177`, 1.37.2 `:177`
s48:
  fact: the kubelet reads kubelet-client-current.pem or, if that does not exist, kubelet-client.crt and kubelet-client.key
  places:
    - client-go 0.19.16 `util/certificate/certificate_store.go:147`, 0.34.4 `:164`, 0.37.2 `:164`
s49:
  fact: the kubelet replaces kubelet-client-current.pem only if it is a link
  places:
    - client-go 0.19.16 `util/certificate/certificate_store.go:241`, 0.34.4 `:263`, 0.37.2 `:263`
s50:
  fact: kubeadm's defaults need an address of this host
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/util/config/initconfiguration.go:134`, 1.34.4 `:160`, 1.37.2 `:162`
s51:
  fact: a certificate without an extended key usage is not renewed
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/util/pkiutil/pki_helpers.go:577`, 1.34.4 `:97`, 1.37.2 `:97`
s52:
  fact: kubeadm removes bootstrap-kubelet.conf after a node has joined
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/cmd/phases/join/kubelet.go:107`, 1.34.4 `:292`, 1.37.2 `:258`
s53:
  fact: a node can read the certificate signing requests of all other nodes, including the issued certificates
  places:
    - kubernetes 1.19.16 `plugin/pkg/auth/authorizer/rbac/bootstrappolicy/policy.go:149`, 1.34.4 `:233`, 1.37.2 `:258`
s54:
  fact: the controller manager updates the status of a node that does not report
  places:
    - kubernetes 1.19.16 `pkg/controller/nodelifecycle/node_lifecycle_controller.go:757`, 1.34.4 `:652`, 1.37.2 `:673`
s55:
  fact: a kubelet renews its lease of 40 seconds after a quarter of that time
  places:
    - kubernetes 1.19.16 `pkg/kubelet/apis/config/v1beta1/defaults.go:129`, 1.34.4 `:151`, 1.37.2 `:150`
    - kubernetes 1.19.16 `pkg/kubelet/nodelease/controller.go:39`, 1.34.4 `pkg/kubelet/kubelet.go:230`, 1.37.2 `:237`
s56:
  fact: "etcd can start a new cluster of one member with the data of an old one (`--force-new-cluster`)"
  places:
    - etcd-io/etcd 3.6.5 `server/embed/config.go:961`
s57:
  fact: "a member that was removed exits; a learner does not answer most requests"
  places:
    - etcd-io/etcd 3.6.5 `server/etcdserver/server.go:1211`
    - etcd-io/etcd 3.6.5 `server/etcdserver/api/v3rpc/interceptor.go:223`
s58:
  fact: "`kubeadm upgrade` copies the data of a local etcd, and keeps the copy"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/upgrade/staticpods.go:610`, 1.34.4 `:635`, 1.37.2 `:635`
s59:
  fact: API clients use the proxy from the environment
  places:
    - apimachinery 0.19.16 `pkg/util/net/http.go:113`, 0.34.4 `:113`, 0.37.2 `:113`
s60:
  fact: "a new certificate is valid from shortly before its creation; with 1.19, from the start of its CA"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/util/pkiutil/pki_helpers.go:590`
    - kubernetes 1.34.4 `cmd/kubeadm/app/phases/certs/renewal/manager.go:256`, 1.37.2 `:256`
s61:
  fact: containerd 1.5 does not have the API that newer versions of crictl use
  places:
    - kubernetes-sigs/cri-tools#1073
s62:
  fact: "a kubelet does not start with swap enabled, unless `failSwapOn` is false"
  places:
    - kubernetes 1.19.16 `pkg/kubelet/cm/container_manager_linux.go:228`, 1.34.4 `:221`, 1.37.2 `:224`
s63:
  fact: "the API server can reject anonymous requests (`--anonymous-auth=false`)"
  places:
    - kubernetes 1.19.16 `pkg/kubeapiserver/options/authentication.go:216`, 1.34.4 `:334`, 1.37.2 `:357`
s64:
  fact: some versions lose track of a static pod, and a restart may be delayed by five minutes
  places:
    - kubernetes/kubernetes#109596
    - kubernetes/kubernetes#107483
    - kubernetes 1.19.16 `pkg/kubelet/kubelet.go:135`, 1.34.4 `pkg/kubelet/apis/config/v1beta1/defaults.go:46`, 1.37.2 `:45`
s65:
  fact: kubespray creates apiserver-etcd-client on workers
  places:
    - kubernetes-sigs/kubespray 2.31.0 `roles/kubernetes/kubeadm/tasks/kubeadm_etcd_node.yml:26`
    - kubernetes-sigs/kubespray#12411
s66:
  fact: Go rejects negative serial numbers since 1.23
  places:
    - go 1.26.8 `src/crypto/x509/parser.go:1073`
s67:
  fact: "the kubelet reads the files of `--config-dir` after its `--config`; 1.19 has no such flag"
  places:
    - kubernetes 1.34.4 `cmd/kubelet/app/options/options.go:280`, 1.37.2 `:282`
s68:
  fact: kubeadm reads private keys in three formats, none of which has a passphrase
  places:
    - client-go 0.19.16 `util/keyutil/key.go:160`, 0.34.4 `:159`, 0.37.2 `:159`
s69:
  fact: the lifetime of certificates that kubeadm signs is a constant, and since 1.31 also a setting
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/constants/constants.go:49`, 1.34.4 `:48`, 1.37.2 `:48`
s70:
  fact: "`kubeadm init phase kubeconfig kubelet` creates a certificate for the node name that it derives for this host"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/kubeconfig/kubeconfig.go:417`, 1.34.4 `:502`, 1.37.2 `:502`
s71:
  fact: "coreutils 8.30 introduced `sha256sum -z`"
  places:
    - coreutils 9.1 `NEWS:546`
s72:
  fact: units have an invocation ID since systemd 232
  places:
    - systemd 252 `NEWS:8397`
s73:
  fact: kubeadm writes the kubelet's flags in quotes, which systemd removes
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/phases/kubelet/flags.go:69`, 1.34.4 `:82`, 1.37.2 `:72`
s74:
  fact: "kubeadm replaces each character that an image tag may not contain by `_`"
  places:
    - kubernetes 1.19.16 `cmd/kubeadm/app/util/version.go:138`, 1.34.4 `:143`, 1.37.2 `:143`
s75:
  fact: docker reports when a container was created, and when it was last started
  places:
    - kubernetes 1.19.16 `pkg/kubelet/dockershim/docker_container.go:343`
s76:
  fact: etcdctl uses version 3 of the API by default since etcd 3.4
  places:
    - etcd-io/etcd c34dc7e `CHANGELOG/CHANGELOG-3.4.md:1390`
s77:
  fact: openssl writes all parameters of a curve unless it is told to write its name
  places:
    - openssl 3.0.22 `CHANGES.md:12643`
s78:
  fact: "coreutils 8.24 introduced `sync FILE`; earlier versions write out everything"
  places:
    - coreutils 9.1 `NEWS:1151`
s79:
  fact: "with `StrictHostKeyChecking no`, ssh continues even if a host has another key"
  places:
    - openssh/openssh-portable 0ef0f5a `sshconnect.c:1359`
s80:
  fact: a client that notices a new certificate closes all its connections, including the one for which it looked at the certificate
  places:
    - client-go 0.34.4 `transport/cert_rotation.go:93`
s99:
  fact: "the kubelet answers `--version` before it reads its configuration, and validates that configuration before it touches the host"
  places:
    - kubernetes 1.15.12 `cmd/kubelet/app/server.go:177`, 1.37.2 `:204`
    - kubernetes 1.15.12 `cmd/kubelet/app/server.go:214`, 1.37.2 `:265`
s81:
  fact: "`systemd-analyze` has no `timespan` on RHEL 8, and no `calendar` on RHEL 7, which also ignores `WorkingDirectory=-PATH`"
  places:
    - redhat-plumbers/systemd-rhel8 92124e8 `src/analyze/analyze.c:1900`
    - redhat-plumbers/systemd-rhel7 d2d5f30 `src/analyze/analyze.c:1394`
    - redhat-plumbers/systemd-rhel7 d2d5f30 `src/shared/conf-parser.c:713`
s82:
  fact: "ntfy takes a text of less than 4,096 bytes, in 8,192 bytes of JSON; the connectors of Teams refuse a message with the status 200"
  places:
    - binwiederhier/ntfy 81a486a `server/config.go:38`
    - binwiederhier/ntfy 81a486a `server/server.go:1819`
    - MicrosoftDocs/msteams-docs#1810
