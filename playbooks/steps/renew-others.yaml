# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Renew the certificates that other_certificates lists, and have their services use them.
steps:
  - id: renew
    action: renew-other-certs
    when: ("all" in vars.names)
    with:
      certificates: ${vars.other_certificates}
      before: ${vars.renew_before}
      force: ${vars.force}
      validity: ${vars.validity}
      exchange: ${vars.exchange}/${host.name}
      reload: false
    timeout: 10m

  # Waits until each port serves its new certificate.
  - id: reload
    action: reload-other-certs
    when: ("all" in vars.names) && vars.restart != "none"
    with: {certificates: "${vars.other_certificates}"}
