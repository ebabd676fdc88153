# Alert rules for Prometheus. docs/operating/runbook.md explains them.
#
# The rules expect one scrape job for each cluster, with "ottla" in its name. All times are in minutes, also in
# thresholds (5 * 60), so that the tests can run the same rules sixty times as fast.
groups:
  - name: ottla
    rules:
      - alert: OttlaNodeUnreachable
        expr: up{job=~".*ottla.*"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: Prometheus cannot scrape {{ $labels.instance }}."

      - alert: OttlaBrokerFenced
        expr: max by (job) (ottla_brokers_fenced) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the controller has fenced {{ $value }} of the brokers."

      # Rebuilding a dead node's replicas ends this alert.
      - alert: OttlaNodeDead
        expr: max by (job) (ottla_nodes_dead) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} of the nodes have been down for long, and still have replicas."

      - alert: OttlaNoController
        expr: max by (job) (ottla_quorum_leader_id) < 0 or max by (job) (up{job=~".*ottla.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: no node reports a controller."

      # A rolling restart of three voters causes at most three elections.
      - alert: OttlaFrequentElections
        expr: max by (job) (changes(ottla_quorum_epoch[30m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the voters have held {{ $value }} elections in 30 minutes."

      - alert: OttlaPartitionsOffline
        expr: sum by (job) (ottla_partitions_offline) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} of the partitions have no leader."

      - alert: OttlaPartitionsUnderMinIsr
        expr: sum by (job) (ottla_partitions_under_min_isr) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} of the partitions refuse writes with acks=all."

      - alert: OttlaPartitionsUnderReplicated
        expr: sum by (job) (ottla_partitions_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} of the partitions lack a replica in their ISR."

      # increase() misses an election between a node's start and its first scrape. The second half covers that.
      - alert: OttlaUncleanElection
        expr: >-
          sum by (job) (
          increase(ottla_leader_elections_unclean_total[15m]) > 0 or
          ottla_leader_elections_unclean_total > 0 and time() - process_start_time_seconds < 15 * 60)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: a partition has a new leader that may lack acknowledged records."

      - alert: OttlaDamageFound
        expr: >-
          increase(ottla_replicas_damaged_total[15m]) > 0 or
          ottla_replicas_damaged_total > 0 and time() - process_start_time_seconds < 15 * 60
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has found damage in a replica."

      - alert: OttlaDiskAlmostFull
        expr: ottla_disk_free_bytes / ottla_disk_size_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value | humanizePercentage }} of {{ $labels.directory }} on {{ $labels.instance }} is free."

      - alert: OttlaCleanerBehind
        expr: ottla_cleaner_backlog_seconds > 15 * 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a log on {{ $labels.instance }} has needed compaction for {{ $value | humanizeDuration }}."

      - alert: OttlaNodeForgot
        expr: >-
          increase(ottla_truncations_refused_total[15m]) > 0 or
          ottla_directories_restored + ottla_truncations_refused_total > 0 and time() - process_start_time_seconds < 15 * 60
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} runs on an older copy of its data, or has refused a leader that does."

      - alert: OttlaSeveralClusters
        expr: count by (job) (count by (job, cluster_id) (ottla_node_info)) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the nodes belong to different clusters."

      # The errors of one failover leave the range before the alert fires.
      - alert: OttlaProduceErrors
        expr: sum by (job, error) (rate(ottla_request_errors_total{api="Produce"}[3m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: producers keep getting {{ $labels.error }}."

      - alert: OttlaConsumerLag
        expr: max by (job, group, topic) (ottla_group_lag_seconds) > 5 * 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the group {{ $labels.group }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}."

      - alert: OttlaLongTransaction
        expr: max by (job) (ottla_transaction_oldest_seconds) > 10 * 60
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a transaction has been open for {{ $value | humanizeDuration }}."

      - alert: OttlaMirrorStalled
        expr: sum by (job) (ottla_mirror_stalled_partitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} mirrored partitions get no records from their source."

      # A mirror that keeps up lags by the records of a moment. Adapt the threshold to your rate.
      - alert: OttlaMirrorLag
        expr: sum by (job) (ottla_mirror_lag_records) > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the mirrors are {{ $value | humanize }} records behind their source."

      - alert: OttlaBackupOld
        expr: ottla_backup_age_seconds > 2 * ottla_backup_interval_seconds
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the newest backup is {{ $value | humanizeDuration }} old."

      - alert: OttlaBackupIncomplete
        expr: ottla_backup_problems > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the backups lack something; the log of {{ $labels.instance }} says what."

      - alert: OttlaCertificateExpires
        expr: ottla_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the certificate of {{ $labels.listener }} on {{ $labels.instance }} has less than 14 days left."

      - alert: OttlaTokenKeysStale
        expr: increase(ottla_jwks_fetch_failures_total[15m]) > 0 unless changes(ottla_jwks_fetched_timestamp_seconds[15m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} cannot fetch the keys of the token issuer for {{ $labels.listener }}."

      - alert: OttlaAuditIncomplete
        expr: >-
          min_over_time(ottla_audit_waiting_entries[3m]) > 0
          or increase(ottla_audit_entries_total{outcome="lost"}[15m]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has entries of the audit log that are not stored."

      - alert: OttlaLimitReached
        expr: increase(ottla_limit_reached_total[15m]) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has reached the limit {{ $labels.limit }}."

      # `make docs-update` writes the rest of this file from core/foundation/model/conditions.inc.
      - alert: OttlaDiskFailed
        expr: ottla_condition{code="disk_failed"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports disk_failed. `ottla cluster` says what to do."

      - alert: OttlaDiskFull
        expr: ottla_condition{code="disk_full"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports disk_full. `ottla cluster` says what to do."

      - alert: OttlaSyncsHang
        expr: ottla_condition{code="syncs_hang"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports syncs_hang. `ottla cluster` says what to do."

      - alert: OttlaRecordsLost
        expr: ottla_condition{code="records_lost"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports records_lost. `ottla cluster` says what to do."

      - alert: OttlaReplicasDiffer
        expr: ottla_condition{code="replicas_differ"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports replicas_differ. `ottla cluster` says what to do."

      - alert: OttlaReplicaDamaged
        expr: ottla_condition{code="replica_damaged"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports replica_damaged. `ottla cluster` says what to do."

      - alert: OttlaLogsOffline
        expr: ottla_condition{code="logs_offline"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports logs_offline. `ottla cluster` says what to do."

      - alert: OttlaRemoteLogHalted
        expr: ottla_condition{code="remote_log_halted"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports remote_log_halted. `ottla cluster` says what to do."

      - alert: OttlaRemoteObjectsMissing
        expr: ottla_condition{code="remote_objects_missing"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports remote_objects_missing. `ottla cluster` says what to do."

      - alert: OttlaRemoteUploadsFailing
        expr: ottla_condition{code="remote_uploads_failing"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports remote_uploads_failing. `ottla cluster` says what to do."

      - alert: OttlaRemoteUploadsBehind
        expr: ottla_condition{code="remote_uploads_behind"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports remote_uploads_behind. `ottla cluster` says what to do."

      - alert: OttlaRemoteReadsFailing
        expr: ottla_condition{code="remote_reads_failing"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports remote_reads_failing. `ottla cluster` says what to do."

      - alert: OttlaRemoteSourceChanged
        expr: ottla_condition{code="remote_source_changed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports remote_source_changed. `ottla cluster` says what to do."

      - alert: OttlaReplicaAhead
        expr: ottla_condition{code="replica_ahead"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports replica_ahead. `ottla cluster` says what to do."

      - alert: OttlaReplicaCopying
        expr: ottla_condition{code="replica_copying"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports replica_copying. `ottla cluster` says what to do."

      - alert: OttlaNodeIsolated
        expr: ottla_condition{code="node_isolated"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports node_isolated. `ottla cluster` says what to do."

      - alert: OttlaForeignNode
        expr: ottla_condition{code="foreign_node"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports foreign_node. `ottla cluster` says what to do."

      - alert: OttlaCommitsStalled
        expr: ottla_condition{code="commits_stalled"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports commits_stalled. `ottla cluster` says what to do."

      - alert: OttlaTransactionHanging
        expr: ottla_condition{code="transaction_hanging"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports transaction_hanging. `ottla cluster` says what to do."

      - alert: OttlaCoordinatorNotLoaded
        expr: ottla_condition{code="coordinator_not_loaded"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports coordinator_not_loaded. `ottla cluster` says what to do."

      - alert: OttlaGroupMemoryShort
        expr: ottla_condition{code="group_memory_short"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports group_memory_short. `ottla cluster` says what to do."

      - alert: OttlaTransactionMemoryShort
        expr: ottla_condition{code="transaction_memory_short"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports transaction_memory_short. `ottla cluster` says what to do."

      - alert: OttlaProducerMemoryShort
        expr: ottla_condition{code="producer_memory_short"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports producer_memory_short. `ottla cluster` says what to do."

      - alert: OttlaClockSkew
        expr: ottla_condition{code="clock_skew"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports clock_skew. `ottla cluster` says what to do."

      - alert: OttlaClockJumped
        expr: ottla_condition{code="clock_jumped"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports clock_jumped. `ottla cluster` says what to do."

      - alert: OttlaFollowerAwaited
        expr: ottla_condition{code="follower_awaited"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} reports follower_awaited. `ottla cluster` says what to do."
