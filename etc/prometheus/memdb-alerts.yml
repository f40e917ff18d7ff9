# Alert rules for MemDB: the metrics are explained in docs/reference/metrics.md. Each node is judged by what it says itself, so that one
# Prometheus can watch several clusters. Each runbook_url names the manual where the Debian package installs it.
groups:
  - name: memdb
    rules:
      - alert: MemDbNodeDown
        expr: up{job="memdb"} == 0 or memdb_ready == 0 or memdb_process_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not serve"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbnodedown
      - alert: MemDbQuorumLost
        expr: memdb_partitions_without_quorum > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of the replicas of {{ $value }} partitions: reads and writes at quorum fail there"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbquorumlost
      - alert: MemDbWritesRefused
        expr: sum without (operation, outcome) (increase(memdb_operations_failed_total{code=~"storage-full|memory-full", operation!~"get|contains|quorumGet|getMany|scan|range|query|resolve|counterSurvey|counterParts|counterGet|counterScan"}[5m])) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses writes: {{ $labels.code }}"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbwritesrefused
      - alert: MemDbRangesRefused
        expr: increase(memdb_ranges_refused_total[5m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "ranges of {{ or $labels.application \"keys without an application\" }} fail at {{ $labels.instance }}, since their index has no room: raise storage.max_memory, or delete keys"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbrangesrefused
      - alert: MemDbLimitReached
        expr: memdb_limit_state == 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has reached its limit {{ $labels.limit }}: memdb status says what to do"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdblimitreached
      # The disk and max_memory have rules of their own, which also work for versions without memdb_limit_state.
      - alert: MemDbLimitNear
        expr: memdb_limit_used_ratio and memdb_limit_state{limit!~"disk|max_memory"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit {{ $labels.limit }}"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdblimitnear
      - alert: MemDbDiskFilling
        expr: memdb_disk_free_bytes < clamp_min(0.2 * memdb_log_disk_bytes, 1e9)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdiskfilling
      - alert: MemDbMemoryFilling
        expr: (memdb_record_bytes{use="live"} + ignoring (use) memdb_index_bytes) / memdb_memory_max_bytes >= 0.85 unless memdb_eviction_ceiling_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the data of {{ $labels.instance }} takes {{ $value | humanizePercentage }} of storage.max_memory, and nothing is evicted"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbmemoryfilling
      - alert: MemDbPurgeBlocked
        expr: memdb_purge_blocked_full_in_seconds >= 0 < 6 * 3600
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot purge deleted keys, and its memory or an application is full in {{ $value | humanizeDuration }}: bring back or remove the member that is away"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbpurgeblocked
      - alert: MemDbMemberUnreachable
        expr: memdb_members_unreachable > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach {{ $value }} members"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbmemberunreachable
      - alert: MemDbLinkCut
        expr: memdb_peer_link_cut == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot connect to node {{ $labels.peer }}, although that runs"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdblinkcut
      - alert: MemDbDiskHangs
        expr: memdb_log_sync_running_seconds > 10
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "the disk of {{ $labels.instance }} has not finished a sync for {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdiskhangs
      - alert: MemDbEpochsDiffer
        expr: memdb_epochs_behind > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} epochs behind other nodes"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbepochsdiffer
      - alert: MemDbManagerDown
        expr: up{job="memdb-manager"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "the manager {{ $labels.instance }} does not answer"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbmanagerdown
      - alert: MemDbReplicationLag
        expr: memdb_replication_lag_records > 100000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} records ahead of its slowest peer"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbreplicationlag
      - alert: MemDbZoneLag
        expr: memdb_zone_lag_seconds > 30
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} finds zone {{ $labels.of }} {{ $value }} s behind"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbzonelag
      - alert: MemDbOperationsFail
        expr: sum without (operation, code, outcome) (rate(memdb_operations_failed_total{code!~"application-full|database-full"}[5m])) > 0.01 * sum without (operation, consistency) (rate(memdb_operations_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "more than one request in a hundred fails at {{ $labels.instance }}"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdboperationsfail
      - alert: MemDbPeerLeftBehind
        expr: memdb_peer_stream_live == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "node {{ $labels.peer }} does not get what {{ $labels.instance }} writes"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbpeerleftbehind
      - alert: MemDbSlowSync
        expr: histogram_quantile(0.99, rate(memdb_log_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "one sync in a hundred takes more than 100 ms on {{ $labels.instance }}"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbslowsync
      - alert: MemDbEventLoopBusy
        expr: memdb_event_loop_delay_max_seconds > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps events waiting for {{ $value }} s"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbeventloopbusy
      - alert: MemDbDamagedFiles
        expr: sum without (where) (memdb_scrub_corrupt_total) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} found {{ $value }} damaged files and replaced them: look at its disk"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdamagedfiles
      - alert: MemDbUnexpectedErrors
        expr: increase(memdb_unexpected_errors_total[15m]) > 0 or increase(memdb_manager_unexpected_errors_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "a fault of MemDB has ended a client's connection or request at {{ $labels.instance }}. Please report the log line unexpected-error"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbunexpectederrors
      - alert: MemDbAuthenticationFailures
        expr: rate(memdb_authentication_failures_total[5m]) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "somebody tries keys at {{ $labels.instance }}"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbauthenticationfailures
      - alert: MemDbRedisPasswordsWrong
        expr: increase(memdb_redis_authentication_failures_total[10m]) > 10 or increase(memdb_sentinel_authentication_failures_total[10m]) > 10
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Redis clients send wrong passwords to {{ $labels.instance }}: an application has an outdated key, or somebody tries keys"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbredispasswordswrong
      - alert: MemDbCrossSlot
        expr: increase(memdb_redis_crossslot_errors_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Redis clients get CROSSSLOT at {{ $labels.instance }}, which many hide. The log line crossslot names their access key; replace it with one from memdb app create"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbcrossslot
      - alert: MemDbDatabaseFull
        expr: increase(memdb_redis_oom_errors_total[5m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "database {{ or $labels.database_name $labels.database }} answers OOM at {{ $labels.instance }}"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdatabasefull
      - alert: MemDbDatabaseFilling
        expr: memdb_database_memory_bytes / memdb_database_limit_bytes and memdb_database_limit_state > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "database {{ or $labels.database_name $labels.database }} uses {{ $value | humanizePercentage }} of its limit at {{ $labels.instance }}, and nothing is evicted"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdatabasefilling
      - alert: MemDbApplicationFull
        expr: sum by (job, cluster, application) (increase(memdb_application_writes_refused_total[5m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "application {{ $labels.application }} is refused writes at its limit: delete data, or raise the limit with memdb app set"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbapplicationfull
      - alert: MemDbApplicationFilling
        expr: max by (job, cluster, application) (memdb_application_used_bytes / memdb_application_limit_bytes and memdb_application_limit_state > 0)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "application {{ $labels.application }} uses {{ $value | humanizePercentage }} of its limit: delete data, or raise the limit with memdb app set"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbapplicationfilling
      - alert: MemDbQueueStuck
        expr: max by (job, cluster, application, queue) (memdb_jobs_oldest_due_seconds) > 600
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "a job of the queue {{ $labels.queue }} has been due for {{ $value | humanizeDuration }}: its workers are down, or too few"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbqueuestuck
      - alert: MemDbJobsFailed
        expr: sum by (job, cluster, application, queue) (memdb_jobs{state="failed"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the queue {{ $labels.queue }} has {{ $value }} failed jobs: see memdb jobs failed, and retry or delete them"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbjobsfailed
      - alert: MemDbJobsNearTooLate
        expr: max by (job, cluster, application, queue) (memdb_jobs_oldest_stopped_seconds) > 3 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a failed or held job of the queue {{ $labels.queue }} is {{ $value | humanizeDuration }} old, and after seven days its once fails: retry, resume or delete it"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbjobsneartoolate
      - alert: MemDbRangeIndexFilling
        expr: memdb_range_index_state > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "the indexes of ranges run out of room at {{ $labels.instance }}, and ranges fail without them: raise storage.max_memory"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbrangeindexfilling
      - alert: MemDbReloadFailed
        expr: memdb_reload_failed == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has refused its changed configuration, keys file or certificate: mend that before it restarts"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbreloadfailed
      - alert: MemDbClockWrong
        expr: memdb_clock_ahead_seconds != 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the clock of {{ $labels.instance }} differs from those of most members by {{ $value }} s"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbclockwrong
      - alert: MemDbCertificateExpires
        expr: memdb_tls_certificate_expires_seconds < 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbcertificateexpires
      # Of a whole cluster, since a node that was down has missed a backup.
      - alert: MemDbBackupOld
        expr: time() - max by (job, cluster) (memdb_last_backup_timestamp_seconds > 0) > 26 * 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "the last complete backup is {{ $value | humanizeDuration }} old"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbbackupold
      # A schedule that has never succeeded looks like none, so silence `backup="never"` for a cluster that needs no backups.
      - alert: MemDbBackupOld
        expr: max by (job, cluster) (memdb_last_backup_timestamp_seconds) == 0
        for: 26h
        labels: { severity: warning, backup: never }
        annotations:
          summary: "no backup of this cluster has ever been completed. If it was restored, its schedule needs a new target"
          runbook_url: file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbbackupold
