# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Take the certificates that other_certificates lists, and their copies of the CA, to the play's stage of a rotation.
steps:
  - id: others
    action: renew-other-certs
    when: vars.play_stage in steps.course.stages
    with:
      certificates: ${vars.other_certificates}
      rotations: ${steps.course.rotations}
      stage: ${vars.play_stage}
      reload: false

  - id: reload
    action: reload-other-certs
    when: not steps.others.skipped && vars.restart != "none"
    with: {certificates: "${vars.other_certificates}", ca_changed: true}
