# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Prove that the new certificates are valid and in use.
steps:
  # Proves that each port serves the certificate on disk, and that processes
  # which read a certificate only once were started after it was written.
  - id: verify
    name: use of the new certificates
    action: verify-certs
    with: {enabled: "${vars.verify_served}"}
    retry: {attempts: 15, delay: 2s}

  - id: result
    name: expiry of all certificates
    action: check-expiry
    with: {before: "${vars.renew_before}", final: true}

  # The run fails only for certificates that it renewed. Anything else that is
  # wrong on this master is reported with a fix, and does not cause a
  # rollback.
  - id: renewed_good
    name: validity of the renewed ones
    action: assert
    with:
      that: >-
        ${none(steps.result.certificates, .state in ["expired", "not-yet-valid"]
        && .name in concat(steps?.renew?.renewed ?? [], steps?.install?.installed ?? []))}
      message: a certificate renewed by this run is not valid; 'certbook check' shows which one
