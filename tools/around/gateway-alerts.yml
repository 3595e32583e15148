# Alerts for Prometheus. Scrape the HTTP listener of each gateway in a job whose name begins with "gateway".
groups:
  - name: signet-gateway
    rules:
      - alert: SignetGatewayDown
        expr: up{job=~"gateway.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          next: "read the log of its node, or of signet-gateway"
      - alert: SignetGatewayStalled
        expr: signet_gateway_accounts_stalled > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} accounts of {{ $labels.instance }} cannot send"
          next: "look for sending_stalled in its log"
      - alert: SignetGatewayFewNodes
        expr: signet_gateway_nodes_usable < clamp_max(signet_gateway_nodes_known, 2)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can use only {{ $value }} nodes"
          next: "look for node_unusable in its log"
      - alert: SignetGatewayReaderExpired
        expr: increase(signet_gateway_readers_expired_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has removed a reader that stayed away"
          next: "look for reader_expired in its log"
      - alert: SignetGatewayDiskFull
        expr: signet_gateway_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses messages for lack of space"
          next: "free space on the disk of its home"
      - alert: SignetGatewayDuplicate
        expr: increase(signet_gateway_duplicates_detected_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Another gateway uses the accounts of {{ $labels.instance }}"
          next: "stop one of them"
      - alert: SignetGatewayDamagedRows
        expr: signet_gateway_damaged_rows > 0
        labels: {severity: critical}
        annotations:
          summary: "The store of {{ $labels.instance }} has damaged rows"
          next: "signet gateway check"
      - alert: SignetGatewayAccountsMissing
        expr: signet_gateway_accounts_missing > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} accounts of {{ $labels.instance }} have no usable file"
          next: "signet gateway check"
      - alert: SignetGatewayPublishesSetAside
        expr: increase(signet_gateway_messages_set_aside_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused publishes without being able to tell their devices"
          next: "signet gateway refused"
      - alert: SignetGatewaySessionsOverflow
        expr: increase(signet_gateway_sessions_overflowed_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has ended sessions whose queues were full"
          next: "look for slow_subscriber in its log"
      - alert: SignetGatewayBacklog
        expr: signet_gateway_messages_unacknowledged > 10000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Readers at {{ $labels.instance }} leave messages unacknowledged"
          next: "see Receive in docs/clients/gateway.md"
      - alert: SignetGatewayWebhooksFail
        expr: increase(signet_gateway_webhook_failures_total[15m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Webhooks of {{ $labels.instance }} keep failing"
          next: "look for webhook_failed in its log"
      - alert: SignetGatewayAccountsRestart
        expr: increase(signet_gateway_account_restarts_total[10m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "Accounts of {{ $labels.instance }} keep restarting"
          next: "its log says why"
      - alert: SignetGatewayCertificateExpires
        expr: signet_gateway_certificate_left_seconds < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires soon"
          next: "renew it, and run: systemctl reload signet-gateway"
      - alert: SignetGatewayBackupOverdue
        expr: signet_gateway_backup_overdue_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been unable to back up its accounts for an hour"
          next: "its log says why"
