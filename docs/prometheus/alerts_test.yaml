# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1h
tests:
- interval: 1h
  input_series:
  # the time starts at 0; 2419200 is in 28 days
  - {series: 'x509_cert_not_after{host="m1",certificate="apiserver",instance="ctl"}', values: "2419200x1000"}
  - {series: 'x509_cert_not_after{host="m1",certificate="ca",instance="ctl"}', values: "315360000x1000"}
  - {series: 'certbook_check_timestamp_seconds{instance="ctl"}', values: "3600x1000"}
  - {series: 'certbook_check_success{instance="ctl"}', values: "1x100 0x900"}
  - {series: 'certbook_findings{host="m1",instance="ctl"}', values: "0x10 2x990"}
  - {series: 'certbook_unfinished_runs{instance="ctl"}', values: "0x10 1x990"}
  alert_rule_test:
  - {eval_time: 10h, alertname: CertbookUnfinished}
  - eval_time: 13h
    alertname: CertbookUnfinished
    exp_alerts:
    - exp_labels: {severity: warning, instance: ctl}
      exp_annotations:
        summary: A run of Certbook is unfinished
        description: "'certbook status' on ctl says how to finish or undo it."
  - {eval_time: 6d, alertname: KubernetesCertificateExpiresSoon}
  - eval_time: 9d
    alertname: KubernetesCertificateExpiresSoon
    exp_alerts:
    - exp_labels: {severity: warning, host: m1, certificate: apiserver, instance: ctl}
      exp_annotations:
        summary: apiserver on m1 expires in 19d 0h 0m 0s
        description: Certbook renews certificates 30 days before they expire, so this renewal fails or nobody has started it. 'certbook status' on ctl says more.
  - {eval_time: 27d, alertname: KubernetesCertificateExpired}
  - {eval_time: 29d, alertname: KubernetesCertificateExpiresSoon}
  - eval_time: 29d
    alertname: KubernetesCertificateExpired
    exp_alerts:
    - exp_labels: {severity: critical, host: m1, certificate: apiserver, instance: ctl}
      exp_annotations:
        summary: apiserver on m1 has expired
        description: "'certbook check' says what it is used for, and 'certbook run' or 'certbook run recover' renews it."
  - {eval_time: 100h, alertname: CertbookFailed}
  - eval_time: 103h
    alertname: CertbookFailed
    exp_alerts:
    - exp_labels: {severity: warning, instance: ctl}
      exp_annotations:
        summary: Certbook on ctl has failed
        description: "'certbook status' there says why, and what to do."
  - {eval_time: 3d, alertname: CertbookNotRunning}
  - eval_time: 97h
    alertname: CertbookNotRunning
    exp_alerts:
    - exp_labels: {severity: warning, instance: ctl}
      exp_annotations:
        summary: Certbook on ctl last ran 4d 0h 0m 0s ago
        description: "Check its timer: systemctl list-timers certbook.timer"
  - {eval_time: 11h, alertname: CertbookNeedsAttention}
  - eval_time: 13h
    alertname: CertbookNeedsAttention
    exp_alerts:
    - exp_labels: {severity: info, host: m1, instance: ctl}
      exp_annotations:
        summary: 2 problems on m1 that a renewal does not fix
        description: "'certbook status' on ctl lists them, each with a fix."
