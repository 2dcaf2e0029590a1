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
  # what is not signed yet.
  - id: signed
    action: assert
    when: not steps.all_masters.cannot_wait
    with:
      that: ${sum(values(hosts), len(.steps?.requests?.unsigned ?? [])) == 0}
      attention: true
      message: some certificates need an external CA; sign each NAME.csr in ${vars.exchange}/HOST, save the certificate next to it as NAME.crt, and run again; for an external etcd, the playbook external-etcd does this; for that of Kubespray or KubeKey, use the playbook systemd-etcd
