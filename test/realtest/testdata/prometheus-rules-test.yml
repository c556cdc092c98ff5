# Cases for `promtool test rules`. Each has a time at which its rule is quiet, and one at which it fires once.
rule_files: [../../../docs/prometheus-rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="andon-gateway",instance="gw-1"}', values: 1x5 0 1x3 0x20}
    alert_rule_test:
      - {alertname: AndonGatewayDown, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonGatewayDown",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'up{job="andon-gateway",instance="gw-1"}', values: 1x9 stale}
    alert_rule_test:
      - {alertname: AndonGatewayDown, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonGatewayDown",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_lease_valid', values: 1x7 0 0x20}
    alert_rule_test:
      - {alertname: AndonGatewayDisconnected, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonGatewayDisconnected",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_ledger_alarm', values: 0x9 1x20}
    alert_rule_test:
      - {alertname: AndonLedgerAlarm, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonLedgerAlarm",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'gen_ai_client_operation_duration_seconds_count{gen_ai_request_model="large",error_type=""}', values: 0+100x20}
      - {series: 'gen_ai_client_operation_duration_seconds_count{gen_ai_request_model="large",error_type="provider_failed"}', values: 0+3x9 50+30x10}
      - {series: 'gen_ai_client_operation_duration_seconds_count{gen_ai_request_model="idle",error_type="provider_failed"}', values: 0x4 1x15}
      - {series: 'gen_ai_client_operation_duration_seconds_count{gen_ai_request_model="stopped",error_type="cut"}', values: 0+50x20}
    alert_rule_test:
      - {alertname: AndonModelFailing, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonModelFailing",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_upstream_errors_total', values: 0+1x9 15+5x10}
    alert_rule_test:
      - {alertname: AndonProviderErrors, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonProviderErrors",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_requests_total{wire="openai",outcome="refused"}', values: 0+100x20}
      - {series: 'andon_unintended_refusals_total{cause="classifier_failed"}', values: 0+45x9 460+55x10}
    alert_rule_test:
      - {alertname: AndonRefusingRequests, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonRefusingRequests",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_signals_lost_total{type="filter.matched"}', values: _x10 40x10}
    alert_rule_test:
      - {alertname: AndonSignalsLost, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonSignalsLost",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_panics_total{doing="a request"}', values: _x10 1x30}
    alert_rule_test:
      - {alertname: AndonPanic, eval_time: 25m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonPanic",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_panics_total{doing="a request"}', values: 1x14 2x10}
    alert_rule_test:
      - {alertname: AndonPanic, eval_time: 14m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonPanic",alertstate="firing"})', eval_time: 16m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'up{job="andon-control"}', values: 1x5 0 1x3 0x20}
    alert_rule_test:
      - {alertname: AndonControlPlaneDown, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonControlPlaneDown",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_points{state="synced"}', values: 2x20}
      - {series: 'andon_control_points{state="sent"}', values: 0x8 1x20}
    alert_rule_test:
      - {alertname: AndonGatewayBehind, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonGatewayBehind",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_points{state="refused"}', values: 0x9 1x20}
    alert_rule_test:
      - {alertname: AndonGatewayBehind, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonGatewayBehind",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_points{state="stale"}', values: 0x6 1x20}
    alert_rule_test:
      - {alertname: AndonGatewayMissing, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonGatewayMissing",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_corrections_by_verdict{verdict="failed"}', values: 0x9 1x20}
      - {series: 'andon_corrections_by_verdict{verdict="verified"}', values: 3x30}
    alert_rule_test:
      - {alertname: AndonCorrectionFailed, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonCorrectionFailed",alertstate="firing"})', eval_time: 20m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_corrections_by_verdict{verdict="doubtful"}', values: 0x9 1x20}
      - {series: 'andon_corrections_by_verdict{verdict="verified"}', values: 3x30}
    alert_rule_test:
      - {alertname: AndonCorrectionDoubtful, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonCorrectionDoubtful",alertstate="firing"})', eval_time: 20m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_leader{instance="a"}', values: 1x9 0x20}
      - {series: 'andon_control_leader{instance="b"}', values: 0x30}
    alert_rule_test:
      - {alertname: AndonNoLeader, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonNoLeader",alertstate="firing"})', eval_time: 25m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_standbys', values: 1x9 0x20}
      - {series: 'andon_control_term', values: 1x30}
    alert_rule_test:
      - {alertname: AndonNoStandby, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonNoStandby",alertstate="firing"})', eval_time: 25m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_writable', values: 1x9 0x20}
    alert_rule_test:
      - {alertname: AndonStorageFailing, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonStorageFailing",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_disk_free_bytes', values: 300000000x9 200000000x20}
    alert_rule_test:
      - {alertname: AndonDiskAlmostFull, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonDiskAlmostFull",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_alarms_total', values: 0x9 1x30}
    alert_rule_test:
      - {alertname: AndonControlPlaneAlarm, eval_time: 25m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonControlPlaneAlarm",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_alarms_total', values: 1x30}
    alert_rule_test:
      - {alertname: AndonControlPlaneAlarm, eval_time: 15m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonControlPlaneAlarm",alertstate="firing"})', eval_time: 1m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_alert_endpoints_failing', values: 0x6 1x20}
    alert_rule_test:
      - {alertname: AndonAlertsUndelivered, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonAlertsUndelivered",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_notice_channels_failing', values: 0x2 1x20}
    alert_rule_test:
      - {alertname: AndonNoticesUndelivered, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonNoticesUndelivered",alertstate="firing"})', eval_time: 15m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'andon_control_signals_behind_seconds', values: 60x9 180x20}
    alert_rule_test:
      - {alertname: AndonSignalsDelayed, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AndonSignalsDelayed",alertstate="firing"})', eval_time: 16m, exp_samples: [{value: 1}]}
