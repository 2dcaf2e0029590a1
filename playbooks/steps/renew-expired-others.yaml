# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Renew those certificates of other_certificates that have expired.
steps:
  - id: others_expired
    action: renew-other-certs
    when: >-
      "all" in vars.names &&
      any(steps?.expiry?.certificates ?? steps.others_expiry.certificates, .listed && .state == "expired")
    with:
      certificates: ${vars.other_certificates}
      before: 0s
      validity: ${vars.validity}
      exchange: ${vars.exchange}/${host.name}
      reload: ${vars.restart != "none"}
    timeout: 10m
