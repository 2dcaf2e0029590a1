# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
version: 1
name: etcd-copy
description: copy a renewed etcd client certificate to hosts outside the control plane

vars:
  etcd_client_of: m1          # the master whose certificate is copied; each has its own
  copies: certbook-exchange   # a directory of the controller, the same as --exchange; the key stays there

insert:
  - after: renew
    plays:
      - name: fetch
        hosts: masters
        steps:
          - id: fetch_crt
            action: copy-file
            when: host.name == vars.etcd_client_of
            with: {src: /etc/kubernetes/pki/etcd/healthcheck-client.crt, to: controller, dest: "${vars.copies}/etcd-client.crt"}
          - id: fetch_key
            action: copy-file
            when: host.name == vars.etcd_client_of
            with: {src: /etc/kubernetes/pki/etcd/healthcheck-client.key, to: controller, dest: "${vars.copies}/etcd-client.key", secret: true}

      # If the second file cannot be replaced, the first one is restored.
      # The files keep their owner and group. If they do not exist yet, give both steps owner: root:prometheus and a mode.
      - name: deliver
        hosts: monitoring
        steps:
          - id: deliver_crt
            action: copy-file
            with: {from: controller, src: "${vars.copies}/etcd-client.crt", dest: /etc/prometheus/etcd-client.crt}
          - id: deliver_key
            action: copy-file
            with:
              from: controller
              src: ${vars.copies}/etcd-client.key
              dest: /etc/prometheus/etcd-client.key
              secret: true
              mode: 0640    # Prometheus reads the key through the file's group.
