# On top of docker-compose.yml: a cluster that may be hurt. scripts/chaos starts it under a
# name of its own; see cmd/partload/load/DESIGN.md. Its drives are in memory, and end with it.

x-node: &node
  image: ${CHAOS_NODE_IMAGE:?use scripts/chaos}
  labels: &allowed {partstore.faults: allowed}
  # A node that crashes stays down, so that it is seen.
  restart: "no"
  cgroup_parent: ${CHAOS_CGROUP:-}
  healthcheck: {interval: 30s}
  depends_on: {drives: {condition: service_started}}

x-environment: &environment
  PARTSTORE_SEEDS: ${CHAOS_NET}.11:7072,${CHAOS_NET}.12:7072,${CHAOS_NET}.13:7072
  PARTSTORE_HEAL_INTERVAL: 5s
  PARTSTORE_GC_GRACE: 30s
  PARTSTORE_S3_URL: "" # an earlier release would refuse it
  PARTSTORE_ADMIN_TOKEN_FILE: /secrets/admin_token

x-drive: &drive
  labels: *allowed
  driver_opts: {type: tmpfs, device: tmpfs, o: "size=${CHAOS_DRIVE},uid=65532,gid=65532"}

services:
  secrets:
    image: ${CHAOS_IMAGE}
    labels: {partstore.faults: secrets} # so that scripts/chaos removes it
    healthcheck: {interval: 30s}
    cgroup_parent: ${CHAOS_CGROUP:-}
  node1:
    <<: *node
    environment: {<<: *environment, PARTSTORE_ADVERTISE: "${CHAOS_NET}.11"}
    networks: {default: {}, peers: {ipv4_address: "${CHAOS_NET}.11"}}
  node2:
    <<: *node
    environment: {<<: *environment, PARTSTORE_ADVERTISE: "${CHAOS_NET}.12"}
    networks: {default: {}, peers: {ipv4_address: "${CHAOS_NET}.12"}}
  node3:
    <<: *node
    environment: {<<: *environment, PARTSTORE_ADVERTISE: "${CHAOS_NET}.13"}
    networks: {default: {}, peers: {ipv4_address: "${CHAOS_NET}.13"}}
  node4:
    <<: *node
    environment: {<<: *environment, PARTSTORE_ADVERTISE: "${CHAOS_NET}.14"}
    networks: {default: {}, peers: {ipv4_address: "${CHAOS_NET}.14"}}
  node5:
    <<: *node
    environment: {<<: *environment, PARTSTORE_ADVERTISE: "${CHAOS_NET}.15"}
    networks: {default: {}, peers: {ipv4_address: "${CHAOS_NET}.15"}}
  node6:
    <<: *node
    environment: {<<: *environment, PARTSTORE_ADVERTISE: "${CHAOS_NET}.16"}
    networks: {default: {}, peers: {ipv4_address: "${CHAOS_NET}.16"}}

  # Keeps the drives mounted while their nodes are down, and fills or wipes them.
  drives:
    image: ${CHAOS_IMAGE}
    labels: {partstore.faults: drives}
    entrypoint: [/chaos]
    network_mode: none
    cgroup_parent: ${CHAOS_CGROUP:-}
    read_only: true
    cap_drop: [ALL]
    volumes:
      - ./chaos:/chaos:ro
      - node1:/drives/node1
      - node2:/drives/node2
      - node3:/drives/node3
      - node4:/drives/node4
      - node5:/drives/node5
      - node6:/drives/node6

# Clients come by the default network, so they reach a node that is cut off from its peers.
networks:
  default: {labels: *allowed}
  peers:
    labels: *allowed
    internal: true
    ipam: {config: [{subnet: "${CHAOS_NET}.0/24"}]}

volumes:
  node1: *drive
  node2: *drive
  node3: *drive
  node4: *drive
  node5: *drive
  node6: *drive
  socket: {labels: *allowed}
  prometheus: {labels: *allowed}
  grafana: {labels: *allowed}
