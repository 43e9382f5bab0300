# On top of docker-compose.yml: three nodes, scheme 2+1. "make up PROFILES=three" names it
# in .env. It is a file of its own, so that Compose without a profile starts all six.

x-founder: &founder
  environment: {PARTSTORE_BOOTSTRAP_EXPECT: "3", PARTSTORE_SCHEME: 2+1}

services:
  node1: *founder
  node2: *founder
  node3: *founder
  node4: {profiles: [six]}
  node5: {profiles: [six]}
  node6: {profiles: [six]}
  partload:
    entrypoint: [/partd, compose-load, "node1,node2,node3"]
  prometheus:
    volumes: ["./deploy/compose/nodes-three.yml:/etc/prometheus/nodes.yml:ro"]
