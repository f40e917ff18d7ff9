# Three nodes and the manager on one machine, reached by programs on it:
#
#   npm run release && docker compose -f etc/docker/compose.yaml up --build
#   docker compose -f etc/docker/compose.yaml exec node1 cat /etc/memdb/keys.toml     the keys: memdb://ID:SECRET@127.0.0.1:10000
#
# The dashboard is at http://127.0.0.1:8080, and takes the secret of the admin key.
#
# For clients of Redis, set MEMDB_REDIS_LISTEN=0.0.0.0:10200 before the first command. This prints their URL:
#
#   docker compose -f etc/docker/compose.yaml exec node1 memdb redis-url
#
# The nodes tell clients and each other where they listen, so all of them have the network of `network`, whose ports are those of
# this machine's 127.0.0.1.
name: memdb

x-node: &node
  image: memdb
  pull_policy: never
  network_mode: service:network
  depends_on:
    keys: { condition: service_completed_successfully }
  restart: on-failure
  stop_grace_period: 30s
  ulimits: { nofile: 65536 }

x-cluster: &cluster
  MEMDB_CLUSTER_SEEDS: 127.0.0.1:10000,127.0.0.1:10001,127.0.0.1:10002
  # Only this machine reaches the ports.
  MEMDB_TLS_PLAIN: accepted
  MEMDB_MANAGER_PLAIN: accepted

services:
  network:
    image: memdb
    pull_policy: build
    build: { context: ../.., dockerfile: etc/docker/Dockerfile }
    entrypoint: [sleep, infinity]
    init: true
    healthcheck: { disable: true }
    ports: ['127.0.0.1:10000-10002:10000-10002', '127.0.0.1:10200:10200', '127.0.0.1:8080-8081:8080-8081']

  # Makes the keys of this installation, once.
  keys:
    image: memdb
    pull_policy: never
    depends_on: [network]
    network_mode: none
    entrypoint:
      - sh
      - -c
      - |
        set -e
        cd /etc/memdb
        test ! -e keys.toml || exit 0
        umask 077
        for role in node client admin apps; do memdb keygen --role $$role; done > keys.toml.new
        mv keys.toml.new keys.toml
    healthcheck: { disable: true }
    volumes: ['keys:/etc/memdb']

  node1:
    <<: *node
    environment: { <<: *cluster, MEMDB_NODE_LISTEN: '0.0.0.0:10000', MEMDB_NODE_ADVERTISE: '127.0.0.1:10000', MEMDB_NODE_HTTP: '127.0.0.1:10100', MEMDB_NODE_HOST: node1, MEMDB_REDIS_LISTEN: '${MEMDB_REDIS_LISTEN:-off}' }
    volumes: ['keys:/etc/memdb:ro', 'node1:/var/lib/memdb']

  node2:
    <<: *node
    environment: { <<: *cluster, MEMDB_NODE_LISTEN: '0.0.0.0:10001', MEMDB_NODE_ADVERTISE: '127.0.0.1:10001', MEMDB_NODE_HTTP: '127.0.0.1:10101', MEMDB_NODE_HOST: node2 }
    volumes: ['keys:/etc/memdb:ro', 'node2:/var/lib/memdb']

  node3:
    <<: *node
    environment: { <<: *cluster, MEMDB_NODE_LISTEN: '0.0.0.0:10002', MEMDB_NODE_ADVERTISE: '127.0.0.1:10002', MEMDB_NODE_HTTP: '127.0.0.1:10102', MEMDB_NODE_HOST: node3 }
    volumes: ['keys:/etc/memdb:ro', 'node3:/var/lib/memdb']

  # Dashboard, REST API and data over HTTP on 8080, gRPC on 8081.
  manager:
    <<: *node
    command: [manager]
    environment: { <<: *cluster, MEMDB_MANAGER_LISTEN: '0.0.0.0:8080', MEMDB_MANAGER_GRPC_LISTEN: '0.0.0.0:8081' }
    volumes: ['keys:/etc/memdb:ro']

volumes: { keys: {}, node1: {}, node2: {}, node3: {} }
