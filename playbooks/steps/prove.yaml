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

  - id: verify_sans
    name: names of the API server
    action: verify-sans
    when: len(vars.add_sans) + len(vars.remove_sans) > 0 && vars.verify_served
    with: {add: "${vars.add_sans}", remove: "${vars.remove_sans}"}
    retry: {attempts: 5, delay: 2s}

  # Only names that all masters get: one may have its own in the inventory.
  - id: publish_sans
    action: publish-sans
    once: true
    when: len(vars.add_sans) + len(vars.remove_sans) > 0
    with:
      add: ${filter(vars.add_sans, let name = (#); all(values(hosts), .steps?.expiry?.cas == nil || name in .vars.add_sans))}
      remove: ${filter(vars.remove_sans, let name = (#); all(values(hosts), .steps?.expiry?.cas == nil || name in .vars.remove_sans))}
    retry: {attempts: 5, delay: 2s}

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
