groups:
  - name: qvt
    rules:
      - alert: QvtDown
        expr: up{job="qvt"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
      # DNS forgets a dead container, and with it Prometheus forgets the target: then up is not 0 but missing.
      - alert: QvtAbsent
        expr: absent(up{job="qvt"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Prometheus finds no tracker
      # Compares with the last 6 hours. A short surplus, as in a rolling update, does not count. After you have removed a
      # tracker for good, silence this alert for as long.
      - alert: QvtFewerTrackers
        expr: count(up{job="qvt"}) < quantile_over_time(0.9, count(up{job="qvt"})[6h:1m])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "only {{ $value }} trackers are left"
      - alert: QvtNotReady
        expr: qvt_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: /readyz says in status and clusters what the matter is.
      - alert: QvtExpiryPaused
        expr: max by (cluster) (qvt_problems{kind="EXPIRY_PAUSED"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "many silos of {{ $labels.cluster }} lapsed at once; none of them expires for now"
          description: Look at the network between silos and tracker first.
      # The window is shorter than `for`, so a failure that is over cannot fire.
      - alert: QvtStoreFailing
        expr: sum by (instance) (increase(qvt_store_appends_total{outcome=~"failed|uncertain"}[1m])) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "the store of {{ $labels.instance }} does not take writes"
      - alert: QvtStoreHangs
        expr: max by (instance) (qvt_store_hung_seconds) > 0
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} has not answered for {{ $value | humanizeDuration }}"
          description: Finds go on, but nothing can be changed. Repair the disk or its volume. A restart does not help.
      - alert: QvtStoreDeleted
        expr: max by (instance) (qvt_store_deleted) > 0
        labels: {severity: critical}
        annotations:
          summary: "the database of {{ $labels.instance }} was deleted or replaced, so the tracker saves nothing"
          description: Operators can change nothing. Run qvtctl snapshot save for each cluster now. Then restart the tracker, and restore the snapshots.
      - alert: QvtHistoryLost
        expr: max(increase(qvt_histories_lost_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: the store lost changes
          description: The trackers log "history lost" with the cluster. Silos register again, and watches start over.
      # The counter may be 1 at the first scrape after a start, where increase() sees nothing.
      - alert: QvtDecisionsMayBeLost
        expr: qvt_decisions_maybe_lost_total > 0 unless qvt_decisions_maybe_lost_total == qvt_decisions_maybe_lost_total offset 1h
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found an empty store, so rollbacks, cordons and drains may be lost"
          description: The tracker logs "decisions may be lost" with the cluster. Check which versions get calls, and restore a snapshot.
      # Ends with a restore, or after a day.
      - alert: QvtStoreLost
        expr: max by (cluster, severity) (qvt_problems{kind="STORE_LOST"}) > 0
        annotations:
          summary: "the store has lost the policies and decisions of {{ $labels.cluster }}"
          description: Restore the last backup with qvtctl snapshot restore FILE --cluster {{ $labels.cluster }}.
      - alert: QvtCertificateEndsSoon
        expr: min by (instance) (qvt_tls_certificate_expires_seconds) - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} ends within 7 days"
          description: After its end, no silo, caller or qvtctl can connect. Renew it.
      - alert: QvtStale
        expr: max by (instance, cluster) (qvt_cluster_age_seconds) > 5
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} answers for {{ $labels.cluster }} with a state {{ $value | humanizeDuration }} old"
      - alert: QvtSilosSuspect
        expr: max by (cluster) (qvt_silos_suspect) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} silos of {{ $labels.cluster }} miss heartbeats"
      # In this alert and the next, topk keeps one cause while a tracker lags behind the others. The part behind `or` is
      # for trackers of 0.10.0, which name only a cause that an endpoint shows.
      - alert: QvtRolloutFrozen
        expr: >-
          topk by (cluster, service, build, actor_type, version) (1,
          max by (cluster, service, build, actor_type, version, finding, question) (
          qvt_rollout_finding_info and ignoring (state, finding, question) qvt_rollout_state{state="FROZEN"}
          or on (cluster, service, build, actor_type, version) qvt_rollout_state{state="FROZEN"})) > 0
        labels: {severity: warning}
        annotations:
          summary: "the rollout of {{ or $labels.service $labels.actor_type }} {{ or $labels.build $labels.version }} in {{ $labels.cluster }} is frozen"
          description: >-
            {{ or $labels.finding "qvtctl rollout status says why" }}.
            {{ if $labels.question }}This change may be meant. qvtctl rollout resume accepts it for this release,
            and qvtctl rollout rollback rejects the build.{{ else }}Roll it back, or resume it.{{ end }}
      # Ends after an hour, or when the next rollout of the type starts.
      - alert: QvtRolloutRolledBack
        expr: >-
          topk by (cluster, service, build, actor_type, version) (1,
          max by (cluster, service, build, actor_type, version, finding) (
          (qvt_rollout_finding_info and ignoring (state, finding) qvt_rollout_state{state="ROLLED_BACK"}
          or on (cluster, service, build, actor_type, version) qvt_rollout_state{state="ROLLED_BACK"})
          and ignoring (state, finding) (time() - qvt_rollout_changed_seconds < 3600)))
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.service $labels.actor_type }} {{ or $labels.build $labels.version }} in {{ $labels.cluster }} was rolled back"
          description: '{{ or $labels.finding "qvtctl rollout status says why" }}. Replace the silos that still run this version.'
      - alert: QvtRolloutStalled
        expr: max by (cluster, service, build, actor_type, version) (qvt_rollout_stalled) > 0
        labels: {severity: warning}
        annotations:
          summary: "the rollout of {{ or $labels.service $labels.actor_type }} {{ or $labels.build $labels.version }} in {{ $labels.cluster }} is stalled"
          description: qvtctl rollout status says which silos or calls it waits for.
      - alert: QvtRolloutWaitsForApproval
        expr: max by (cluster, service, build, actor_type, version) (qvt_rollout_waits_for_approval) > 0
        labels: {severity: info}
        annotations:
          summary: "the rollout of {{ or $labels.service $labels.actor_type }} {{ or $labels.build $labels.version }} in {{ $labels.cluster }} waits for approval"
          description: qvtctl rollout status compares the versions. qvtctl rollout approve lets the rollout go on.
      - alert: QvtCurrentVersionShort
        expr: max by (cluster, actor_type, version) (qvt_current_version_silos_missing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.actor_type }} {{ $labels.version }} in {{ $labels.cluster }} lacks {{ $value }} silos for its actors"
          description: Start silos with this version, or start a rollout to the version that has replaced them.
      - alert: QvtOverflow
        expr: max by (cluster, actor_type, version) (qvt_current_version_overflow_ratio) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the actors of {{ $labels.actor_type }} {{ $labels.version }}
            in {{ $labels.cluster }} go to a later version without a rollout
          description: No guard watches that version. Start silos with the current version, or start a rollout.
      - alert: QvtActorsOnUnprovenBuild
        expr: max by (cluster, service, actor_type) (qvt_unproven_share_ratio) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the actors of {{ or $labels.service $labels.actor_type }}
            in {{ $labels.cluster }} stay on an untried or rejected build
          description: The proven builds have too few silos. qvtctl status says how many to start.
      - alert: QvtCurrentBuildFails
        expr: max by (cluster) (qvt_problems{kind="CURRENT_BUILD_FAILS"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} current builds in {{ $labels.cluster }} fail most of their calls"
          description: qvtctl status --cluster {{ $labels.cluster }} names them.
      # It has the severity of the problem, which is a warning if only one caller reports it.
      - alert: QvtCurrentBuildUnreached
        expr: max by (cluster, severity) (qvt_problems{kind="CURRENT_BUILD_UNREACHED"}) > 0
        for: 1m
        annotations:
          summary: "callers get no answer from {{ $value }} current builds in {{ $labels.cluster }}"
          description: qvtctl status --cluster {{ $labels.cluster }} names them, and the address that callers try.
      # The problem outlasts an outage by up to a minute, so a short outage cannot fire.
      - alert: QvtCurrentBuildLosesCalls
        expr: max by (cluster) (qvt_problems{kind="CURRENT_BUILD_LOSES_CALLS"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} current builds in {{ $labels.cluster }} lose many of their calls"
          description: qvtctl status --cluster {{ $labels.cluster }} names them, with their counts.
      # It has the severity of the problem, which is a warning if only a few reports of one caller show it.
      - alert: QvtSiloFails
        expr: max by (cluster, severity) (qvt_problems{kind="SILO_FAILS"}) > 0
        for: 1m
        annotations:
          summary: "{{ $value }} silos of {{ $labels.cluster }} fail their calls, unlike the other silos of their builds"
          description: qvtctl status --cluster {{ $labels.cluster }} names them, and says whether a drain is safe.
      - alert: QvtDrainTimedOut
        expr: max by (cluster) (qvt_problems{kind="DRAIN_STUCK"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} silos of {{ $labels.cluster }} were told to drain and still have actors"
          description: qvtctl status names them. Stop them, or cancel their drains.
      - alert: QvtDrainsWait
        expr: >-
          max by (cluster) (qvt_drains{phase="QUEUED"}) > 0
          and max by (cluster) (changes(qvt_drains{phase="QUEUED"}[1m])) == 0
          unless max by (cluster) (qvt_problems{kind="DRAIN_AWAITS_USERS"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} silos of {{ $labels.cluster }} wait for their drain, and none gets its turn"
          description: qvtctl drain status SILO-ID says what a silo waits for.
      # A caller counts for a minute after its last find, so a single find cannot fire.
      - alert: QvtCallersUnserved
        expr: max by (cluster, reason) (qvt_unserved_callers) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} callers of {{ $labels.cluster }} get no silo: {{ $labels.reason }}"
          description: qvtctl versions --unserved names them.
      - alert: QvtCallersFlood
        expr: max by (cluster) (qvt_problems{kind="TOO_MANY_QUESTIONS"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "callers of {{ $labels.cluster }} ask more different questions than the tracker keeps"
          description: qvtctl versions names them in the rows (rest). The last silo of each version of these types cannot drain.
      - alert: QvtMovesOverdue
        expr: max by (cluster) (qvt_moves_overdue) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} slots of {{ $labels.cluster }} take too long to move, and their actors wait"
          description: qvtctl homes TYPE names the silos. Their logs say what the moves wait for.
      - alert: QvtPeerLinkBlocked
        expr: max by (cluster, from, to, port) (qvt_peer_link_blocked) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "silo {{ $labels.from }} of {{ $labels.cluster }} cannot send actors to port {{ $labels.port }} of silo {{ $labels.to }}"
          description: Open that port, or correct peer_port. The actors stay where they are until then.
      - alert: QvtSlotsUnsaved
        expr: max by (cluster) (qvt_slots_unsaved) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} slots of {{ $labels.cluster }} cannot move, because saves fail"
          description: qvtctl homes TYPE names the silos. Mend the storage, or run qvtctl actor move TYPE --from-storage.
      - alert: QvtSlotsUnheld
        expr: max by (cluster) (qvt_slots{state="UNHELD"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} slots of {{ $labels.cluster }} have no holder, so their actors run nowhere"
          description: qvtctl homes TYPE says what they wait for.
      # Fires for each kind of problem that has no alert of its own above, with the severity that the tracker gives it.
      # A lost type may have been retired. If callers still ask for it, QvtCallersUnserved fires.
      # A silent tracker may have a successor under another name. If it has none, QvtDown or QvtFewerTrackers fires.
      - alert: QvtProblem
        expr: >-
          max by (cluster, kind, severity) (qvt_problems{severity!="notice",
          kind!~"STORE_SILENT|EXPIRY_PAUSED|SILO_SUSPECT|DRAIN_STUCK|TYPE_LOST|CALLERS_UNSERVED|TOO_MANY_QUESTIONS",
          kind!~"ROLLOUT_(FROZEN|ROLLED_BACK|STALLED|NEEDS_APPROVAL|LACKS_SILOS)|UNPROVEN_BUILD_SERVES",
          kind!~"MOVES_STUCK|LINK_BLOCKED|SAVES_FAIL|CURRENT_BUILD_(FAILS|UNREACHED|LOSES_CALLS)|SILO_FAILS",
          kind!~"STORE_(LOST|HANGS|DELETED)|TRACKER_SILENT"}) > 0
        for: 5m
        annotations:
          summary: "{{ $labels.cluster }} has {{ $value }} problems of the kind {{ $labels.kind }}"
          description: qvtctl status --cluster {{ $labels.cluster }} names them, and says what to do.
      - alert: QvtSlowFinds
        expr: >-
          histogram_quantile(0.99, sum by (le, instance)
          (rate(qvt_call_duration_seconds_bucket{method="FindCompatibleSilos"}[5m]))) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "one find in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
