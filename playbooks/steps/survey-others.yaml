# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Read the certificates that other_certificates lists, and request those of an external CA.
steps:
  # On a master, the step expiry has read them.
  - id: others_expiry
    action: check-expiry
    when: not ("masters" in host.groups)
    with: {before: "${vars.renew_before}", only_others: '${not ("workers" in host.groups)}'}

  - id: others_requests
    action: request-other-certs
    when: ("all" in vars.names)
    with:
      certificates: ${vars.other_certificates}
      before: ${vars.renew_before}
      exchange: ${vars.exchange}/${host.name}
