# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Stop unless masters can be renewed one at a time.
steps:
  # If etcd's certificates have expired or are damaged on most masters, a single
  # renewed master finds no quorum to join.
  - id: quorum
    action: assert
    with:
      that: ${steps.all_masters.have_quorum}
      message: etcd has no quorum, because its certificates have expired or are damaged on too many masters; renewing one master at a time cannot work
