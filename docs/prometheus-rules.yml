# Alert rules for Andon. They expect scrape jobs named andon-gateway and andon-control.
# integrations/prometheus.md shows the configuration.
groups:
  - name: andon-gateway
    rules:
      - alert: AndonGatewayDown
        expr: up{job="andon-gateway"} == 0 or absent(up{job="andon-gateway"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape the gateway {{ $labels.instance }}. Check that it runs.
      - alert: AndonGatewayDisconnected
        expr: andon_lease_valid == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The gateway {{ $labels.instance }} has lost the control plane, and gets no new corrections.
      - alert: AndonLedgerAlarm
        expr: andon_ledger_alarm == 1
        labels: {severity: critical}
        annotations:
          summary: The gateway {{ $labels.instance }} cannot vouch for the audit log. Its log says why.
      - alert: AndonModelFailing
        expr: |
          sum by (gen_ai_request_model) (rate(gen_ai_client_operation_duration_seconds_count{error_type="provider_failed"}[5m]))
            / sum by (gen_ai_request_model) (rate(gen_ai_client_operation_duration_seconds_count[5m])) > 0.05
          and sum by (gen_ai_request_model) (increase(gen_ai_client_operation_duration_seconds_count{error_type="provider_failed"}[5m])) >= 5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The provider fails {{ $value | humanizePercentage }} of the requests for {{ $labels.gen_ai_request_model }}.
      - alert: AndonProviderErrors
        expr: increase(andon_upstream_errors_total[5m]) >= 10
        labels: {severity: warning}
        annotations:
          summary: Providers have failed at least 10 requests of the gateway {{ $labels.instance }} in 5 minutes.
      - alert: AndonRefusingRequests
        expr: |
          sum without (cause) (rate(andon_unintended_refusals_total[2m])) / sum without (wire, outcome) (rate(andon_requests_total[2m])) > 0.5
          and sum without (cause) (increase(andon_unintended_refusals_total[5m])) >= 20
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The gateway {{ $labels.instance }} refuses {{ $value | humanizePercentage }} of its requests, although no operator has asked for that. The label cause of andon_unintended_refusals_total says why.
      - alert: AndonSignalsLost
        expr: increase(andon_signals_lost_total[10m]) > 0 or (andon_signals_lost_total > 0 unless andon_signals_lost_total offset 10m)
        labels: {severity: warning}
        annotations:
          summary: The gateway {{ $labels.instance }} has dropped signals, so triggers may miss an incident.
      - alert: AndonPanic
        expr: increase(andon_panics_total[10m]) > 0 or (andon_panics_total > 0 unless andon_panics_total offset 10m)
        labels: {severity: warning}
        annotations:
          summary: Andon has hit a defect on {{ $labels.instance }}. Its log has the stack trace.

  - name: andon-control
    rules:
      - alert: AndonControlPlaneDown
        expr: up{job="andon-control"} == 0 or absent(up{job="andon-control"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape the control plane. While it is down, only `andon emergency` can stop a model.
      - alert: AndonGatewayBehind
        expr: andon_control_points{state=~"sent|refused"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A gateway does not enforce the newest corrections. Run `andon gateways`.
      - alert: AndonGatewayMissing
        expr: andon_control_points{state="stale"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A gateway no longer sends heartbeats to the control plane. Run `andon gateways`.
      - alert: AndonCorrectionFailed
        expr: andon_corrections_by_verdict{verdict="failed"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Probes show that a correction does not work. Run `andon status`.
      - alert: AndonCorrectionDoubtful
        expr: andon_corrections_by_verdict{verdict="doubtful"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A correction may not work. Run `andon status` to see why.
      - alert: AndonNoLeader
        expr: max by (job) (andon_control_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No control plane is the leader, so no commands are accepted. Check the database.
      - alert: AndonNoStandby
        expr: andon_control_standbys == 0 and andon_control_term > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No standby can take over if the leading control plane fails. Run `andon status`.
      - alert: AndonStorageFailing
        expr: andon_control_writable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The control plane cannot write its audit log, and accepts no commands. Check its disk.
      - alert: AndonDiskAlmostFull
        expr: andon_control_disk_free_bytes < 256 * 1024 * 1024
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Only {{ $value | humanize1024 }}B are free on the disk of the control plane.
      - alert: AndonControlPlaneAlarm
        expr: increase(andon_control_alarms_total[10m]) > 0 or (andon_control_alarms_total > 0 unless andon_control_alarms_total offset 10m)
        labels: {severity: critical}
        annotations:
          summary: The control plane has raised an alarm. Run `andon status`, or search its log for ALARM.
      - alert: AndonAlertsUndelivered
        expr: andon_control_alert_endpoints_failing > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Andon cannot deliver its own alerts to your team. Run `andon status`.
      - alert: AndonNoticesUndelivered
        expr: andon_control_notice_channels_failing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Notices do not reach a contact. Run `andon notices`.
      - alert: AndonSignalsDelayed
        expr: andon_control_signals_behind_seconds > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Signals from gateways arrive {{ $value | humanizeDuration }} late, which delays triggers.
