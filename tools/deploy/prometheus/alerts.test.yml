# Run with: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
tests:
  - name: no alert fires for a sound cluster with a short restart, an election and a few failures
    interval: 1m
    input_series:
      - { series: 'up{job="dkv", instance="db1"}', values: 1x9 0 1x60 }
      - { series: 'dkv_peer_active{job="dkv", instance="db1", member="db3"}', values: 1x9 0 1x60 }
      - { series: 'dkv_peer_lag_entries{job="dkv", instance="db1", member="db3"}', values: 0x9 20000 5x60 }
      - { series: 'etcd_server_has_leader{job="dkv", instance="db1"}', values: 1x9 0 1x60 }
      - { series: 'etcd_server_leader_changes_seen_total{job="dkv", instance="db1"}', values: 1x9 2x60 }
      - { series: 'dkv_member_fenced{job="dkv", instance="db1"}', values: 0x70 }
      - { series: 'etcd_server_proposals_failed_total{job="dkv", instance="db1"}', values: 0x9 100x60 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="dkv", instance="db1", le="0.008"}', values: 0+995x70 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="dkv", instance="db1", le="0.256"}', values: 0+999x70 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="dkv", instance="db1", le="0.512"}', values: 0+1000x70 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="dkv", instance="db1", le="+Inf"}', values: 0+1000x70 }
      - { series: 'dkv_disk_free_bytes{job="dkv", instance="db1"}', values: 4000000000x70 }
      - { series: 'dkv_disk_used_bytes{job="dkv", instance="db1", part="log"}', values: 1000000000x70 }
      - { series: 'dkv_disk_used_bytes{job="dkv", instance="db1", part="state"}', values: 1000000000x70 }
      - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="dkv", instance="db1"}', values: 750x70 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="dkv", instance="db1"}', values: 750x70 }
      - { series: 'etcd_server_quota_backend_bytes{job="dkv", instance="db1"}', values: 1000x70 }
      - { series: 'dkv_alarms{job="dkv", instance="db1"}', values: 0x70 }
      - { series: 'dkv_store_full_seconds{job="dkv", instance="db1"}', values: 9000000x70 }
      - { series: 'process_open_fds{job="dkv", instance="db1"}', values: 700x70 }
      - { series: 'process_max_fds{job="dkv", instance="db1"}', values: 1024x70 }
      - { series: 'dkv_certificate_end_timestamp_seconds{job="dkv", instance="db1", use="peer"}', values: 2000000x70 }
      - { series: 'dkv_backup_last_success_timestamp_seconds{job="dkv", instance="db1"}', values: 0+60x70 }
      - { series: 'dkv_backup_lag_seconds{job="dkv", instance="db1"}', values: 1x9 70 1x60 }
      - { series: 'dkv_backup_interval_seconds{job="dkv", instance="db1"}', values: 600x70 }
      - { series: 'dkv_backup_consecutive_failures{job="dkv", instance="db1"}', values: 0x9 1 0x60 }
      - { series: 'dkv_logins_refused_total{job="dkv", instance="db1"}', values: 0+1x70 }
      - { series: 'dkv_cluster_level_held_back{job="dkv", instance="db1"}', values: 1x20 0x50 }
      - { series: 'dkv_workflows_total{job="shop", outcome="died"}', values: 0x70 }
      - { series: 'dkv_workflows_total{job="shop", outcome="failed"}', values: 0+5x70 }
      - { series: 'dkv_workflows_failing{job="shop"}', values: 0x9 30x10 0x50 }
      - { series: 'dkv_workflows_paused{job="shop"}', values: 0x70 }
      - { series: 'dkv_schedules_late{job="shop"}', values: 0x70 }
      - { series: 'dkv_workflows_blocked{job="shop"}', values: 0x9 30x5 0x55 }
      - { series: 'dkv_actors_stuck{job="shop", status="blocked"}', values: 0x9 30x5 0x55 }
      - { series: 'dkv_actors_stuck{job="shop", status="running"}', values: 1x70 }
      - { series: 'dkv_actors_failed_messages{job="shop"}', values: 0x70 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 1h, exp_samples: [] }
      # At the end, no alert waits for its time either.
      - { expr: ALERTS, eval_time: 1h, exp_samples: [] }

  - name: DkvMetricsMissing fires
    interval: 1m
    input_series:
      - { series: 'up{job="node", instance="db1"}', values: 1x90 }
    alert_rule_test:
      - alertname: DkvMetricsMissing
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Prometheus has no job for dkv.
              runbook_url: docs/alerts.md#dkvmetricsmissing

  - name: DkvMemberDown fires
    interval: 1m
    input_series:
      - { series: 'up{job="dkv", instance="db1"}', values: 1 0x90 }
    alert_rule_test:
      - alertname: DkvMemberDown
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: warning }
            exp_annotations:
              summary: Prometheus cannot scrape db1.
              runbook_url: docs/alerts.md#dkvmemberdown

  - name: DkvMemberLost fires
    interval: 1m
    input_series:
      - { series: 'dkv_peer_active{job="dkv", instance="db1", member="db3"}', values: 1 0x90 }
    alert_rule_test:
      - alertname: DkvMemberLost
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, member: db3, severity: critical }
            exp_annotations:
              summary: db3 does not answer the leader.
              runbook_url: docs/alerts.md#dkvmemberlost

  - name: DkvNoLeader fires
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="dkv", instance="db1"}', values: 1 0x90 }
    alert_rule_test:
      - alertname: DkvNoLeader
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: critical }
            exp_annotations:
              summary: db1 has no leader.
              runbook_url: docs/alerts.md#dkvnoleader

  - name: DkvLeaderChangesOften fires
    interval: 1m
    input_series:
      - { series: 'etcd_server_leader_changes_seen_total{job="dkv", instance="db1"}', values: 0+1x90 }
    alert_rule_test:
      - alertname: DkvLeaderChangesOften
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, severity: warning }
            exp_annotations:
              summary: The leader has changed more than four times in 15 minutes.
              runbook_url: docs/alerts.md#dkvleaderchangesoften

  - name: DkvMemberLags fires
    interval: 1m
    input_series:
      - { series: 'dkv_peer_lag_entries{job="dkv", instance="db1", member="db3"}', values: 20000x90 }
      - { series: 'dkv_peer_active{job="dkv", instance="db1", member="db3"}', values: 1x90 }
      - { series: 'dkv_peer_lag_entries{job="dkv", instance="db1", member="db2"}', values: 20000x90 }
      - { series: 'dkv_peer_active{job="dkv", instance="db1", member="db2"}', values: 0x90 }
    alert_rule_test:
      - alertname: DkvMemberLags
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, member: db3, severity: warning }
            exp_annotations:
              summary: db3 is more than 10000 entries behind the leader.
              runbook_url: docs/alerts.md#dkvmemberlags

  - name: DkvMemberFenced fires
    interval: 1m
    input_series:
      - { series: 'dkv_member_fenced{job="dkv", instance="db1"}', values: 0 1x90 }
    alert_rule_test:
      - alertname: DkvMemberFenced
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: critical }
            exp_annotations:
              summary: db1 is fenced, so it neither votes nor serves.
              runbook_url: docs/alerts.md#dkvmemberfenced

  - name: DkvWritesFail fires
    interval: 1m
    input_series:
      - { series: 'etcd_server_proposals_failed_total{job="dkv", instance="db1"}', values: 0+120x90 }
    alert_rule_test:
      - alertname: DkvWritesFail
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: warning }
            exp_annotations:
              summary: More than one write fails each second at db1.
              runbook_url: docs/alerts.md#dkvwritesfail

  - name: DkvDiskSlow fires
    interval: 1m
    input_series:
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="dkv", instance="db1", le="0.008"}', values: 0+90x90 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="dkv", instance="db1", le="0.256"}', values: 0+95x90 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="dkv", instance="db1", le="0.512"}', values: 0+100x90 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="dkv", instance="db1", le="+Inf"}', values: 0+100x90 }
    alert_rule_test:
      - alertname: DkvDiskSlow
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: warning }
            exp_annotations:
              summary: 1 % of the syncs at db1 take more than 250 ms.
              runbook_url: docs/alerts.md#dkvdiskslow

  - name: DkvDiskNearlyFull fires
    interval: 1m
    input_series:
      - { series: 'dkv_disk_free_bytes{job="dkv", instance="db1"}', values: 3000000000x90 }
      - { series: 'dkv_disk_used_bytes{job="dkv", instance="db1", part="log"}', values: 1000000000x90 }
      - { series: 'dkv_disk_used_bytes{job="dkv", instance="db1", part="state"}', values: 1000000000x90 }
    alert_rule_test:
      - alertname: DkvDiskNearlyFull
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: warning }
            exp_annotations:
              summary: The disk of db1 has no room for a second copy of its data and 1 GiB.
              runbook_url: docs/alerts.md#dkvdisknearlyfull

  - name: DkvDiskNotFreed fires
    interval: 1m
    input_series:
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="dkv", instance="db1"}', values: 1000000000x90 }
      - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="dkv", instance="db1"}', values: 100000000x90 }
    alert_rule_test:
      - alertname: DkvDiskNotFreed
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: warning }
            exp_annotations:
              summary: The state of db1 takes more than four times the size of the store.
              runbook_url: docs/alerts.md#dkvdisknotfreed

  - name: DkvStoreNearlyFull fires
    interval: 1m
    input_series:
      - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="dkv", instance="db1"}', values: 850x90 }
      - { series: 'etcd_server_quota_backend_bytes{job="dkv", instance="db1"}', values: 1000x90 }
    alert_rule_test:
      - alertname: DkvStoreNearlyFull
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, severity: warning }
            exp_annotations:
              summary: The store uses more than 80 % of its limit.
              runbook_url: docs/alerts.md#dkvstorenearlyfull

  - name: DkvStoreFillsUp fires
    interval: 1m
    input_series:
      - { series: 'dkv_store_full_seconds{job="dkv", instance="db1"}', values: 172800x90 }
      - { series: 'dkv_actors_space_bytes{job="shop", kind="workflow", name="Order"}', values: 900x90 }
      - { series: 'dkv_actors_space_bytes{job="shop", kind="actor", name="Cart"}', values: 20x90 }
      - { series: 'dkv_actors_space_bytes{job="shop", kind="other"}', values: 2000x90 }
    alert_rule_test:
      - alertname: DkvStoreFillsUp
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, severity: warning }
            exp_annotations:
              summary: >-
                The store is full in 2d 0h 0m 0s. The largest type of shop is the workflow Order.
                See dkvctl actors space. Then shorten a retention, purge runs, or raise the limit.
              runbook_url: docs/alerts.md#dkvstorefillsup

  - name: DkvAlarmRaised fires
    interval: 1m
    input_series:
      - { series: 'dkv_alarms{job="dkv", instance="db1"}', values: 1x90 }
    alert_rule_test:
      - alertname: DkvAlarmRaised
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, severity: critical }
            exp_annotations:
              summary: An alarm is raised, and the store refuses puts.
              runbook_url: docs/alerts.md#dkvalarmraised

  - name: DkvOpenFilesNearLimit fires
    interval: 1m
    input_series:
      - { series: 'process_open_fds{job="dkv", instance="db1"}', values: 900x90 }
      - { series: 'process_max_fds{job="dkv", instance="db1"}', values: 1024x90 }
    alert_rule_test:
      - alertname: DkvOpenFilesNearLimit
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: warning }
            exp_annotations:
              summary: db1 uses more than 80 % of its open files.
              runbook_url: docs/alerts.md#dkvopenfilesnearlimit

  - name: DkvCertificateEndsSoon fires
    interval: 1m
    input_series:
      - { series: 'dkv_certificate_end_timestamp_seconds{job="dkv", instance="db1", use="peer"}', values: 1000000x90 }
    alert_rule_test:
      - alertname: DkvCertificateEndsSoon
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, use: peer, severity: warning }
            exp_annotations:
              summary: The peer certificate of db1 ends in less than 14 days.
              runbook_url: docs/alerts.md#dkvcertificateendssoon

  - name: DkvBackupBehind fires
    interval: 1m
    input_series:
      - { series: 'dkv_backup_lag_seconds{job="dkv", instance="db1"}', values: 0+60x10 }
      - { series: 'dkv_backup_lag_seconds{job="dkv", instance="db2"}', values: 0x10 }
    alert_rule_test:
      - alertname: DkvBackupBehind
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: dkv, severity: critical }
            exp_annotations:
              summary: The continuous backup is more than a minute behind.
              runbook_url: docs/alerts.md#dkvbackupbehind

  - name: DkvBackupFails fires
    interval: 1m
    input_series:
      - { series: 'dkv_backup_consecutive_failures{job="dkv", instance="db1"}', values: 0+1x90 }
    alert_rule_test:
      - alertname: DkvBackupFails
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, instance: db1, severity: warning }
            exp_annotations:
              summary: The backups of db1 fail.
              runbook_url: docs/alerts.md#dkvbackupfails

  - name: DkvBackupOld fires
    interval: 1m
    input_series:
      - { series: 'dkv_backup_last_success_timestamp_seconds{job="dkv", instance="db1"}', values: 60x90 }
      - { series: 'dkv_backup_interval_seconds{job="dkv", instance="db1"}', values: 600x90 }
    alert_rule_test:
      - alertname: DkvBackupOld
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, severity: critical }
            exp_annotations:
              summary: No member has saved a backup for three intervals.
              runbook_url: docs/alerts.md#dkvbackupold

  - name: DkvLoginsRefused fires
    interval: 1m
    input_series:
      - { series: 'dkv_logins_refused_total{job="dkv", instance="db1"}', values: 0+30x90 }
    alert_rule_test:
      - alertname: DkvLoginsRefused
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: dkv, severity: warning }
            exp_annotations:
              summary: The members refuse more than 12 logins a minute.
              runbook_url: docs/alerts.md#dkvloginsrefused

  - name: DkvUpgradeUnfinished fires
    interval: 1m
    input_series:
      - { series: 'dkv_cluster_level_held_back{job="dkv", instance="db1"}', values: 1x1500 }
    alert_rule_test:
      - alertname: DkvUpgradeUnfinished
        eval_time: 25h
        exp_alerts:
          - exp_labels: { job: dkv, severity: info }
            exp_annotations:
              summary: Members have kept the cluster from its next level for a day.
              runbook_url: docs/alerts.md#dkvupgradeunfinished

  - name: DkvWorkflowsDied fires
    interval: 1m
    input_series:
      - { series: 'dkv_workflows_total{job="shop", outcome="died"}', values: 2x55 3x30 }
      - { series: 'dkv_workflows_total{job="new", outcome="died"}', values: _x55 3x30 }
    alert_rule_test:
      - alertname: DkvWorkflowsDied
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: Workflows of shop have ended with a defect.
              runbook_url: docs/alerts.md#dkvworkflowsdied
          - exp_labels: { job: new, severity: warning }
            exp_annotations:
              summary: Workflows of new have ended with a defect.
              runbook_url: docs/alerts.md#dkvworkflowsdied
      - { alertname: DkvWorkflowsDied, eval_time: 80m, exp_alerts: [] }

  - name: DkvWorkflowsFailing fires
    interval: 1m
    input_series:
      - { series: 'dkv_workflows_failing{job="shop"}', values: 2x90 }
    alert_rule_test:
      - alertname: DkvWorkflowsFailing
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: Steps of workflows of shop keep failing.
              runbook_url: docs/alerts.md#dkvworkflowsfailing

  - name: DkvWorkflowsPaused fires
    interval: 1m
    input_series:
      - { series: 'dkv_workflows_paused{job="shop"}', values: 2x90 }
      - { series: 'dkv_workflows_total{job="post", outcome="paused"}', values: 0x55 1x30 }
    alert_rule_test:
      - alertname: DkvWorkflowsPaused
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: Workflows of shop wait for an operator.
              runbook_url: docs/alerts.md#dkvworkflowspaused
          - exp_labels: { job: post, severity: warning }
            exp_annotations:
              summary: Workflows of post wait for an operator.
              runbook_url: docs/alerts.md#dkvworkflowspaused

  - name: DkvWorkflowsBlocked fires
    interval: 1m
    input_series:
      - { series: 'dkv_workflows_blocked{job="shop"}', values: 2x90 }
    alert_rule_test:
      - alertname: DkvWorkflowsBlocked
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: The code of shop cannot replay some workflows.
              runbook_url: docs/alerts.md#dkvworkflowsblocked

  - name: DkvSchedulesLate fires
    interval: 1m
    input_series:
      - { series: 'dkv_schedules_late{job="shop"}', values: 1x90 }
    alert_rule_test:
      - alertname: DkvSchedulesLate
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: Schedules of shop do not start their runs on time.
              runbook_url: docs/alerts.md#dkvscheduleslate

  - name: DkvActorsBlocked fires
    interval: 1m
    input_series:
      - { series: 'dkv_actors_stuck{job="shop", status="blocked"}', values: 2x90 }
    alert_rule_test:
      - alertname: DkvActorsBlocked
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: The code of shop cannot handle some messages.
              runbook_url: docs/alerts.md#dkvactorsblocked

  - name: DkvActorMessagesFailed fires
    interval: 1m
    input_series:
      - { series: 'dkv_actors_failed_messages{job="shop"}', values: 2x90 }
    alert_rule_test:
      - alertname: DkvActorMessagesFailed
        eval_time: 1h
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: Messages of shop have been set aside.
              runbook_url: docs/alerts.md#dkvactormessagesfailed
