# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
#
# As in the procedure of Cray System Management, which copies admin.conf to all nodes:
# github.com/Cray-HPE/docs-csm,
# operations/kubernetes/Cert_Renewal_for_Kubernetes_and_Bare_Metal_EtcD.md.
version: 1
name: admin-kubeconfig
description: copy the renewed admin certificate to kubeconfigs on hosts outside the control plane, such as a bastion

vars:
  admins: [ops]               # users of these hosts
  copies: certbook-exchange   # a directory of the controller, the same as --exchange; the key stays there

insert:
  - after: renew
    plays:
      - name: fetch_admin
        hosts: masters
        steps:
          - id: fetch_admin
            action: copy-file
            once: true
            with: {src: /etc/kubernetes/admin.conf, to: controller, dest: "${vars.copies}/admin.conf", secret: true}

      - name: admins
        hosts: admins
        steps:
          - id: admin_kubeconfigs
            action: copy-file
            with:
              from: controller
              src: ${vars.copies}/admin.conf
              dest: .kube/config
              users: ${vars.admins}
              merge: kubeconfig    # keeps the server's address, and other clusters
              secret: true
