# Six nodes on one host, scheme 4+2, for trying things out and for tests: losing
# the host loses everything. Start it with "docker compose up" or "make up".
# No version key: Compose v2 wants none, and docker-compose 1.29 needs none.
# See docs/guides/compose.md, and deploy/compose/DESIGN.md for the reasons behind this file.

x-base-images: &base-images
  GO_IMAGE: ${GO_IMAGE:-golang:1.27.5-bookworm}
  DEBIAN_IMAGE: ${DEBIAN_IMAGE:-debian:12.11-slim}

x-node: &node
  image: partstore:local
  pull_policy: never
  build:
    context: .
    args: {<<: *base-images, DELAY: "10"} # lets the build of "secrets" create the tag
  depends_on: {secrets: {condition: service_started}}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Longer than drain_timeout: the engine kills what has not ended by then.
  stop_grace_period: 40s
  logging: &logging
    driver: json-file
    options: {max-size: 10m, max-file: "3"}
  healthcheck:
    test: ["CMD", "/partprobe"]
    interval: 2s
    timeout: 3s
    retries: 5
    start_period: 3600s # outlasts a slow start; the first success ends it

# An older .env has the secrets themselves.
x-given-secrets: &given-secrets
  PARTSTORE_SECRET_ACCESS_KEY: ${PARTSTORE_SECRET_ACCESS_KEY:-}
  PARTSTORE_CLUSTER_SECRET: ${PARTSTORE_CLUSTER_SECRET:-}
  PARTSTORE_SEALING_KEYS: ${PARTSTORE_SEALING_KEYS:-}

x-environment: &environment
  <<: *given-secrets
  COMPOSE_SECRETS_DIR: /secrets # the node waits for its files there
  PARTSTORE_DATA_DIR: /data
  PARTSTORE_SEEDS: node1:7072,node2:7072,node3:7072
  PARTSTORE_BOOTSTRAP_EXPECT: "6"
  PARTSTORE_SCHEME: 4+2
  PARTSTORE_DRAIN_TIMEOUT: 20s
  PARTSTORE_ACCESS_KEY_ID: ${PARTSTORE_ACCESS_KEY_ID:-partstore}
  PARTSTORE_SECRET_ACCESS_KEY_FILE: ${PARTSTORE_SECRET_ACCESS_KEY_FILE:-/secrets/secret_access_key}
  PARTSTORE_CLUSTER_SECRET_FILE: ${PARTSTORE_CLUSTER_SECRET_FILE:-/secrets/cluster_secret}
  PARTSTORE_SEALING_KEYS_FILE: ${PARTSTORE_SEALING_KEYS_FILE:-/secrets/sealing_keys}
  # If these two are set but empty, the admin API stays inside the container.
  PARTSTORE_ADMIN_LISTEN: ${PARTSTORE_ADMIN_LISTEN-:7073}
  PARTSTORE_ADMIN_TOKENS_FILE: ${PARTSTORE_ADMIN_TOKENS_FILE-/secrets/admin_tokens}

x-secrets: &secrets ./.secrets/compose:/secrets:ro

x-monitoring: &monitoring
  profiles: [monitoring]
  depends_on: {secrets: {condition: service_healthy}}
  restart: unless-stopped
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: *logging

# These services start as root, to write files for the owner of this directory.
x-tool: &tool
  image: partstore:local
  pull_policy: never
  user: "0:0"
  read_only: true
  cap_drop: [ALL]
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
  security_opt: ["no-new-privileges:true"]
  healthcheck: {disable: true}

