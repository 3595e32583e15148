# Three nodes, a gateway and Prometheus on one machine. docs/operate/containers.md explains how to build the images and create the secrets.
x-node: &node
  image: ${IMAGE:-localhost/signet}
  entrypoint: ["/bin/sh", "/usr/local/bin/start-node"]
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
    ports: ["${ADDRESS:-127.0.0.1}:18883:8883"]
    volumes:
      - node-1:/var/lib/signet
      - config:/var/lib/signet-config
      - backups:/var/backups/signet
      - ./start-node:/usr/local/bin/start-node:ro

  node-2:
    <<: *node
    command: [node-2]
    ports: ["${ADDRESS:-127.0.0.1}:28883:8883"]
    volumes:
      - node-2:/var/lib/signet
      - config:/var/lib/signet-config
      - backups:/var/backups/signet
      - ./start-node:/usr/local/bin/start-node:ro

  node-3:
    <<: *node
    command: [node-3]
    ports: ["${ADDRESS:-127.0.0.1}:38883:8883"]
    volumes:
      - node-3:/var/lib/signet
      - config:/var/lib/signet-config
      - backups:/var/backups/signet
      - ./start-node:/usr/local/bin/start-node:ro

  gateway:
    image: ${IMAGE:-localhost/signet}
    command:
      - gateway
      - run
      - --http=0.0.0.0:8080 # It is not published, and serves the health check and Prometheus.
      - --mqtts=0.0.0.0:8884
      - --https=0.0.0.0:8443
      - --certificate=/run/secrets/tls.crt
      - --key=/run/secrets/tls.key
      - --backup=/var/backups/signet
      - --backup-passphrase-file=/run/secrets/gateway.key
    environment:
      SIGNET_NODE: mqtts://node-1:8883,mqtts://node-2:8883,mqtts://node-3:8883
      SSL_CERT_FILE: /run/secrets/tls.crt
    restart: unless-stopped
    networks: [signet]
    ports: ["${ADDRESS:-127.0.0.1}:8884:8884", "${ADDRESS:-127.0.0.1}:8443:8443"]
    secrets: [tls.crt, tls.key, gateway.key]
    volumes:
      - gateway:/var/lib/signet
      - gateway-backups:/var/backups/signet
    healthcheck:
      test: ["CMD-SHELL", "curl -fs http://127.0.0.1:8080/readyz"]
      interval: 10s
      start_period: 60s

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
  gateway: {}
  gateway-backups: {}
  prometheus: {}

secrets:
  tls.crt: {file: ./secrets/tls.crt}
  tls.key: {file: ./secrets/tls.key}
  recovery.key: {file: ./secrets/recovery.key}
  gateway.key: {file: ./secrets/gateway.key}
