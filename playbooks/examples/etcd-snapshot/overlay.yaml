# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
#
# As RLark does before it replaces certificates: github.com/RLinf/RLark,
# astribot/station/bootstrap/upgrade.sh.
version: 1
name: etcd-snapshot
description: save an etcd snapshot before the first control-plane node is changed

insert:
  # If there is no snapshot, nothing is changed. It is saved on the first master that
  # is about to change, and that works.
  - at: before_run
    steps:
      - id: snapshot
        action: run-command
        when: '"masters" in host.groups && not change.down'
        with:
          # The file is on this master, and replaces that of the last renewal.
          argv: [sh, -s, "etcd-${change.node}", /var/lib/etcd/before-renewal.db]
          stdin: |
            # etcdctl refuses a flag whose variable the pod sets.
            unless_set() { grep -qsw "^[^#]*$1" /etc/kubernetes/manifests/etcd.yaml || echo "$2"; }
            pki=/etc/kubernetes/pki/etcd
            # Before Kubernetes 1.17, write env ETCDCTL_API=3 in front of etcdctl.
            kubectl --kubeconfig=/etc/kubernetes/admin.conf --namespace=kube-system exec "$1" -- etcdctl \
              $(unless_set ETCDCTL_ENDPOINTS --endpoints=https://127.0.0.1:2379) \
              $(unless_set ETCDCTL_CACERT --cacert=$pki/ca.crt) \
              $(unless_set ETCDCTL_CERT --cert=$pki/healthcheck-client.crt) \
              $(unless_set ETCDCTL_KEY --key=$pki/healthcheck-client.key) \
              snapshot save "$2"
          harmless: true
        # After its client certificate was replaced, each API server fails its first
        # request to a kubelet. So there must be more attempts than masters.
        retry: {attempts: 6, delay: 2s}

      # etcd saves the file in its container, which shares only the data directory with the master.
      - id: snapshot_on_host
        action: run-command
        when: steps.snapshot.changed && "masters" in host.groups && not change.down
        with:
          argv: [sh, -s, /var/lib/etcd/before-renewal.db]
          stdin: |
            if [ -z "$(find "$1" -mmin -60)" ]; then
              echo "the master has no new $1; put etcd's data directory into the steps snapshot and snapshot_on_host" >&2
              exit 1
            fi
          harmless: true
