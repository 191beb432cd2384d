# promtool test rules: each alert fires for its reason, and only then.
rule_files:
  - ALERTS
evaluation_interval: 10s

tests:
  - name: a tracker that is well
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_ready{instance="a"}
        values: 1x60
      - series: qvt_histories_lost_total{instance="a"}
        values: 2x60
      - series: qvt_decisions_maybe_lost_total{instance="a"}
        values: 0x60
      - series: qvt_problems{instance="a", cluster="default", kind="SILO_CORDONED", severity="notice"}
        values: 1x60
      - series: qvt_cluster_age_seconds{instance="a", cluster="default"}
        values: 0x60
      - series: qvt_silos_suspect{instance="a", cluster="default"}
        values: 0x60
      - series: qvt_rollout_state{instance="a", cluster="default", actor_type="Order", version="2.0.0", state="COMPLETED"}
        values: 1x60
      - series: qvt_rollout_changed_seconds{instance="a", cluster="default", actor_type="Order", version="2.0.0"}
        values: 0x60
      - series: qvt_rollout_stalled{instance="a", cluster="default", actor_type="Order", version="2.0.0"}
        values: 0x60
      - series: qvt_drains{instance="a", cluster="default", phase="QUEUED"}
        values: 0x60
      - series: qvt_drains{instance="a", cluster="default", phase="TIMED_OUT"}
        values: 0x60
      - series: qvt_store_appends_total{instance="a", outcome="appended"}
        values: 0+9x60
      - series: qvt_store_appends_total{instance="a", outcome="failed"}
        values: 3x60
      - series: qvt_call_duration_seconds_bucket{instance="a", method="FindCompatibleSilos", le="0.001"}
        values: 0+100x60
      - series: qvt_call_duration_seconds_bucket{instance="a", method="FindCompatibleSilos", le="+Inf"}
        values: 0+100x60
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples: []

  - name: everything that can be wrong
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 0x60
      - series: qvt_ready{instance="b"}
        values: 0x60
      - series: qvt_problems{instance="b", cluster="default", kind="EXPIRY_PAUSED", severity="critical"}
        values: 1x60
      - series: qvt_histories_lost_total{instance="b"}
        values: 0x30 1x30
      - series: qvt_cluster_age_seconds{instance="b", cluster="default"}
        values: 0+10x60
      - series: qvt_silos_suspect{instance="b", cluster="default"}
        values: 2x60
      - series: qvt_store_appends_total{instance="b", outcome="uncertain"}
        values: 0+1x60
      - series: qvt_call_duration_seconds_bucket{instance="b", method="FindCompatibleSilos", le="0.064"}
        values: 0+90x60
      - series: qvt_call_duration_seconds_bucket{instance="b", method="FindCompatibleSilos", le="0.128"}
        values: 0+100x60
      - series: qvt_call_duration_seconds_bucket{instance="b", method="FindCompatibleSilos", le="+Inf"}
        values: 0+100x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QvtDown"}', value: 1}
          - {labels: '{alertname="QvtExpiryPaused"}', value: 1}
          - {labels: '{alertname="QvtHistoryLost"}', value: 1}
          - {labels: '{alertname="QvtNotReady"}', value: 1}
          - {labels: '{alertname="QvtSilosSuspect"}', value: 1}
          - {labels: '{alertname="QvtSlowFinds"}', value: 1}
          - {labels: '{alertname="QvtStale"}', value: 1}
          - {labels: '{alertname="QvtStoreFailing"}', value: 1}

  - name: a tracker starts on an empty store, and meets a silo of before ahead of its first scrape
    interval: 1m
    input_series:
      - series: qvt_decisions_maybe_lost_total{instance="a"}
        values: _x10 1x120
    promql_expr_test:
      - expr: ALERTS{alertname="QvtDecisionsMayBeLost"}
        eval_time: 11m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtDecisionsMayBeLost", alertstate="firing", instance="a", severity="critical"}', value: 1}
      - expr: ALERTS{alertname="QvtDecisionsMayBeLost"}
        eval_time: 72m
        exp_samples: []

  - name: the only tracker has left the targets
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x30 stale
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QvtAbsent"}', value: 1}

  - name: one of three trackers has left the targets, and comes back at another address
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x180
      - series: up{job="qvt", instance="b"}
        values: 1x180
      - series: up{job="qvt", instance="c"}
        values: 1x60 stale
      - series: up{job="qvt", instance="d"}
        values: _x120 1x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtFewerTrackers", alertstate="firing", severity="critical"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 21m
        exp_samples: []

  - name: a rolling update runs a fourth tracker for some minutes
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x720
      - series: up{job="qvt", instance="b"}
        values: 1x720
      - series: up{job="qvt", instance="c"}
        values: _x600 1x30 stale
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 110m
        exp_samples: []

  - name: the store fails for five minutes, then takes writes again
    interval: 10s
    input_series:
      - series: qvt_store_appends_total{instance="a", outcome="failed"}
        values: 0x30 1+1x30 31x60
      - series: qvt_store_appends_total{instance="a", outcome="appended"}
        values: 0+1x30 30x30 31+1x60
    promql_expr_test:
      - expr: count(ALERTS{alertname="QvtStoreFailing", alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {value: 1}
      - expr: ALERTS{alertname="QvtStoreFailing"}
        eval_time: 11m30s
        exp_samples: []

  - name: a rollout freezes, and is rolled back after five minutes
    interval: 1m
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x90
      - series: qvt_rollout_state{instance="a", cluster="default", actor_type="Order", version="2.0.0", state="RUNNING"}
        values: 1x4 stale
      - series: qvt_rollout_state{instance="a", cluster="default", actor_type="Order", version="2.0.0", state="FROZEN"}
        values: _x5 1x4 stale
      - series: qvt_rollout_state{instance="a", cluster="default", actor_type="Order", version="2.0.0", state="ROLLED_BACK"}
        values: _x10 1x80
      - series: qvt_rollout_changed_seconds{instance="a", cluster="default", actor_type="Order", version="2.0.0"}
        values: 0x4 300x4 600x80
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtRolloutFrozen", alertstate="firing", cluster="default", actor_type="Order", version="2.0.0", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtRolloutRolledBack", alertstate="firing", cluster="default", actor_type="Order", version="2.0.0", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 69m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtRolloutRolledBack", alertstate="firing", cluster="default", actor_type="Order", version="2.0.0", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 71m
        exp_samples: []
    alert_rule_test:
      - alertname: QvtRolloutFrozen
        eval_time: 6m
        exp_alerts:
          - exp_labels: {cluster: default, actor_type: Order, version: 2.0.0, severity: warning}
            exp_annotations:
              summary: the rollout of Order 2.0.0 in default is frozen
              description: qvtctl rollout status says why. Roll it back, or resume it.

  - name: one alert has the sentence of a finding, although tracker b does not know it
    interval: 1m
    input_series:
      - series: qvt_rollout_state{instance="a", cluster="default", service="shop", build="b2", actor_type="shop", version="0", state="FROZEN"}
        values: 1x4 stale
      - series: qvt_rollout_state{instance="b", cluster="default", service="shop", build="b2", actor_type="shop", version="0", state="FROZEN"}
        values: 1x4 stale
      - series: qvt_rollout_finding_info{instance="a", cluster="default", service="shop", build="b2", actor_type="shop", version="0", finding="GET /\"\\%s<script>{{.}} answered 404", question="true"}
        values: 1x4 stale
      - series: qvt_rollout_state{instance="a", cluster="default", service="shop", build="b2", actor_type="shop", version="0", state="ROLLED_BACK"}
        values: _x5 1x70
      - series: qvt_rollout_finding_info{instance="a", cluster="default", service="shop", build="b2", actor_type="shop", version="0", finding="GET /\"\\%s<script>{{.}} answered 404"}
        values: _x5 1x70
      - series: qvt_rollout_changed_seconds{instance="a", cluster="default", service="shop", build="b2", actor_type="shop", version="0"}
        values: 0x4 300x70
    alert_rule_test:
      - alertname: QvtRolloutFrozen
        eval_time: 2m
        exp_alerts:
          - exp_labels: {cluster: default, service: shop, build: b2, actor_type: shop, version: '0', severity: warning,
                         finding: 'GET /"\%s<script>{{.}} answered 404', question: 'true'}
            exp_annotations:
              summary: the rollout of shop b2 in default is frozen
              description: >-
                GET /"\%s<script>{{.}} answered 404. This change may be meant. qvtctl rollout resume accepts it for this release,
                and qvtctl rollout rollback rejects the build.
      - alertname: QvtRolloutRolledBack
        eval_time: 7m
        exp_alerts:
          - exp_labels: {cluster: default, service: shop, build: b2, actor_type: shop, version: '0', severity: warning,
                         finding: 'GET /"\%s<script>{{.}} answered 404'}
            exp_annotations:
              summary: shop b2 in default was rolled back
              description: GET /"\%s<script>{{.}} answered 404. Replace the silos that still run this version.
      - {alertname: QvtRolloutRolledBack, eval_time: 2m, exp_alerts: []}
      - {alertname: QvtRolloutFrozen, eval_time: 7m, exp_alerts: []}
      - {alertname: QvtRolloutRolledBack, eval_time: 67m, exp_alerts: []}

  - name: a rollback has one alert with its cause, also while tracker b still has an earlier one
    interval: 1m
    input_series:
      - series: 'qvt_rollout_state{instance="a", cluster="default", actor_type="Order", version="2.0.0", state="ROLLED_BACK"}'
        values: 1x9
      - series: 'qvt_rollout_state{instance="b", cluster="default", actor_type="Order", version="2.0.0", state="ROLLED_BACK"}'
        values: 1x9
      - series: 'qvt_rollout_changed_seconds{instance="a", cluster="default", actor_type="Order", version="2.0.0"}'
        values: 0x9
      - series: 'qvt_rollout_changed_seconds{instance="b", cluster="default", actor_type="Order", version="2.0.0"}'
        values: 0x9
      - series: 'qvt_rollout_finding_info{instance="a", cluster="default", actor_type="Order", version="2.0.0", finding="FAILS_MORE: calls fail more often than before"}'
        values: 1x4 stale
      - series: 'qvt_rollout_finding_info{instance="b", cluster="default", actor_type="Order", version="2.0.0", finding="FAILS_MORE: calls fail more often than before"}'
        values: 1x9
      - series: 'qvt_rollout_finding_info{instance="a", cluster="default", actor_type="Order", version="2.0.0", finding="FAILS_MORE: calls fail more often than before; rejected later: bad"}'
        values: _x5 1x4
    promql_expr_test:
      - expr: count(ALERTS{alertname="QvtRolloutRolledBack"})
        eval_time: 7m
        exp_samples:
          - {value: 1}
    alert_rule_test:
      - alertname: QvtRolloutRolledBack
        eval_time: 2m
        exp_alerts:
          - exp_labels: {cluster: default, actor_type: Order, version: 2.0.0, severity: warning,
                         finding: 'FAILS_MORE: calls fail more often than before'}
            exp_annotations:
              summary: Order 2.0.0 in default was rolled back
              description: 'FAILS_MORE: calls fail more often than before. Replace the silos that still run this version.'

  - name: a silent tracker is left to the alerts of the trackers
    interval: 1m
    input_series:
      - series: qvt_problems{instance="a", cluster="default", kind="TRACKER_SILENT", severity="warning"}
        values: 1x9
    alert_rule_test:
      - {alertname: QvtProblem, eval_time: 8m, exp_alerts: []}

  - name: a version that was rolled back gets another rollout, which stalls
    interval: 1m
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x90
      - series: qvt_rollout_state{instance="a", cluster="default", actor_type="Order", version="2.0.0", state="ROLLED_BACK"}
        values: 1x4 stale
      - series: qvt_rollout_state{instance="a", cluster="default", actor_type="Order", version="2.0.0", state="RUNNING"}
        values: _x5 1x30
      - series: qvt_rollout_changed_seconds{instance="a", cluster="default", actor_type="Order", version="2.0.0"}
        values: 0x4 300x30
      - series: qvt_rollout_stalled{instance="a", cluster="default", actor_type="Order", version="2.0.0"}
        values: 0x19 1x15
      - series: qvt_rollout_waits_for_approval{instance="a", cluster="default", actor_type="Order", version="2.0.0"}
        values: 0x9 1x4 0x20
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtRolloutRolledBack", alertstate="firing", cluster="default", actor_type="Order", version="2.0.0", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtRolloutWaitsForApproval", alertstate="firing", cluster="default", actor_type="Order", version="2.0.0", severity="info"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 21m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtRolloutStalled", alertstate="firing", cluster="default", actor_type="Order", version="2.0.0", severity="warning"}', value: 1}

  - name: the current version lacks silos for a moment, and later overflows
    interval: 1m
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x90
      - series: qvt_current_version_silos_missing{instance="a", cluster="default", actor_type="Order", version="1.0.0"}
        values: 2x2 0x6 3x20
      - series: qvt_current_version_overflow_ratio{instance="a", cluster="default", actor_type="Order", version="1.0.0"}
        values: 0x9 0.75x20
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtOverflow", alertstate="firing", cluster="default", actor_type="Order", version="1.0.0", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtCurrentVersionShort", alertstate="firing", cluster="default", actor_type="Order", version="1.0.0", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtOverflow", alertstate="firing", cluster="default", actor_type="Order", version="1.0.0", severity="warning"}', value: 1}

  - name: actors stay on a rejected build of a service, and for a moment on an untried version
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_unproven_share_ratio{instance="a", cluster="default", service="orders"}
        values: 0.8x60
      - series: qvt_unproven_share_ratio{instance="a", cluster="default", actor_type="Cart"}
        values: 0.5x3 0x20 0.25x37
      - series: qvt_rollout_stalled{instance="a", cluster="default", service="orders", build="a1", actor_type="Order", version="0"}
        values: 0x24 1x36
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtActorsOnUnprovenBuild", alertstate="firing", cluster="default", service="orders", severity="critical"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtActorsOnUnprovenBuild", alertstate="firing", cluster="default", service="orders", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtActorsOnUnprovenBuild", alertstate="firing", cluster="default", actor_type="Cart", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtRolloutStalled", alertstate="firing", cluster="default", service="orders", build="a1", actor_type="Order", version="0", severity="warning"}', value: 1}

  - name: one silo does not empty itself, and in another cluster a queue stands still
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x120
      - series: qvt_problems{instance="a", cluster="default", kind="DRAIN_STUCK", severity="warning"}
        values: _x31 1x90
      - series: qvt_drains{instance="a", cluster="default", phase="QUEUED"}
        values: 20-1x20 0x100
      - series: qvt_drains{instance="a", cluster="blue", phase="QUEUED"}
        values: 5 4x120
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtDrainTimedOut", alertstate="firing", cluster="default", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtDrainsWait", alertstate="firing", cluster="blue", severity="warning"}', value: 1}

  - name: a caller gets no silo, another one asked only once, and a third one floods
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_unserved_callers{instance="a", cluster="default", reason="NO_COMPATIBLE_VERSION"}
        values: 1x60
      - series: qvt_unserved_callers{instance="a", cluster="default", reason="UNKNOWN_TYPE"}
        values: 0x12 1x6 0x42
      - series: qvt_problems{instance="a", cluster="blue", kind="TOO_MANY_QUESTIONS", severity="warning"}
        values: _x13 1x48
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtCallersUnserved", alertstate="firing", cluster="default", reason="NO_COMPATIBLE_VERSION", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtCallersFlood", alertstate="firing", cluster="blue", severity="warning"}', value: 1}

  - name: a move is stuck, and in another cluster slots stay without a holder
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_moves_overdue{instance="a", cluster="default"}
        values: 0x12 3x48
      - series: qvt_slots{instance="a", cluster="blue", state="UNHELD"}
        values: 1024x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtMovesOverdue", alertstate="firing", cluster="default", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtSlotsUnheld", alertstate="firing", cluster="blue", severity="critical"}', value: 1}

  - name: a peer port is closed for two types, and saves fail
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_peer_link_blocked{instance="a", cluster="default", actor_type="Cart", from="s1", to="s2", port="9100"}
        values: 1x60
      - series: qvt_peer_link_blocked{instance="a", cluster="default", actor_type="Order", from="s1", to="s2", port="9100"}
        values: 1x60
      - series: qvt_slots_unsaved{instance="a", cluster="default"}
        values: 7x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30s
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="QvtPeerLinkBlocked", alertstate="firing", cluster="default", from="s1", to="s2", port="9100", severity="warning"}'
            value: 1
          - {labels: 'ALERTS{alertname="QvtSlotsUnsaved", alertstate="firing", cluster="default", severity="warning"}', value: 1}

  - name: one write fails
    interval: 10s
    input_series:
      - series: qvt_store_appends_total{instance="a", outcome="failed"}
        values: 0x30 1x60
    promql_expr_test:
      - expr: ALERTS{alertname="QvtStoreFailing", alertstate="firing"}
        eval_time: 7m
        exp_samples: []
      - expr: ALERTS{alertname="QvtStoreFailing", alertstate="firing"}
        eval_time: 8m
        exp_samples: []

  - name: two trackers see a crash, a type has no silo, another problem ends soon, and a third kind has its own alert
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_problems{instance="a", cluster="default", kind="SILO_CRASHED", severity="warning"}
        values: 1x60
      - series: qvt_problems{instance="b", cluster="default", kind="SILO_CRASHED", severity="warning"}
        values: 1x60
      - series: qvt_problems{instance="a", cluster="blue", kind="TYPE_CLOSED", severity="critical"}
        values: 2x60
      - series: qvt_problems{instance="a", cluster="blue", kind="SILO_UNHEALTHY", severity="warning"}
        values: 1x12 stale
      - series: qvt_problems{instance="a", cluster="blue", kind="ROLLOUT_FROZEN", severity="critical"}
        values: 1x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtProblem", alertstate="firing", cluster="default", kind="SILO_CRASHED", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtProblem", alertstate="firing", cluster="blue", kind="TYPE_CLOSED", severity="critical"}', value: 1}

  - name: a current build fails most calls
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_problems{instance="a", cluster="default", kind="CURRENT_BUILD_FAILS", severity="critical"}
        values: 1x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtCurrentBuildFails", alertstate="firing", cluster="default", severity="critical"}', value: 1}

  - name: each incident between releases has one alert
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_problems{instance="a", cluster="default", kind="SILO_FAILS", severity="critical"}
        values: 1x60
      - series: qvt_problems{instance="a", cluster="default", kind="CURRENT_BUILD_UNREACHED", severity="warning"}
        values: 1x60
      - series: qvt_problems{instance="a", cluster="blue", kind="STORE_LOST", severity="critical"}
        values: 1x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtSiloFails", alertstate="firing", cluster="default", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtCurrentBuildUnreached", alertstate="firing", cluster="default", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtStoreLost", alertstate="firing", cluster="blue", severity="critical"}', value: 1}

  - name: a build loses calls, and one caller reports a silo
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_problems{instance="a", cluster="default", kind="CURRENT_BUILD_LOSES_CALLS", severity="warning"}
        values: 1x60
      - series: qvt_problems{instance="a", cluster="blue", kind="SILO_FAILS", severity="warning"}
        values: 1x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtCurrentBuildLosesCalls", alertstate="firing", cluster="default", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtSiloFails", alertstate="firing", cluster="blue", severity="warning"}', value: 1}

  - name: one disk hangs, and another database is deleted
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_store_hung_seconds{instance="a"}
        values: 0 0 10+10x58
      - series: qvt_store_deleted{instance="a"}
        values: 0x60
      - series: qvt_problems{instance="a", cluster="default", kind="STORE_HANGS", severity="critical"}
        values: _ _ 1x58
      - series: qvt_store_hung_seconds{instance="b"}
        values: 0x60
      - series: qvt_store_deleted{instance="b"}
        values: 0 0 1x58
      - series: qvt_problems{instance="b", cluster="default", kind="STORE_DELETED", severity="critical"}
        values: _ _ 1x58
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10s
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtStoreHangs", alertstate="firing", instance="a", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="QvtStoreDeleted", alertstate="firing", instance="b", severity="critical"}', value: 1}

  - name: one certificate ends in 6 days, and another in 8
    interval: 10s
    input_series:
      - series: up{job="qvt", instance="a"}
        values: 1x60
      - series: qvt_tls_certificate_expires_seconds{instance="a"}
        values: 518400x60
      - series: qvt_tls_certificate_expires_seconds{instance="b"}
        values: 691200x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="QvtCertificateEndsSoon", alertstate="firing", instance="a", severity="warning"}', value: 1}

  - name: three replicas of a cluster apply the same changes, two each second
    interval: 10s
    input_series:
      - series: qvt_revision{instance="a", cluster="default"}
        values: 100+20x60
      - series: qvt_revision{instance="b", cluster="default"}
        values: 100+20x60
      - series: qvt_revision{instance="c", cluster="default"}
        values: 100+20x60
    promql_expr_test:
      - expr: CHANGES PER SECOND
        eval_time: 10m
        exp_samples:
          - {labels: '{cluster="default"}', value: 2}
