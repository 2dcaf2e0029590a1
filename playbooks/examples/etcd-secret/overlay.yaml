# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
version: 1
name: etcd-secret
description: keep a Secret with an etcd client certificate up to date, such as the one Prometheus uses

vars:
  etcd_client_of: m1          # the master whose certificate is used; each has its own

insert:
  - after: verify
    steps:
      - id: etcd_secret
        action: kube-object
        when: host.name == vars.etcd_client_of
        with:
          manifest:           # other keys and labels of the Secret stay
            apiVersion: v1
            kind: Secret
            metadata: {name: etcd-client, namespace: monitoring}
          files:              # the key goes from the master to the API server, and nowhere else
            ca.crt: /etc/kubernetes/pki/etcd/ca.crt
            tls.crt: /etc/kubernetes/pki/etcd/healthcheck-client.crt
            tls.key: /etc/kubernetes/pki/etcd/healthcheck-client.key
        retry: {attempts: 5, delay: 5s}
        on_error: warn
