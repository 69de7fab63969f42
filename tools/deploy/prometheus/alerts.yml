# Alert rules for dkv. Those for members select each job with "dkv" in its name, and take one job for one cluster.
# `runbook_url` is a path in the package. Put the address of your copy of the manual before it.
groups:
  - name: dkv
    rules:
      - alert: DkvMetricsMissing
        expr: absent(up{job=~".*dkv.*"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus has no job for dkv."
          runbook_url: docs/alerts.md#dkvmetricsmissing

      - alert: DkvMemberDown
        expr: up{job=~".*dkv.*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          runbook_url: docs/alerts.md#dkvmemberdown

      # Only the leader has this series. The labels leave it out, so that the alert survives a change of leader.
      - alert: DkvMemberLost
        expr: max by (job, member) (dkv_peer_active{job=~".*dkv.*"}) == 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.member }} does not answer the leader."
          runbook_url: docs/alerts.md#dkvmemberlost

      - alert: DkvNoLeader
        expr: etcd_server_has_leader{job=~".*dkv.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader."
          runbook_url: docs/alerts.md#dkvnoleader

      - alert: DkvLeaderChangesOften
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~".*dkv.*"}[15m])) > 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The leader has changed more than four times in 15 minutes."
          runbook_url: docs/alerts.md#dkvleaderchangesoften

      - alert: DkvMemberLags
        expr: >-
          max by (job, member) (dkv_peer_lag_entries{job=~".*dkv.*"} > 10000
          and dkv_peer_active{job=~".*dkv.*"} == 1)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} is more than 10000 entries behind the leader."
          runbook_url: docs/alerts.md#dkvmemberlags

      - alert: DkvMemberFenced
        expr: dkv_member_fenced{job=~".*dkv.*"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is fenced, so it neither votes nor serves."
          runbook_url: docs/alerts.md#dkvmemberfenced

      - alert: DkvWritesFail
        expr: rate(etcd_server_proposals_failed_total{job=~".*dkv.*"}[5m]) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "More than one write fails each second at {{ $labels.instance }}."
          runbook_url: docs/alerts.md#dkvwritesfail

      - alert: DkvDiskSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*dkv.*"}[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the syncs at {{ $labels.instance }} take more than 250 ms."
          runbook_url: docs/alerts.md#dkvdiskslow

      - alert: DkvDiskNearlyFull
        expr: dkv_disk_free_bytes{job=~".*dkv.*"} < sum without (part) (dkv_disk_used_bytes{job=~".*dkv.*"}) + 2^30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has no room for a second copy of its data and 1 GiB."
          runbook_url: docs/alerts.md#dkvdisknearlyfull

      - alert: DkvDiskNotFreed
        expr: >-
          etcd_mvcc_db_total_size_in_bytes{job=~".*dkv.*"}
          > 4 * etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*dkv.*"} + 2^29
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The state of {{ $labels.instance }} takes more than four times the size of the store."
          runbook_url: docs/alerts.md#dkvdisknotfreed

      - alert: DkvStoreNearlyFull
        expr: >-
          max by (job) (etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*dkv.*"}
          / etcd_server_quota_backend_bytes{job=~".*dkv.*"}) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The store uses more than 80 % of its limit."
          runbook_url: docs/alerts.md#dkvstorenearlyfull

      - alert: DkvStoreFillsUp
        expr: min by (job) (dkv_store_full_seconds{job=~".*dkv.*"}) < 3 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: >-
            The store is full in {{ $value | humanizeDuration }}.
            {{- range query "topk by (job) (1, dkv_actors_space_bytes{name!=''} > 0)" }}
            The largest type of {{ .Labels.job }} is the {{ .Labels.kind }} {{ .Labels.name }}.{{ end }}
            See dkvctl actors space. Then shorten a retention, purge runs, or raise the limit.
          runbook_url: docs/alerts.md#dkvstorefillsup

      - alert: DkvAlarmRaised
        expr: max by (job) (dkv_alarms{job=~".*dkv.*"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "An alarm is raised, and the store refuses puts."
          runbook_url: docs/alerts.md#dkvalarmraised

      - alert: DkvOpenFilesNearLimit
        expr: process_open_fds{job=~".*dkv.*"} / process_max_fds{job=~".*dkv.*"} > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its open files."
          runbook_url: docs/alerts.md#dkvopenfilesnearlimit

      - alert: DkvCertificateEndsSoon
        expr: dkv_certificate_end_timestamp_seconds{job=~".*dkv.*"} - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} ends in less than 14 days."
          runbook_url: docs/alerts.md#dkvcertificateendssoon

      - alert: DkvBackupBehind
        expr: max by (job) (dkv_backup_lag_seconds{job=~".*dkv.*"}) > 60
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The continuous backup is more than a minute behind."
          runbook_url: docs/alerts.md#dkvbackupbehind

      - alert: DkvBackupFails
        expr: dkv_backup_consecutive_failures{job=~".*dkv.*"} > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The backups of {{ $labels.instance }} fail."
          runbook_url: docs/alerts.md#dkvbackupfails

      - alert: DkvBackupOld
        expr: >-
          time() - max by (job) (dkv_backup_last_success_timestamp_seconds{job=~".*dkv.*"})
          > 3 * max by (job) (dkv_backup_interval_seconds{job=~".*dkv.*"})
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "No member has saved a backup for three intervals."
          runbook_url: docs/alerts.md#dkvbackupold

      - alert: DkvLoginsRefused
        expr: sum by (job) (rate(dkv_logins_refused_total{job=~".*dkv.*"}[5m])) > 0.2
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The members refuse more than 12 logins a minute."
          runbook_url: docs/alerts.md#dkvloginsrefused

      - alert: DkvUpgradeUnfinished
        expr: max by (job) (dkv_cluster_level_held_back{job=~".*dkv.*"}) > 0
        for: 1d
        labels: { severity: info }
        annotations:
          summary: "Members have kept the cluster from its next level for a day."
          runbook_url: docs/alerts.md#dkvupgradeunfinished

  # These series come from your programs with actors or workflows. The rules select any job, and take one job for one application.
  - name: dkv-runners
    rules:
      # The second line is for a new runner whose runs have died before its first scrape.
      - alert: DkvWorkflowsDied
        expr: >-
          sum by (job) (increase(dkv_workflows_total{outcome="died"}[15m])) > 0
          or sum by (job) (dkv_workflows_total{outcome="died"} unless dkv_workflows_total{outcome="died"} offset 15m) > 0
        labels: { severity: warning }
        annotations:
          summary: "Workflows of {{ $labels.job }} have ended with a defect."
          runbook_url: docs/alerts.md#dkvworkflowsdied

      # A short outage of another service mends itself.
      - alert: DkvWorkflowsFailing
        expr: max by (job) (dkv_workflows_failing) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Steps of workflows of {{ $labels.job }} keep failing."
          runbook_url: docs/alerts.md#dkvworkflowsfailing

      - alert: DkvWorkflowsPaused
        expr: >-
          max by (job) (dkv_workflows_paused) > 0
          or sum by (job) (increase(dkv_workflows_total{outcome="paused"}[15m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Workflows of {{ $labels.job }} wait for an operator."
          runbook_url: docs/alerts.md#dkvworkflowspaused

      # A blocked run does not count while it is tried again.
      - alert: DkvWorkflowsBlocked
        expr: sum by (job) (max_over_time(dkv_workflows_blocked[2m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The code of {{ $labels.job }} cannot replay some workflows."
          runbook_url: docs/alerts.md#dkvworkflowsblocked

      - alert: DkvSchedulesLate
        expr: max by (job) (dkv_schedules_late) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Schedules of {{ $labels.job }} do not start their runs on time."
          runbook_url: docs/alerts.md#dkvscheduleslate

      - alert: DkvActorsBlocked
        expr: sum by (job) (dkv_actors_stuck{status=~"blocked|paused"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The code of {{ $labels.job }} cannot handle some messages."
          runbook_url: docs/alerts.md#dkvactorsblocked

      - alert: DkvActorMessagesFailed
        expr: max by (job) (dkv_actors_failed_messages) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Messages of {{ $labels.job }} have been set aside."
          runbook_url: docs/alerts.md#dkvactormessagesfailed