services:
  # Writes the secrets that .secrets/compose lacks, and then idles. It fails if node1 reports data whose secrets are missing.
  secrets:
    <<: *tool
    build: {context: ., args: *base-images}
    entrypoint: [/partd, compose-secrets, /secrets, /checkout]
    environment:
      <<: *given-secrets
      COMPOSE_SECRETS_SOCKET: /socket/secrets
    network_mode: none
    healthcheck:
      test: [CMD, /partd, compose-secrets, /secrets, /checkout, --check]
      interval: 10s
      start_period: 60s
    tmpfs: [/data] # instead of an anonymous volume
    volumes: ["./.secrets:/secrets", ".:/checkout:ro", "socket:/socket"]

  # Runs "partctl backup" with BACKUP_DIR at /backup, as in "docker compose run --rm backup create /backup".
  # A restore writes to the volume of node1, and to .secrets. See docs/guides/back-up-and-restore.md.
  backup:
    <<: *tool
    profiles: [backup]
    entrypoint: [/partd, compose-backup, /secrets, /checkout]
    environment:
      PARTSTORE_ADMIN: http://node1:7073,http://node2:7073,http://node3:7073
      PARTSTORE_ADMIN_TOKEN_FILE: /secrets/compose/admin_token
    working_dir: /backup
    tmpfs: [/tmp]
    volumes: ["${BACKUP_DIR:-./.backup}:/backup", "node1:/data", "./.secrets:/secrets", ".:/checkout:ro"]

  # Runs partload against all nodes, in this directory and as its owner: "docker compose run --rm partload --report report.html".
  partload:
    <<: *tool
    profiles: [partload]
    entrypoint: [/partd, compose-load, "node1,node2,node3,node4,node5,node6"]
    environment: {<<: *environment, TMPDIR: /scratch}
    cap_add: [DAC_OVERRIDE, SETGID, SETUID]
    working_dir: /checkout
    tmpfs: [/scratch] # at /tmp, it would get that directory's mode
    volumes: [".:/checkout", *secrets]

  # PARTSTORE_S3_URL is the published S3 port, for the console's shared links.
  node1:
    <<: *node
    environment:
      <<: *environment
      COMPOSE_SECRETS_SOCKET: /socket/secrets
      PARTSTORE_NAME: node1
      PARTSTORE_ADVERTISE: node1
      PARTSTORE_S3_URL: http://127.0.0.1:${PARTSTORE_S3_PORT_1:-9101}
    ports:
      - "127.0.0.1:${PARTSTORE_PORT_1:-7101}:7070"
      - "127.0.0.1:${PARTSTORE_S3_PORT_1:-9101}:9000"
      - "127.0.0.1:${PARTSTORE_CONSOLE_PORT_1-9201}:9001"
      - "127.0.0.1:${PARTSTORE_ADMIN_PORT_1-7301}:7073"
    volumes: ["node1:/data", *secrets, "socket:/socket:ro"]
  node2:
    <<: *node
    environment:
      <<: *environment
      PARTSTORE_NAME: node2
      PARTSTORE_ADVERTISE: node2
      PARTSTORE_S3_URL: http://127.0.0.1:${PARTSTORE_S3_PORT_2:-9102}
    ports:
      - "127.0.0.1:${PARTSTORE_PORT_2:-7102}:7070"
      - "127.0.0.1:${PARTSTORE_S3_PORT_2:-9102}:9000"
      - "127.0.0.1:${PARTSTORE_CONSOLE_PORT_2-9202}:9001"
      - "127.0.0.1:${PARTSTORE_ADMIN_PORT_2-7302}:7073"
    volumes: ["node2:/data", *secrets]
  node3:
    <<: *node
    environment:
      <<: *environment
      PARTSTORE_NAME: node3
      PARTSTORE_ADVERTISE: node3
      PARTSTORE_S3_URL: http://127.0.0.1:${PARTSTORE_S3_PORT_3:-9103}
    ports:
      - "127.0.0.1:${PARTSTORE_PORT_3:-7103}:7070"
      - "127.0.0.1:${PARTSTORE_S3_PORT_3:-9103}:9000"
      - "127.0.0.1:${PARTSTORE_CONSOLE_PORT_3-9203}:9001"
      - "127.0.0.1:${PARTSTORE_ADMIN_PORT_3-7303}:7073"
    volumes: ["node3:/data", *secrets]
  node4:
    <<: *node
    environment:
      <<: *environment
      PARTSTORE_NAME: node4
      PARTSTORE_ADVERTISE: node4
      PARTSTORE_S3_URL: http://127.0.0.1:${PARTSTORE_S3_PORT_4:-9104}
    ports:
      - "127.0.0.1:${PARTSTORE_PORT_4:-7104}:7070"
      - "127.0.0.1:${PARTSTORE_S3_PORT_4:-9104}:9000"
      - "127.0.0.1:${PARTSTORE_CONSOLE_PORT_4-9204}:9001"
      - "127.0.0.1:${PARTSTORE_ADMIN_PORT_4-7304}:7073"
    volumes: ["node4:/data", *secrets]
  node5:
    <<: *node
    environment:
      <<: *environment
      PARTSTORE_NAME: node5
      PARTSTORE_ADVERTISE: node5
      PARTSTORE_S3_URL: http://127.0.0.1:${PARTSTORE_S3_PORT_5:-9105}
    ports:
      - "127.0.0.1:${PARTSTORE_PORT_5:-7105}:7070"
      - "127.0.0.1:${PARTSTORE_S3_PORT_5:-9105}:9000"
      - "127.0.0.1:${PARTSTORE_CONSOLE_PORT_5-9205}:9001"
      - "127.0.0.1:${PARTSTORE_ADMIN_PORT_5-7305}:7073"
    volumes: ["node5:/data", *secrets]
  node6:
    <<: *node
    environment:
      <<: *environment
      PARTSTORE_NAME: node6
      PARTSTORE_ADVERTISE: node6
      PARTSTORE_S3_URL: http://127.0.0.1:${PARTSTORE_S3_PORT_6:-9106}
    ports:
      - "127.0.0.1:${PARTSTORE_PORT_6:-7106}:7070"
      - "127.0.0.1:${PARTSTORE_S3_PORT_6:-9106}:9000"
      - "127.0.0.1:${PARTSTORE_CONSOLE_PORT_6-9206}:9001"
      - "127.0.0.1:${PARTSTORE_ADMIN_PORT_6-7306}:7073"
    volumes: ["node6:/data", *secrets]

  prometheus:
    <<: *monitoring
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.5.0}
    ports: ["127.0.0.1:${PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - prometheus:/prometheus
      - ./deploy/compose/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/compose/nodes-six.yml:/etc/prometheus/nodes.yml:ro
      - ./deploy/prometheus:/etc/prometheus/rules:ro
      - ./.secrets/compose/metrics_token:/etc/prometheus/metrics_token:ro
  grafana:
    <<: *monitoring
    image: ${GRAFANA_IMAGE:-grafana/grafana:12.1.0}
    ports: ["127.0.0.1:${GRAFANA_PORT:-3000}:3000"]
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana_password
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /boards/partstore-cluster.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
    volumes:
      - grafana:/var/lib/grafana
      - ./deploy/compose/grafana-source.yml:/etc/grafana/provisioning/datasources/partstore.yml:ro
      - ./deploy/compose/grafana-boards.yml:/etc/grafana/provisioning/dashboards/partstore.yml:ro
      - ./deploy/grafana:/boards:ro
      - ./.secrets/compose/grafana_password:/run/secrets/grafana_password:ro

volumes:
  node1:
  node2:
  node3:
  node4:
  node5:
  node6:
  socket:
  prometheus:
  grafana:
