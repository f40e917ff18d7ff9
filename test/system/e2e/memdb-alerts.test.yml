# What promtool tries the alert rules with: `promtool test rules test/system/e2e/memdb-alerts.test.yml`.
rule_files: [../../../etc/prometheus/memdb-alerts.yml]
evaluation_interval: 1m
tests:
  - name: two healthy clusters of different size and age, one of which evicts, set nothing off
    interval: 1m
    input_series:
      - { series: 'up{job="memdb",instance="a1"}', values: "1x200" }
      - { series: 'up{job="memdb",instance="b1"}', values: "1x200" }
      - { series: 'up{job="memdb-manager",instance="m"}', values: "1x200" }
      - { series: 'memdb_ready{job="memdb",instance="a1"}', values: "1x200" }
      - { series: 'memdb_members_reachable{job="memdb",instance="a1"}', values: "3x200" }
      - { series: 'memdb_members_reachable{job="memdb",instance="b1"}', values: "5x200" }
      - { series: 'memdb_members_unreachable{job="memdb",instance="a1"}', values: "0x200" }
      - { series: 'memdb_members_unreachable{job="memdb",instance="b1"}', values: "0x200" }
      - { series: 'memdb_epoch{job="memdb",instance="a1"}', values: "1x200" }
      - { series: 'memdb_epoch{job="memdb",instance="b1"}', values: "9x200" }
      - { series: 'memdb_epochs_behind{job="memdb",instance="a1"}', values: "0x200" }
      - { series: 'memdb_epochs_behind{job="memdb",instance="b1"}', values: "0x200" }
      - { series: 'memdb_partitions_without_quorum{job="memdb",instance="a1"}', values: "0x200" }
      - { series: 'memdb_disk_free_bytes{job="memdb",instance="a1"}', values: "50000000000x200" }
      - { series: 'memdb_log_disk_bytes{job="memdb",instance="a1"}', values: "9000000000x200" }
      - { series: 'memdb_record_bytes{job="memdb",instance="b1",use="live"}', values: "800x200" }
      - { series: 'memdb_index_bytes{job="memdb",instance="b1"}', values: "90x200" }
      - { series: 'memdb_memory_max_bytes{job="memdb",instance="b1"}', values: "1000x200" }
      - { series: 'memdb_eviction_ceiling_bytes{job="memdb",instance="b1"}', values: "900x200" }
      - { series: 'memdb_operations_total{job="memdb",instance="a1",operation="set",consistency="quorum"}', values: "0+6000x200" }
      - { series: 'memdb_operations_failed_total{job="memdb",instance="a1",operation="set",code="timeout",outcome="unknown"}', values: "0+6x200" }
      - { series: 'memdb_operations_failed_total{job="memdb",instance="a1",operation="set",code="storage-full",outcome="not-applied"}', values: "0x200" }
      - { series: 'memdb_replication_lag_records{job="memdb",instance="a1"}', values: "100x200" }
      - { series: 'memdb_peer_stream_live{job="memdb",instance="a1",peer="2"}', values: "1x200" }
      - { series: 'memdb_scrub_corrupt_total{job="memdb",instance="a1",where="file"}', values: "0x200" }
      - { series: 'memdb_authentication_failures_total{job="memdb",instance="a1"}', values: "0+6x200" }
      - { series: 'memdb_event_loop_delay_max_seconds{job="memdb",instance="a1"}', values: "0.02x200" }
      - { series: 'memdb_log_sync_seconds_bucket{job="memdb",instance="a1",le="0.01"}', values: "0+600x200" }
      - { series: 'memdb_log_sync_seconds_bucket{job="memdb",instance="a1",le="+Inf"}', values: "0+600x200" }
      - { series: 'memdb_tls_certificate_expires_seconds{job="memdb",instance="a1"}', values: "7776000x200" }
    promql_expr_test:
      - { expr: 'count(ALERTS)', eval_time: 3h, exp_samples: [] }

  - name: two of three nodes die, and a manager; the third says what that means
    interval: 1m
    input_series:
      - { series: 'up{job="memdb",instance="a1"}', values: "1x20" }
      - { series: 'up{job="memdb",instance="a2"}', values: "1x5 0x15" }
      - { series: 'up{job="memdb",instance="a3"}', values: "1x5 0x15" }
      - { series: 'up{job="memdb-manager",instance="m"}', values: "1x5 0x15" }
      - { series: 'memdb_ready{job="memdb",instance="a1"}', values: "1x20" }
      - { series: 'memdb_ready{job="memdb",instance="a2"}', values: "1x5 stale" }
      - { series: 'memdb_members_unreachable{job="memdb",instance="a1"}', values: "0x5 2x15" }
      - { series: 'memdb_members_unreachable{job="memdb",instance="a2"}', values: "0x5 stale" }
      - { series: 'memdb_partitions_without_quorum{job="memdb",instance="a1"}', values: "0x5 256x15" }
    alert_rule_test:
      - alertname: MemDbNodeDown
        eval_time: 10m
        exp_alerts:
          - { exp_labels: { severity: critical, job: memdb, instance: a2 }, exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbnodedown", summary: a2 does not serve } }
          - { exp_labels: { severity: critical, job: memdb, instance: a3 }, exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbnodedown", summary: a3 does not serve } }
      - alertname: MemDbQuorumLost
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: memdb, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbquorumlost", summary: "a1 reaches no majority of the replicas of 256 partitions: reads and writes at quorum fail there" }
      - alertname: MemDbMemberUnreachable
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbmemberunreachable", summary: a1 does not reach 2 members }
      - alertname: MemDbManagerDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb-manager, instance: m }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbmanagerdown", summary: the manager m does not answer }

  - name: disk and memory run full, and then writes are refused; the first refusal counts
    interval: 1m
    input_series:
      - { series: 'memdb_disk_free_bytes{job="memdb",instance="a1"}', values: "50000000000x5 500000000x15" }
      - { series: 'memdb_log_disk_bytes{job="memdb",instance="a1"}', values: "2000000000x20" }
      - { series: 'memdb_disk_free_bytes{job="memdb",instance="a2"}', values: "10737418240x20" }
      - { series: 'memdb_log_disk_bytes{job="memdb",instance="a2"}', values: "60000000000x20" }
      - { series: 'memdb_record_bytes{job="memdb",instance="a1",use="live"}', values: "800x20" }
      - { series: 'memdb_record_bytes{job="memdb",instance="a1",use="dead"}', values: "80x20" }
      - { series: 'memdb_index_bytes{job="memdb",instance="a1"}', values: "50x20" }
      - { series: 'memdb_memory_max_bytes{job="memdb",instance="a1"}', values: "1000x20" }
      - { series: 'memdb_operations_failed_total{job="memdb",instance="a1",operation="set",code="storage-full",outcome="not-applied"}', values: "0x10 1x10" }
      - { series: 'memdb_operations_failed_total{job="memdb",instance="a1",operation="set",code="memory-full",outcome="not-applied"}', values: "0x20" }
      - { series: 'memdb_operations_failed_total{job="memdb",instance="a2",operation="range",code="memory-full",outcome="not-applied"}', values: "0x10 2x10" }
      - { series: 'memdb_ranges_refused_total{job="memdb",instance="a2",application="shop"}', values: "0x10 1x10" }
      - { series: 'memdb_ranges_refused_total{job="memdb",instance="a2"}', values: "0x10 1x10" }
    alert_rule_test:
      - alertname: MemDbDiskFilling
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdiskfilling", summary: the disk of a1 has 476.8MiB left }
          - exp_labels: { severity: warning, job: memdb, instance: a2 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdiskfilling", summary: the disk of a2 has 10GiB left }
      - alertname: MemDbMemoryFilling
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbmemoryfilling", summary: "the data of a1 takes 85% of storage.max_memory, and nothing is evicted" }
      - alertname: MemDbWritesRefused
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, job: memdb, instance: a1, code: storage-full }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbwritesrefused", summary: "a1 refuses writes: storage-full" }
      - alertname: MemDbRangesRefused
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a2, application: shop }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbrangesrefused", summary: "ranges of shop fail at a2, since their index has no room: raise storage.max_memory, or delete keys" }
          - exp_labels: { severity: warning, job: memdb, instance: a2 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbrangesrefused", summary: "ranges of keys without an application fail at a2, since their index has no room: raise storage.max_memory, or delete keys" }

  - name: a limit comes near and is reached, without a client that is refused
    interval: 1m
    input_series:
      - { series: 'memdb_limit_state{job="memdb",instance="a1",limit="max_entries"}', values: "1x10 2x10" }
      - { series: 'memdb_limit_used_ratio{job="memdb",instance="a1",limit="max_entries"}', values: "0.9x10 1x10" }
      - { series: 'memdb_limit_state{job="memdb",instance="cache",limit="max_entries"}', values: "0x20" }
      - { series: 'memdb_limit_used_ratio{job="memdb",instance="cache",limit="max_entries"}', values: "1x20" }
    alert_rule_test:
      - alertname: MemDbLimitNear
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a1, limit: max_entries }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdblimitnear", summary: a1 uses 90% of its limit max_entries }
      - alertname: MemDbLimitReached
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, job: memdb, instance: a1, limit: max_entries }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdblimitreached", summary: "a1 has reached its limit max_entries: memdb status says what to do" }

  - name: a node that falls behind, fails, is slow, damaged or tried
    interval: 1m
    input_series:
      - { series: 'memdb_epochs_behind{job="memdb",cluster="a",instance="a1"}', values: "1x100" }
      - { series: 'memdb_replication_lag_records{job="memdb",cluster="a",instance="a1"}', values: "200000x100" }
      - { series: 'memdb_zone_lag_seconds{job="memdb",cluster="a",instance="a1",of="far"}', values: "45x100" }
      - { series: 'memdb_operations_total{job="memdb",cluster="a",instance="a1",operation="set",consistency="quorum"}', values: "0+600x100" }
      - { series: 'memdb_operations_total{job="memdb",cluster="a",instance="a1",operation="get",consistency="one"}', values: "0+600x100" }
      - { series: 'memdb_operations_failed_total{job="memdb",cluster="a",instance="a1",operation="set",code="timeout",outcome="unknown"}', values: "0+60x100" }
      - { series: 'memdb_peer_stream_live{job="memdb",cluster="a",instance="a1",peer="2"}', values: "0x100" }
      - { series: 'memdb_log_sync_seconds_bucket{job="memdb",cluster="a",instance="a1",le="0.1"}', values: "0+600x100" }
      - { series: 'memdb_log_sync_seconds_bucket{job="memdb",cluster="a",instance="a1",le="1"}', values: "0+660x100" }
      - { series: 'memdb_log_sync_seconds_bucket{job="memdb",cluster="a",instance="a1",le="+Inf"}', values: "0+660x100" }
      - { series: 'memdb_event_loop_delay_max_seconds{job="memdb",cluster="a",instance="a1"}', values: "0.75x100" }
      - { series: 'memdb_scrub_corrupt_total{job="memdb",cluster="a",instance="a1",where="file"}', values: "3x100" }
      - { series: 'memdb_authentication_failures_total{job="memdb",cluster="a",instance="a1"}', values: "0+600x100" }
      - { series: 'memdb_tls_certificate_expires_seconds{job="memdb",cluster="a",instance="a1"}', values: "864000x100" }
    alert_rule_test:
      - alertname: MemDbEpochsDiffer
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbepochsdiffer", summary: a1 is 1 epochs behind other nodes }
      - alertname: MemDbZoneLag
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1, of: far }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbzonelag", summary: a1 finds zone far 45 s behind }
      - alertname: MemDbReplicationLag
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbreplicationlag", summary: a1 is 200000 records ahead of its slowest peer }
      - alertname: MemDbOperationsFail
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdboperationsfail", summary: more than one request in a hundred fails at a1 }
      - alertname: MemDbPeerLeftBehind
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1, peer: "2" }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbpeerleftbehind", summary: node 2 does not get what a1 writes }
      - alertname: MemDbSlowSync
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbslowsync", summary: one sync in a hundred takes more than 100 ms on a1 }
      - alertname: MemDbEventLoopBusy
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbeventloopbusy", summary: a1 keeps events waiting for 0.75 s }
      - alertname: MemDbDamagedFiles
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdamagedfiles", summary: "a1 found 3 damaged files and replaced them: look at its disk" }
      - alertname: MemDbAuthenticationFailures
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbauthenticationfailures", summary: somebody tries keys at a1 }
      - alertname: MemDbCertificateExpires
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbcertificateexpires", summary: the certificate of a1 expires in 10d 0h 0m 0s }

  - name: purges are blocked, and memory lasts ten minutes on one node and a week on another
    interval: 1m
    input_series:
      - { series: 'memdb_purge_blocked_full_in_seconds{job="memdb",instance="a1"}', values: "600x10" }
      - { series: 'memdb_purge_blocked_full_in_seconds{job="memdb",instance="a2"}', values: "604800x10" }
      - { series: 'memdb_purge_blocked_full_in_seconds{job="memdb",instance="b1"}', values: "-1x10" }
    alert_rule_test:
      - alertname: MemDbPurgeBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbpurgeblocked", summary: "a1 cannot purge deleted keys, and its memory or an application is full in 10m 0s: bring back or remove the member that is away" }

  - name: a link is cut, and a disk hangs
    interval: 1m
    input_series:
      - { series: 'memdb_peer_link_cut{job="memdb",instance="a1",peer="2"}', values: "0 1x5" }
      - { series: 'memdb_log_sync_running_seconds{job="memdb",instance="a3"}', values: "0+60x5" }
    alert_rule_test:
      - eval_time: 3m
        alertname: MemDbLinkCut
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a1, peer: "2" }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdblinkcut", summary: "a1 cannot connect to node 2, although that runs" }
      - eval_time: 3m
        alertname: MemDbDiskHangs
        exp_alerts:
          - exp_labels: { severity: critical, job: memdb, instance: a3 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdiskhangs", summary: "the disk of a3 has not finished a sync for 3m 0s" }

  - name: the backups of one cluster stop; in another only a node has missed them, and a third never had one
    interval: 1m
    input_series:
      - { series: 'memdb_last_backup_timestamp_seconds{job="memdb",cluster="a",instance="a1"}', values: "3600x1700" }
      - { series: 'memdb_last_backup_timestamp_seconds{job="memdb",cluster="b",instance="b1"}', values: "60x1700" }
      - { series: 'memdb_last_backup_timestamp_seconds{job="memdb",cluster="b",instance="b2"}', values: "0+60x1700" }
      - { series: 'memdb_last_backup_timestamp_seconds{job="memdb",cluster="c",instance="c1"}', values: "0x1700" }
    alert_rule_test:
      - { alertname: MemDbBackupOld, eval_time: 25h, exp_alerts: [] }
      - alertname: MemDbBackupOld
        eval_time: 28h
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, cluster: a }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbbackupold", summary: "the last complete backup is 1d 3h 0m 0s old" }
          - exp_labels: { severity: warning, job: memdb, cluster: c, backup: never }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbbackupold", summary: "no backup of this cluster has ever been completed. If it was restored, its schedule needs a new target" }

  - name: one queue has lost its workers, one has failed jobs at two nodes, and one has had a held job for three days
    interval: 1m
    input_series:
      - { series: 'memdb_jobs_oldest_due_seconds{job="memdb",instance="a1",application="shop",queue="mails"}', values: "0+60x20" }
      - { series: 'memdb_jobs_oldest_due_seconds{job="memdb",instance="a2",application="shop",queue="mails"}', values: "0x20" }
      - { series: 'memdb_jobs_oldest_due_seconds{job="memdb",instance="a1",application="shop",queue="hooks"}', values: "400x20" }
      - { series: 'memdb_jobs_oldest_due_seconds{job="memdb",instance="a2",application="shop",queue="hooks"}', values: "400x20" }
      - { series: 'memdb_jobs{job="memdb",instance="a1",application="shop",queue="hooks",state="failed"}', values: "1x10 0x10" }
      - { series: 'memdb_jobs{job="memdb",instance="a2",application="shop",queue="hooks",state="failed"}', values: "2x10 0x10" }
      - { series: 'memdb_jobs{job="memdb",instance="a1",application="shop",queue="mails",state="waiting"}', values: "50x20" }
      - { series: 'memdb_jobs_oldest_stopped_seconds{job="memdb",instance="a1",application="shop",queue="pay"}', values: "258900+60x20" }
    alert_rule_test:
      - { alertname: MemDbQueueStuck, eval_time: 10m, exp_alerts: [] }
      - alertname: MemDbQueueStuck
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, application: shop, queue: mails }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbqueuestuck", summary: "a job of the queue mails has been due for 15m 0s: its workers are down, or too few" }
      - alertname: MemDbJobsFailed
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, application: shop, queue: hooks }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbjobsfailed", summary: "the queue hooks has 3 failed jobs: see memdb jobs failed, and retry or delete them" }
      - { alertname: MemDbJobsFailed, eval_time: 15m, exp_alerts: [] }
      - { alertname: MemDbJobsNearTooLate, eval_time: 8m, exp_alerts: [] }
      - alertname: MemDbJobsNearTooLate
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, application: shop, queue: pay }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbjobsneartoolate", summary: "a failed or held job of the queue pay is 3d 0h 10m 0s old, and after seven days its once fails: retry, resume or delete it" }

  - name: a node and a manager each outlive one unexpected error
    interval: 1m
    input_series:
      - { series: 'memdb_unexpected_errors_total{job="memdb",instance="a1"}', values: "0x5 1x30" }
      - { series: 'memdb_manager_unexpected_errors_total{job="manager",instance="m1"}', values: "0x5 1x30" }
    alert_rule_test:
      - alertname: MemDbUnexpectedErrors
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbunexpectederrors", summary: "a fault of MemDB has ended a client's connection or request at a1. Please report the log line unexpected-error" }
          - exp_labels: { severity: warning, job: manager, instance: m1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbunexpectederrors", summary: "a fault of MemDB has ended a client's connection or request at m1. Please report the log line unexpected-error" }
      - { alertname: MemDbUnexpectedErrors, eval_time: 30m, exp_alerts: [] }

  - name: Redis clients get refusals at three nodes, and somebody mistypes a password at a fourth
    interval: 1m
    input_series:
      - { series: 'memdb_redis_authentication_failures_total{job="memdb",instance="a1"}', values: "0x5 20x30" }
      - { series: 'memdb_redis_authentication_failures_total{job="memdb",instance="a4"}', values: "0x5 2x30" }
      - { series: 'memdb_redis_crossslot_errors_total{job="memdb",instance="a2"}', values: "0x5 1x30" }
      - { series: 'memdb_redis_oom_errors_total{job="memdb",instance="a3",database="32"}', values: "0x7 60x28" }
      - { series: 'memdb_redis_errors_total{job="memdb",instance="a4",database="32",command="evalsha",error="NOSCRIPT"}', values: "1+60x35" }
    alert_rule_test:
      - alertname: MemDbRedisPasswordsWrong
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a1 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbredispasswordswrong", summary: "Redis clients send wrong passwords to a1: an application has an outdated key, or somebody tries keys" }
      - alertname: MemDbCrossSlot
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a2 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbcrossslot", summary: "Redis clients get CROSSSLOT at a2, which many hide. The log line crossslot names their access key; replace it with one from memdb app create" }
      - alertname: MemDbDatabaseFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: memdb, instance: a3, database: "32" }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdatabasefull", summary: database 32 answers OOM at a3 }
      - { alertname: MemDbCrossSlot, eval_time: 30m, exp_alerts: [] }

  - name: an application fills beside a full cache
    interval: 1m
    input_series:
      - { series: 'memdb_application_used_bytes{instance="a1",application="shop"}', values: "85x10" }
      - { series: 'memdb_application_used_bytes{instance="a2",application="shop"}', values: "84x10" }
      - { series: 'memdb_application_used_bytes{instance="a1",application="cache"}', values: "90x10" }
      - { series: 'memdb_application_limit_bytes{instance="a1",application="shop"}', values: "100x10" }
      - { series: 'memdb_application_limit_bytes{instance="a2",application="shop"}', values: "100x10" }
      - { series: 'memdb_application_limit_bytes{instance="a1",application="cache"}', values: "100x10" }
      - { series: 'memdb_application_limit_state{instance="a1",application="shop"}', values: "1x10" }
      - { series: 'memdb_application_limit_state{instance="a2",application="shop"}', values: "1x10" }
      - { series: 'memdb_application_limit_state{instance="a1",application="cache"}', values: "0x10" }
    alert_rule_test:
      - alertname: MemDbApplicationFilling
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, application: shop }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbapplicationfilling", summary: "application shop uses 85% of its limit: delete data, or raise the limit with memdb app set" }

  - name: a full application fires its own alert, and none of the node
    interval: 1m
    input_series:
      - { series: 'memdb_application_writes_refused_total{instance="a1",application="shop"}', values: "0+60x10" }
      - { series: 'memdb_application_writes_refused_total{instance="a2",application="shop"}', values: "0+60x10" }
      - { series: 'memdb_application_writes_refused_total{instance="a1",application="cache"}', values: "0x10" }
      - { series: 'memdb_operations_failed_total{instance="a1",operation="set",code="application-full",outcome="not-applied"}', values: "0+60x10" }
      - { series: 'memdb_operations_total{instance="a1",operation="set",consistency="quorum"}', values: "0+100x10" }
    alert_rule_test:
      - alertname: MemDbApplicationFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, application: shop }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbapplicationfull", summary: "application shop is refused writes at its limit: delete data, or raise the limit with memdb app set" }
      - { alertname: MemDbWritesRefused, eval_time: 10m, exp_alerts: [] }
      - { alertname: MemDbOperationsFail, eval_time: 10m, exp_alerts: [] }

  - name: the index of ranges runs out of room at one node
    interval: 1m
    input_series:
      - { series: 'memdb_range_index_state{instance="a1"}', values: "0x10" }
      - { series: 'memdb_range_index_state{instance="a2"}', values: "0x5 1x5" }
    alert_rule_test:
      - alertname: MemDbRangeIndexFilling
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a2 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbrangeindexfilling", summary: "the indexes of ranges run out of room at a2, and ranges fail without them: raise storage.max_memory" }

  - name: a database fills beside a full cache, a node refuses its keys file, and a clock is behind
    interval: 1m
    input_series:
      - { series: 'memdb_database_memory_bytes{instance="a1",database="32",database_name="shop/0"}', values: "85x10" }
      - { series: 'memdb_database_limit_bytes{instance="a1",database="32",database_name="shop/0"}', values: "100x10" }
      - { series: 'memdb_database_limit_state{instance="a1",database="32",database_name="shop/0"}', values: "1x10" }
      - { series: 'memdb_database_memory_bytes{instance="a1",database="33"}', values: "100x10" }
      - { series: 'memdb_database_limit_bytes{instance="a1",database="33"}', values: "100x10" }
      - { series: 'memdb_database_limit_state{instance="a1",database="33"}', values: "0x10" }
      - { series: 'memdb_reload_failed{instance="a1"}', values: "0x10" }
      - { series: 'memdb_reload_failed{instance="a2"}', values: "1x10" }
      - { series: 'memdb_clock_ahead_seconds{instance="a1"}', values: "0x10" }
      - { series: 'memdb_clock_ahead_seconds{instance="a3"}', values: "-60x10" }
    alert_rule_test:
      - alertname: MemDbDatabaseFilling
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a1, database: "32", database_name: shop/0 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbdatabasefilling", summary: "database shop/0 uses 85% of its limit at a1, and nothing is evicted" }
      - alertname: MemDbReloadFailed
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a2 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbreloadfailed", summary: "a2 has refused its changed configuration, keys file or certificate: mend that before it restarts" }
      - alertname: MemDbClockWrong
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a3 }
            exp_annotations: { runbook_url: "file:///usr/share/doc/memdb/docs/reference/runbooks.md#memdbclockwrong", summary: "the clock of a3 differs from those of most members by -60 s" }
