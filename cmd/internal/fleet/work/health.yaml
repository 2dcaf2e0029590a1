# Is a cluster that a rollout has changed still healthy? This is only planned: it changes nothing.
version: 1
name: health
description: Check that the control plane works.

plays:
  - name: fleet_health
    hosts: masters
    serial: all
    on_failure: continue
    steps:
      - {id: fleet_expiry, action: check-expiry, with: {final: true}, timeout: 2m}
      - {id: fleet_use, action: verify-certs, with: {fail: false}, timeout: 2m}
      - {id: fleet_ready, action: wait-ready, timeout: 2m}
      - {id: fleet_gate, action: health-gate, timeout: 2m, retry: {attempts: 3, delay: 3s}}
