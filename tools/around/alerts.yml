# Alerts for Prometheus. One job is one cluster, and its name begins with "signet": see prometheus.yml.
groups:
  - name: signet
    rules:
      - alert: SignetDown
        expr: up{job=~"signet.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          next: "systemctl status signet@NODE; its log says why it exited"
      - alert: SignetNotReady
        expr: signet_ready == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves no clients"
          next: "signet status says why"
      - alert: SignetNoLeader
        expr: sum by (job) (signet_raft_leads_surely) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader"
          next: "check that a majority is running and connected: signet cluster status"
      - alert: SignetLinkDown
        expr: signet_peer_linked == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no link to {{ $labels.peer }}"
          next: "check that node, the network, and its link_key in cluster.conf"
      - alert: SignetPeerBehind
        expr: signet_peer_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is waiting for {{ $labels.peer }}"
          next: "check its disk and its network"
      - alert: SignetSlowDisk
        expr: histogram_quantile(0.99, rate(signet_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} syncs slowly"
          next: "check the disk; meanwhile, move leadership with signet cluster transfer"
      - alert: SignetNoRoom
        expr: signet_disk_low == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no free space for messages"
          next: "signet status says whether it is the disk or the map"
      - alert: SignetMapFilling
        expr: signet_store_live_bytes / signet_map_bytes > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used 80 % of its map"
          next: "raise storage.map_bytes and restart it"
      - alert: SignetDeadLetters
        expr: signet_bot_dead_letters > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds dead letters of {{ $labels.bot }}"
          next: "signet bot dead-letters NAME"
      - alert: SignetInvocationsFailed
        expr: increase(signet_bot_failed_invocations_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "invocations of {{ $labels.bot }} have failed"
          next: "signet invocation list NAME --state failed"
      - alert: SignetNotSealed
        expr: signet_seal_lag_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has entries that are not sealed"
          next: "if the leader's log shows seal_refused, stop that node and run signet verify"
      - alert: SignetClockWrong
        expr: signet_clock_ahead_seconds != 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not follow the clock of its machine"
          next: "signet clock"
      - alert: SignetFilesMissing
        expr: signet_files_missing > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks files and has not been able to fetch them"
          next: "signet cluster files"
      - alert: SignetFileBucketUnusable
        expr: signet_file_bucket_problem > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the bucket for files ({{ $labels.cause }})"
          next: "signet status"
      - alert: SignetFilesNotDeleted
        expr: min_over_time(signet_file_bucket_pending_deletions[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "deleted files have remained in the bucket for an hour"
          next: "signet status"
      # Also when there never was one, and so no age.
      - alert: SignetNoBackup
        expr: signet_ready unless signet_backup_age_seconds < 2 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows of no backup in the last two days"
          next: "signet backup"
      # A backup to a local file silences SignetNoBackup, but not this alert.
      - alert: SignetBackupOverdue
        expr: signet_backup_overdue_seconds > 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "the scheduled backup has not succeeded for six hours"
          next: "signet status on {{ $labels.instance }}"
      - alert: SignetBackupBehind
        expr: signet_backup_safe_age_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "a disaster would now lose more than five minutes of messages"
          next: "signet status on {{ $labels.instance }}"
      - alert: SignetBackupUnreadable
        expr: signet_backup_verification_failed == 1
        labels: {severity: warning}
        annotations:
          summary: "the newest backup could not be read back"
          next: "signet status on {{ $labels.instance }}"
      - alert: SignetRecoveryRecordOverdue
        expr: signet_recovery_record_overdue_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: "erasures have not reached the backup location for an hour"
          next: "signet status on {{ $labels.instance }}"
      - alert: SignetCertificateEnds
        expr: signet_certificate_left_seconds < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a certificate that expires within 14 days"
          next: "renew its files; the node reloads them automatically"
      - alert: SignetLoginsFail
        expr: rate(signet_security_events_total{kind="login_failed"}[10m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has many failed logins"
          next: "the `refused` lines in the node logs give the reason and the address"
