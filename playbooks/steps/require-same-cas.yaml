# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Stop unless all masters have the same CAs.
steps:
  # A master with a different CA would sign certificates that the others do not
  # trust.
  - id: same_cas
    action: assert
    with:
      that: ${steps.all_masters.have_same_cas}
      message: the masters do not all have the same CAs, or one was replaced and other masters were not checked; 'certbook check' with all masters shows which is odd, and the cure
