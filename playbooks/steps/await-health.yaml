# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Wait until this master is healthy.
steps:
  # This master must be healthy before it is changed, unless expired or
  # damaged certificates prevent that, or a process that still uses an old one.
  - id: healthy_before
    action: wait-ready
    when: >-
      steps.expiry.control_plane_expired == 0 && not steps.this_master.damaged &&
      not (steps?.gate?.already_down ?? false) && vars.restart != "none"
    with: {within: 2m}
