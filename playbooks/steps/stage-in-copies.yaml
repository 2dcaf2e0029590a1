# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Take copies of the CAs in Secrets and ConfigMaps to the play's stage of a rotation.
steps:
  # It also stops the run if the next stage would break a copy.
  - id: copies
    action: update-copies
    once: true
    when: vars.play_stage in steps.course.stages && "masters" in host.groups
    with:
      rotations: ${steps.course.rotations}
      stage: ${vars.play_stage}
      stages: ${steps.course.stages}
      update: ${vars.update_copies}
      leave_out: ${vars.leave_out}
      roll: ${vars.restart != "none"}
    timeout: 7d             # it ends by itself when a workload makes no progress
