# Lines for /etc/prometheus/prometheus.yml. Targets: [admin] listen of each node, or what `signet monitor --listen` serves.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: signet
    static_configs:
      - targets: ["127.0.0.1:9100"]
