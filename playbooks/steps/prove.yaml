# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Prove that the new certificates are valid and in use.
steps:
  # This step proves that each port serves the certificate on disk, and that
  # processes which read a certificate only once were started after it was written.
  - id: verify
    name: that the new certificates are valid and in use
    action: verify-certs
    with: {enabled: "${vars.verify_served}"}
    retry: {attempts: 15, delay: 2s}

  - id: verify_sans
    name: the API server's SANs
    action: verify-sans
    when: len(vars.add_sans) + len(vars.remove_sans) > 0 && ("all" in vars.names || "apiserver" in vars.names) && vars.verify_served
    with: {add: "${vars.add_sans}", remove: "${vars.remove_sans}"}
    retry: {attempts: 5, delay: 2s}

  # Masters that join later get the names that all present ones have. A single
  # master may have more in the inventory.
  - id: publish_sans
    action: publish-sans
    when: len(vars.add_sans) + len(vars.remove_sans) > 0 && ("all" in vars.names || "apiserver" in vars.names)
    once: true
    with:
      add: ${steps.all_masters.common_add_sans}
      remove: ${steps.all_masters.common_remove_sans}
    retry: {attempts: 5, delay: 2s}

  - id: result
    name: that the new certificates are valid
    action: check-expiry
    with:
      before: ${vars.renew_before}
      missing: ${vars.missing}
      add_sans: '${"all" in vars.names || "apiserver" in vars.names ? vars.add_sans : []}' # Otherwise they are for etcd.
      users: ${vars.kubeconfig_users}
      final: true

  # The run fails only for certificates that it renewed. Anything else that is
  # wrong on this master is reported with a fix, and does not cause a
  # rollback. The fingerprints show what a script has renewed.
  - id: renewed_good
    name: that the new certificates are valid
    action: assert
    with:
      that: >-
        ${let replaced = concat(steps?.renew?.renewed ?? [], steps?.install?.installed ?? []);
        let old = map(steps?.expiry?.certificates ?? steps.result.certificates, .sha256);
        let invalid = filter(steps.result.certificates, .state in ["expired", "not-yet-valid"]);
        none(invalid, .name in replaced || .renewable && .sha256 not in old)}
      message: a certificate renewed by this run is not valid; 'certbook check' shows which one
