# SPDX-License-Identifier: Apache-2.0
#
# These rules expect a Prometheus job named `syncline`. docs/OPERATING.md says what to do about each alert.
groups:
  - name: syncline-cluster
    rules:
      - alert: SynclineNoNodeScraped
        expr: absent(up{job="syncline"} == 1)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus reaches no node of Syncline."

      - alert: SynclineNodeDown
        expr: up{job="syncline"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."

      - alert: SynclineNodeRestarting
        expr: changes(syncline_process_start_time_seconds[30m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps restarting."

      - alert: SynclinePeerDisconnected
        expr: syncline_transport_connected_peers < syncline_cluster_members - 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lacks a link to another node."

      - alert: SynclineNoLeader
        expr: syncline_raft_leaderless_shards > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader for some shards."

      - alert: SynclineReplicaHalted
        expr: syncline_raft_halted_shards > 0
        labels: { severity: critical }
        annotations:
          summary: "A replica on {{ $labels.instance }} has halted."

      - alert: SynclineCopiesMissing
        expr: max by (job) (syncline_cluster_missing_copies) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Some shards have fewer copies than they should."

      - alert: SynclineZoneRisk
        expr: max by (job) (syncline_cluster_zone_risk_shards) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Some shards would not survive the loss of one zone."

      # A large move may take long, so only one that neither sends bytes nor changes the map counts as stuck.
      - alert: SynclineMoveStuck
        expr: >-
          (max by (job) (syncline_cluster_moves) > 0 or max by (job) (syncline_cluster_nodes{state="draining"}) > 0)
          unless sum by (job) (increase(syncline_cluster_move_bytes_total[5m])) > 0
          unless sum by (job) (changes(syncline_cluster_map_version[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A move or a leaving node makes no progress."

      # A node that is giving its shards away won its elections while it had more of them.
      - alert: SynclineFrequentElections
        expr: increase(syncline_raft_elections_won_total[15m]) > 3 * max_over_time(syncline_raft_shards[15m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Leadership keeps moving to {{ $labels.instance }}."

      - alert: SynclineMixedVersions
        expr: count by (job) (count by (job, version) (syncline_build_info)) > 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The nodes run different versions."

  - name: syncline-resources
    rules:
      - alert: SynclineDiskDamage
        expr: increase(syncline_damage_found_total[1h]) > 0 or syncline_damaged_shards > 0
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has damaged data."

      - alert: SynclineDiskFilling
        expr: syncline_disk_free_bytes / syncline_disk_size_bytes < 0.2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is over 80 % full."

      - alert: SynclineDiskAlmostFull
        expr: syncline_disk_free_bytes / syncline_disk_size_bytes < 0.05
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is over 95 % full."

      - alert: SynclineDiskSlow
        expr: histogram_quantile(0.99, rate(syncline_wal_fsync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Writes wait for the disk of {{ $labels.instance }}."

      - alert: SynclineMemoryHigh
        expr: syncline_memory_used_bytes / syncline_memory_limit_bytes > 0.8 or syncline_memory_full == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is close to its memory limit."

      - alert: SynclineStoreFull
        expr: syncline_cache_store_full_ratio > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The store at {{ $labels.instance }} is nearly full of keys that cannot be evicted."

      - alert: SynclineDescriptorsHigh
        expr: syncline_process_open_fds / syncline_process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors."

      - alert: SynclineCertificateExpiring
        expr: syncline_certificate_expiry_seconds < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within 14 days."

  - name: syncline-requests
    rules:
      - alert: SynclineRequestsFailing
        expr: rate(syncline_gateway_errors_total{code=~"BUSY|UNAVAILABLE|UNKNOWN|OOM|BACKENDDOWN"}[2m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} keeps answering {{ $labels.code }}."

      - alert: SynclineRequestsSlow
        expr: histogram_quantile(0.99, rate(syncline_gateway_request_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} answers slowly."

      - alert: SynclineConnectionsRefused
        expr: increase(syncline_gateway_refused_connections_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has reached its limit of connections."

      - alert: SynclineLoginsFailing
        expr: rate(syncline_gateway_access_events_total{event="failed_login"}[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Clients keep showing wrong tokens to {{ $labels.instance }}."

  - name: syncline-services
    rules:
      - alert: SynclineSessionsExpiring
        expr: sum by (job) (rate(syncline_sessions_expired_total[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Sessions keep expiring and losing their locks."

      - alert: SynclineDeadlocks
        expr: sum by (job) (rate(syncline_lock_deadlocks_total[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Clients keep running into deadlocks."

      - alert: SynclineMessagesWaiting
        expr: max by (job) (syncline_queue_oldest_ready_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A ready message was published over an hour ago."

      # This is an example, for the keys that a job names at /metrics/keys.
      - alert: SynclineBacklogGrowing
        expr: >-
          max by (job, db, key) (syncline_key_length) > 1000
          and max by (job, db, key) (deriv(syncline_key_length[10m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The key {{ $labels.key }} keeps growing."

      - alert: SynclineDeadLetters
        expr: sum by (job) (increase(syncline_queue_dead_letters_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Messages have become dead letters."

      - alert: SynclineCacheLeaseLost
        expr: increase(syncline_cache_lease_losses_total[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps losing its cached copies."

      - alert: SynclineCacheFlushBehind
        expr: syncline_cache_dirty_age_seconds > 60
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} holds old writes that no other node has."

      - alert: SynclineRedisDown
        expr: syncline_cache_memory_connected < syncline_cache_memory_configured
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot reach Redis."

      - alert: SynclineRedisWriteBackBehind
        expr: syncline_cache_memory_dirty_age_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is behind with its writes to Redis."

      - alert: SynclineSealedValuesUnreadable
        expr: increase(syncline_cache_seal_failures_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot open some sealed values."

  - name: syncline-backups
    rules:
      # Each node tells the last backup that it has heard of, and a new or restored one tells 0.
      - alert: SynclineBackupOld
        expr: time() - (max by (job) (syncline_last_backup_timestamp_seconds) > 0) > 26 * 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The last backup is more than a day old."

      - alert: SynclineNoBackup
        expr: max by (job) (syncline_last_backup_timestamp_seconds) == 0
        for: 26h
        labels: { severity: warning }
        annotations:
          summary: "The cluster has never been backed up."
