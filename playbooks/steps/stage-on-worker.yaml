# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Take a worker to the play's stage of a rotation, and prove it.
steps:
  - id: files
    action: rotate-files
    when: vars.play_stage in steps.course.stages
    with: {rotations: "${steps.course.rotations}", stage: "${vars.play_stage}"}

  # A worker gets certificates for its own node only, whatever its files say.
  - id: leaves
    action: reissue-certs
    when: vars.play_stage == "sign" && steps.course.sign
    with:
      rotations: ${steps.course.rotations}
      node: ${steps.worker.node}
      hosts: '${map(values(hosts), ({name: .name, address: .addr, node: .steps?.machine?.node ?? .steps?.worker?.node ?? ""}))}'
      api_names: ${uniq(flatten(map(values(hosts), map(filter(.steps?.expiry?.certificates ?? [], .name == "apiserver"), .sans))))}

  - id: kubelet
    action: restart-service
    when: vars.play_stage in steps.course.stages && vars.restart != "none"
    with:
      name: kubelet
      reads: [/etc/kubernetes/kubelet.conf, "${steps.worker_expiry.certificates_dir}/ca.crt", /var/lib/kubelet/pki/kubelet-*-current.pem]

  # The kubelet reports to the API server with what it has now. One that was
  # left out until after the drop cannot, before it has its new certificate.
  - id: heard
    action: wait-ready
    when: vars.play_stage in steps.course.stages && vars.restart != "none" && (steps.course.open || vars.play_stage != "trust")
    with: {components: [], node: true, within: 3m}
