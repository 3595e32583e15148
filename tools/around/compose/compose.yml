# Three nodes with their gateway, and Prometheus on one machine. docs/operate/containers.md explains how to build the images and create the secrets.
x-node: &node
  image: ${IMAGE:-localhost/signet}
  entrypoint: ["/bin/sh", "/usr/local/bin/start-node"]
  environment:
    SIGNET_GATEWAY_HTTP: 0.0.0.0:8080 # It is not published, and serves Prometheus.
  restart: unless-stopped
  stop_grace_period: 30s
  networks: [signet]
  secrets: [tls.crt, tls.key, recovery.key]
  healthcheck:
    test: ["CMD-SHELL", "signet status --ready --data /var/lib/signet/node-*"]
    interval: 10s
    start_period: 60s

services:
  node-1:
    <<: *node
    command: [node-1]
    ports:
      - "${ADDRESS:-127.0.0.1}:18883:8883"
      - "${ADDRESS:-127.0.0.1}:18884:8884"
      - "${ADDRESS:-127.0.0.1}:18443:8443"
    volumes:
      - node-1:/var/lib/signet
      - config:/var/lib/signet-config
      - backups:/var/backups/signet
      - ./start-node:/usr/local/bin/start-node:ro

  node-2:
    <<: *node
    command: [node-2]
    ports:
      - "${ADDRESS:-127.0.0.1}:28883:8883"
      - "${ADDRESS:-127.0.0.1}:28884:8884"
      - "${ADDRESS:-127.0.0.1}:28443:8443"
    volumes:
      - node-2:/var/lib/signet
      - config:/var/lib/signet-config
      - backups:/var/backups/signet
      - ./start-node:/usr/local/bin/start-node:ro

  node-3:
    <<: *node
    command: [node-3]
    ports:
      - "${ADDRESS:-127.0.0.1}:38883:8883"
      - "${ADDRESS:-127.0.0.1}:38884:8884"
      - "${ADDRESS:-127.0.0.1}:38443:8443"
    volumes:
      - node-3:/var/lib/signet
      - config:/var/lib/signet-config
      - backups:/var/backups/signet
      - ./start-node:/usr/local/bin/start-node:ro

  prometheus:
    image: ${IMAGE:-localhost/signet}-prometheus
    restart: unless-stopped
    networks: [signet]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - prometheus:/var/lib/signet
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../alerts.yml:/etc/prometheus/alerts.yml:ro
      - ../gateway-alerts.yml:/etc/prometheus/gateway-alerts.yml:ro
    healthcheck:
      test: ["CMD-SHELL", "curl -fs http://127.0.0.1:9090/-/ready"]
      interval: 10s

networks:
  signet: {}

volumes:
  node-1: {}
  node-2: {}
  node-3: {}
  config: {}
  backups: {}
  prometheus: {}

secrets:
  tls.crt: {file: ./secrets/tls.crt}
  tls.key: {file: ./secrets/tls.key}
  recovery.key: {file: ./secrets/recovery.key}
