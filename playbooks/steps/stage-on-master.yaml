# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Take a master or a host of etcd to the play's stage of a rotation, and prove it.
steps:
  - id: gate
    action: health-gate
    when: vars.play_stage in steps.course.stages && vars.restart != "none"
    retry: {attempts: 10, delay: 2s, backoff: 2, max_delay: 30s}

  - id: files
    action: rotate-files
    when: vars.play_stage in steps.course.stages
    with: {rotations: "${steps.course.rotations}", stage: "${vars.play_stage}"}

  - id: leaves
    action: reissue-certs
    when: vars.play_stage == "sign" && steps.course.sign
    with: {rotations: "${steps.course.rotations}", node: "${steps.machine.node}"}

  - id: kubelet
    action: restart-service
    when: vars.play_stage in steps.course.stages && vars.restart != "none" && "ca" in steps.course.names && "masters" in host.groups
    with:
      name: kubelet
      reads: [/etc/kubernetes/kubelet.conf, "${steps.expiry.certificates_dir}/ca.crt", /var/lib/kubelet/pki/kubelet-*-current.pem]

  # Also what would reload its files: only its age proves that it has.
  - id: restart
    action: restart-container
    when: vars.play_stage in steps.course.stages
    with: {all: true, others: true, method: "${vars.restart}", grace: "${vars.restart_grace}", memory_before: 0s}
    timeout: 20m

  - id: healthy
    action: wait-ready
    when: vars.play_stage in steps.course.stages && vars.restart != "none"
    with: {within: 3m}

  # Otherwise restart has just seen the same.
  - id: verify
    action: verify-certs
    when: steps.restart.changed
    with: {enabled: "${vars.verify_served}"}
    retry: {attempts: 15, delay: 2s}
