# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Take a master or a host of etcd to the play's stage of a rotation, and prove it.
steps:
  - id: gate
    name: the cluster's health
    action: health-gate
    when: vars.restart != "none"
    with: {etcd_unit: '${(steps?.own_cas?.etcd_dir ?? "") != "" && "etcd-ca" in steps.course.names}'}
    retry: {attempts: 10, delay: 2s, backoff: 2, max_delay: 30s}

  - place: before_host
    with:
      node: ${steps.machine.node}
      kubeadm: ${steps.machine.kubeadm}
      stage: ${vars.play_stage}

  - id: files
    action: rotate-files
    with: {rotations: "${steps.course.rotations}", stage: "${vars.play_stage}"}

  - id: leaves
    action: reissue-certs
    when: vars.play_stage == "sign"
    with:
      # A member of etcd that is also a worker gets its kubelet's certificates with the workers.
      rotations: ${filter(steps.course.rotations, "masters" in host.groups || .name == "etcd-ca")}
      node: ${steps.machine.node}

  - id: kubelet
    action: restart-service
    when: vars.restart != "none" && "ca" in steps.course.names && "masters" in host.groups
    with:
      name: kubelet
      reads: [/etc/kubernetes/kubelet.conf, "${steps.expiry.certificates_dir}/ca.crt", /var/lib/kubelet/pki/kubelet-*-current.pem]

  - id: etcd_units
    action: restart-etcd
    when: vars.restart != "none" && "etcd-ca" in steps.course.names && (steps?.own_cas?.etcd_dir ?? "") != ""
    timeout: 15m

  # Components that would reload their files are restarted too, because only the age
  # of a process proves that it has the new CAs.
  - id: restart
    action: restart-container
    with: {all: true, others: true, method: "${vars.restart}", grace: "${vars.restart_grace}", memory_before: 0s}
    timeout: 20m

  - id: healthy
    action: wait-ready
    when: vars.restart != "none"
    with: {within: 3m}

  # If nothing was restarted, the step restart has already made this proof.
  - id: verify
    name: that the new certificates are in use
    action: verify-certs
    when: steps.restart.changed
    with: {enabled: "${vars.verify_served}"}
    retry: {attempts: 15, delay: 2s}
