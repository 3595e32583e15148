global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml, gateway-alerts.yml]
scrape_configs:
  - job_name: signet
    static_configs:
      - targets: ["node-1:9100", "node-2:9100", "node-3:9100"]
  - job_name: gateway
    static_configs:
      - targets: ["node-1:8080", "node-2:8080", "node-3:8080"]
