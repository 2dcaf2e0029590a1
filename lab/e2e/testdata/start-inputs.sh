# shellcheck shell=sh disable=SC2034 # The scripts of the scenario use these variables.
# TestStartInputs puts these functions in front of each script that it runs on a node.
set -e
mountpoint -q /etc/lab # Only a node of the lab has this.
K=/etc/kubernetes
SITE=/etc/kubernetes/site
CONFIG=/var/lib/kubelet/config.yaml
FLAGS=/var/lib/kubelet/kubeadm-flags.env
DROP_INS=/usr/lib/systemd/system/kubelet.service.d

# add_flag COMPONENT FLAG and mount_site COMPONENT edit a manifest.
add_flag() { sed -i "s|^    - $1\$|&\n    - $2|" "$K/manifests/$1.yaml"; }
mount_site() {
	sed -i -e "s|^    volumeMounts:\$|&\n    - {name: site, mountPath: /site}|" \
		-e "s|^  volumes:\$|&\n  - {name: site, hostPath: {path: $SITE, type: Directory}}|" "$K/manifests/$1.yaml"
}

# write_encryption_config WORD writes a config whose key follows from a word.
write_encryption_config() {
	cat >$SITE/encryption.yaml <<END
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets]
    providers:
      - secretbox: {keys: [{name: key1, secret: "$(printf '%32s' "$1" | base64)"}]}
      - identity: {}
END
}

# set_up_site gives a stopped node the configuration files that production clusters have.
set_up_site() {
	mkdir -p $SITE
	write_encryption_config first
	printf '%s\n' 'apiVersion: audit.k8s.io/v1' 'kind: Policy' 'rules: [{level: None}]' >$SITE/audit.yaml
	printf '%s\n' 'apiVersion: apiserver.config.k8s.io/v1' 'kind: AdmissionConfiguration' \
		'plugins: [{name: ResourceQuota, path: quota.yaml}]' >$SITE/admission.yaml
	printf '%s\n' 'apiVersion: apiserver.config.k8s.io/v1' 'kind: ResourceQuotaConfiguration' >$SITE/quota.yaml
	echo 'only-for-the-lab,nobody,1' >$SITE/tokens.csv
	cp $K/pki/ca.crt $SITE/root-ca.crt
	mount_site kube-apiserver
	for flag in encryption-provider-config=/site/encryption.yaml audit-policy-file=/site/audit.yaml \
		audit-log-path=/site/audit.log admission-control-config-file=/site/admission.yaml token-auth-file=/site/tokens.csv; do
		add_flag kube-apiserver --$flag
	done

	version=v1
	if has_docker; then version=v1beta1; fi
	printf '%s\n' "apiVersion: kubescheduler.config.k8s.io/$version" 'kind: KubeSchedulerConfiguration' \
		"clientConnection: {kubeconfig: $K/scheduler.conf}" >$SITE/scheduler.yaml
	mount_site kube-scheduler
	add_flag kube-scheduler --config=/site/scheduler.yaml

	cp /etc/resolv.conf $SITE/resolv.conf
	sed -i -e '/^resolvConf:/d' -e "s|clientCAFile: .*|clientCAFile: $SITE/root-ca.crt|" $CONFIG
	echo "resolvConf: $SITE/resolv.conf" >>$CONFIG
	echo SITE=lab >$SITE/kubelet.env
	printf '%s\n' '[Service]' "EnvironmentFile=$SITE/kubelet.env" >$DROP_INS/20-site.conf
	cp /usr/bin/kubelet /root/kubelet # The original is a mount, which cannot be replaced.
	sed -i 's|/usr/bin/kubelet|/root/kubelet|' $DROP_INS/10-kubeadm.conf
	systemctl daemon-reload
	grep -q registry.k8s.io /etc/hosts || echo '127.0.0.1 registry.k8s.io k8s.gcr.io' >>/etc/hosts # A pull ends on the node.
}

has_docker() { command -v docker >/dev/null; }
image_of() { sed -n 's/.*image: //p' "$K/manifests/$1.yaml"; }

# rename_image OLD NEW
rename_image() {
	if has_docker; then
		docker tag "$1" "$2" && docker rmi "$1"
	else
		ctr -n k8s.io images tag --force "$1" "$2" && ctr -n k8s.io images rm "$1"
	fi
}

# restart_by_hand COMPONENT stops a process, and waits until it is gone.
restart_by_hand() {
	if [ "$1" = kubelet ]; then
		systemctl daemon-reload
		systemctl restart kubelet || :
		return
	fi
	for pid in $(pgrep -f "^$1 "); do
		kill -9 "$pid"
		timeout 30 tail --pid="$pid" -s 0.1 -f /dev/null
	done
}

# works COMPONENT asks a component whether it is healthy. The kubelet must also have its pods, and the API server its Secrets.
works() {
	ask() { kubectl --kubeconfig $K/admin.conf --server "https://$(hostname -i):6443" --request-timeout=3s get "$@"; }
	case $1 in
	kubelet) curl -sfk -m 3 --cert $K/pki/apiserver-kubelet-client.crt --key $K/pki/apiserver-kubelet-client.key \
		https://127.0.0.1:10250/pods | grep '"kube-apiserver-node-' ;;
	etcd) curl -sf -m 3 http://127.0.0.1:2381/health ;;
	kube-apiserver) curl -sfk -m 3 https://127.0.0.1:6443/readyz && ask --raw /api/v1/namespaces/default/secrets/precious ;;
	kube-controller-manager) curl -sfk -m 3 https://127.0.0.1:10257/healthz ;;
	kube-scheduler) curl -sfk -m 3 https://127.0.0.1:10259/healthz ;;
	esac >/dev/null
}
