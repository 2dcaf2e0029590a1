# yaml-language-server: $schema=../schema/playbook.schema.json
# Checks every certificate on every master. Changes nothing.
#
#   certbook check -i inventory.yaml       prints a summary; --all lists every certificate
#   certbook run check -i inventory.yaml   runs this playbook
version: 1
name: check
description: Check when each control plane certificate expires.

vars:
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  verify_served: {default: true, about: "Check whether processes use the certificates on disk, by TLS handshakes and process start times."}
  missing: {default: generate, about: "What a renewal does about a missing file. With skip, one that no component reads is fine."}
  signer: {default: kubeadm, about: "Who signs in a renewal. With certbook, kubeadm is not required."}
  add_sans: {default: [], about: SANs that the API server's certificate must have.}
  kubeconfig_users: {default: [], about: "Further users whose ~/.kube/config a renewal updates."}

plays:
  - name: check
    hosts: masters
    serial: all
    on_failure: continue
    steps:
      - id: expiry
        action: check-expiry
        with: {before: "${vars.renew_before}", missing: "${vars.missing}", add_sans: "${vars.add_sans}", users: "${vars.kubeconfig_users}", final: true}
        timeout: 2m         # a host that hangs does not delay the others

      # Check whether the processes use the certificates on disk.
      - id: use
        action: verify-certs
        with: {enabled: "${vars.verify_served}", fail: false}
        timeout: 2m

      # If something is wrong, find out what would keep it from being repaired,
      # such as swap, a full disk or a kubelet that keeps exiting.
      - id: obstacles
        action: preflight
        when: >-
          any(steps?.expiry?.certificates ?? [], .state not in ["ok", "unused"]) ||
          any(steps?.use?.uses ?? [], .state not in ["current", "by-version"]) ||
          (steps?.use?.cluster?.problem ?? "") != "" ||
          len(steps?.use?.cluster?.silent ?? []) > 0
        with: {report_only: true, running: "${vars.verify_served}", signer: "${vars.signer}"}
        timeout: 2m
