# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Take a worker to the play's stage of a rotation, and prove it.
steps:
  - place: before_host
    with:
      node: ${steps.worker.node}
      kubeadm: ${steps.worker.kubeadm}
      stage: ${vars.play_stage}

  - id: files
    action: rotate-files
    with: {rotations: "${steps.course.rotations}", stage: "${vars.play_stage}"}

  # A worker gets certificates for its own node only, whatever its files say.
  - id: leaves
    action: reissue-certs
    when: vars.play_stage == "sign"
    with:
      rotations: ${steps.course.rotations}
      node: ${steps.worker.node}
      hosts: '${map(values(hosts), ({name: .name, address: .addr, node: .steps?.machine?.node ?? .steps?.worker?.node ?? ""}))}'
      api_names: ${gather("expiry.certificates") | filter(.name == "apiserver") | map(.sans) | flatten() | uniq()}

  - id: kubelet
    action: restart-service
    when: vars.restart != "none"
    with:
      name: kubelet
      reads: [/etc/kubernetes/kubelet.conf, "${steps.worker_expiry.certificates_dir}/ca.crt", /var/lib/kubelet/pki/kubelet-*-current.pem]

  # The kubelet reports to the API server with what it has now. One that was
  # left out until after the drop cannot, before it has its new certificate.
  - id: heard
    action: wait-ready
    when: vars.restart != "none" && (steps.course.open || vars.play_stage != "trust")
    with: {components: [], node: true, within: 3m}
