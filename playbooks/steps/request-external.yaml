# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Request what must be signed elsewhere, and wait for it.
steps:
  - id: requests
    action: request-certs
    when: len(steps.this_master.external) > 0
    with:
      to: ${vars.exchange}/${host.name}
      names: "${'all' in vars.names ? ['all'] : steps.this_master.external}"
      before: ${vars.renew_before}
      missing: ${vars.missing}

  # If other certificates end sooner, the run renews those first, and reports
  # what is not signed yet. It does the same in their last ten days, unless a
  # component needs an expired certificate that is not signed yet. Only a site
  # with other_certificates has the step others_requests.
  - id: signed
    action: assert
    when: not steps.all_masters.cannot_wait
    with:
      that: >-
        ${let last_days = any(filter(values(hosts), not .excluded),
        (.steps?.this_master?.last_days ?? false) || (get(.steps, "others_requests")?.last_days ?? false));
        let is_down = any(filter(values(hosts), not .excluded),
        let stopped = .steps?.this_master?.stopped ?? []; any(.steps?.requests?.unsigned ?? [], # in stopped));
        sum(values(hosts), len(.steps?.requests?.unsigned ?? [])) == 0 || last_days && not is_down}
      attention: true
      message: >-
        some certificates need an external CA; sign each NAME.csr in ${vars.exchange}/HOST
        (${let waiting = flatten(map(values(hosts), let unsigned = .steps?.requests?.unsigned ?? [];
        filter(.steps?.expiry?.certificates ?? [], .name in unsigned)));
        join(map(sort(uniq(map(waiting, .ca))), let ca = #;
        ca + " signs " + join(sort(uniq(map(filter(waiting, .ca == ca), .name))), ", ")), "; ")}),
        save the certificate next to it as NAME.crt, and run again;
        for an external etcd, the playbook external-etcd does this; for that of Kubespray or KubeKey, use the playbook systemd-etcd
