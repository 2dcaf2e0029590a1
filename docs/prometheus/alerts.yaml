# Alerts for the metrics of 'certbook run --metrics' and 'certbook check -o prometheus'.
groups:
- name: certbook
  rules:
  - alert: KubernetesCertificateExpiresSoon
    expr: 0 < (x509_cert_not_after{certificate!=""} - time()) < 21 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.certificate }} on {{ $labels.host }} expires in {{ $value | humanizeDuration }}"
      description: Certbook renews certificates 30 days before they expire, so this renewal fails or nobody has started it. 'certbook status' on {{ $labels.instance }} says more.
  - alert: KubernetesCertificateExpired
    expr: x509_cert_not_after{certificate!=""} - time() <= 0
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.certificate }} on {{ $labels.host }} has expired"
      description: "'certbook check' says what it is used for, and 'certbook run' or 'certbook run recover' renews it."
  - alert: CertbookFailed
    expr: certbook_check_success == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "Certbook on {{ $labels.instance }} has failed"
      description: "'certbook status' there says why, and what to do."
  - alert: CertbookNotRunning
    expr: time() - certbook_check_timestamp_seconds > 3 * 86400
    labels: {severity: warning}
    annotations:
      summary: "Certbook on {{ $labels.instance }} last ran {{ $value | humanizeDuration }} ago"
      description: "Check its timer: systemctl list-timers certbook.timer"
  - alert: CertbookNeedsAttention
    expr: certbook_findings > 0
    for: 1h
    labels: {severity: info}
    annotations:
      summary: "{{ $value }} problems on {{ $labels.host }} that a renewal does not fix"
      description: "'certbook status' on {{ $labels.instance }} lists them, each with a fix."
  - alert: CertbookUnfinished
    expr: certbook_unfinished_runs > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "A run of Certbook is unfinished"
      description: "'certbook status' on {{ $labels.instance }} says how to finish or undo it."
