# Three nodes, a collector, and PostgreSQL on this machine: docker compose up --wait. Then:
#   docker compose logs tenant      # has the key that events come with
#   docker compose exec node1 carillon key create demo   # another key, when that log is gone
#   curl -u KEY: 127.0.0.1:7490/v1/events -d '{"type":"WEB","user":7}'
#   docker compose exec node1 carillon read --from -5m
#   docker compose logs postgresql  # has the login for Grafana and other clients
# Inside this network nothing asks who calls: publish only what you mean to.
name: carillon

x-node: &node
  image: carillon
  pull_policy: never
  restart: unless-stopped
  healthcheck:
    test: [CMD, carillon, --timeout, "2", ring, members]
    interval: 2s
    retries: 30

services:
  node1:
    <<: *node
    build: .  # only here: services that build one tag at the same time can fail
    pull_policy: build
    command: carillond --data /var/lib/carillon --name node1 --rack r1 --listen 0.0.0.0:7480 --http 0.0.0.0:7481 --advertise node1:7480 --join node1:7480,node2:7480,node3:7480 --expected-nodes 3 --insecure-listen-anywhere
    ports: ["127.0.0.1:7480:7480", "127.0.0.1:7481:7481"]
    volumes: [node1:/var/lib/carillon]
  node2:
    <<: *node
    command: carillond --data /var/lib/carillon --name node2 --rack r2 --listen 0.0.0.0:7480 --http 0.0.0.0:7481 --advertise node2:7480 --join node1:7480,node2:7480,node3:7480 --expected-nodes 3 --insecure-listen-anywhere
    depends_on: [node1]  # for its image
    volumes: [node2:/var/lib/carillon]
  node3:
    <<: *node
    command: carillond --data /var/lib/carillon --name node3 --rack r3 --listen 0.0.0.0:7480 --http 0.0.0.0:7481 --advertise node3:7480 --join node1:7480,node2:7480,node3:7480 --expected-nodes 3 --insecure-listen-anywhere
    depends_on: [node1]  # for its image
    volumes: [node3:/var/lib/carillon]

  # The nodes form the cluster by themselves. This waits until they have made its copies.
  ring:
    image: carillon
    pull_policy: never
    environment: {CARILLON_ENDPOINT: "node1:7480"}
    command: sh -c "carillon ring resize 3 --grow-only --for 10m"
    depends_on:
      node1: {condition: service_healthy}
      node2: {condition: service_healthy}
      node3: {condition: service_healthy}

  # Whose events they are, and a key for them.
  tenant:
    image: carillon
    pull_policy: never
    environment: {CARILLON_ENDPOINT: "node1:7480"}
    command: sh -c "carillon tenant create demo --if-not-exists && carillon key create demo --if-not-exists"
    depends_on: {ring: {condition: service_completed_successfully}}

  collector:
    image: carillon
    pull_policy: never
    user: carillon-collector
    restart: unless-stopped
    command: carillon-collector --endpoint node1:7480,node2:7480,node3:7480 --http 0.0.0.0:7490 --spool /var/lib/carillon-collector/spool --insecure-listen
    ports: ["127.0.0.1:7490:7490"]
    healthcheck: {test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/7490"], interval: 2s, retries: 30}
    depends_on: {tenant: {condition: service_completed_successfully}}
    volumes: [collector:/var/lib/carillon-collector]

  # This cluster has neither users nor TLS, so all clients share one login.
  postgresql:
    image: carillon
    pull_policy: never
    restart: unless-stopped
    environment: {CARILLON_ENDPOINT: "node1:7480,node2:7480,node3:7480"}
    command: carillon psql --listen 0.0.0.0:5433 --data /var/lib/carillon/postgresql
    ports: ["127.0.0.1:5433:5433"]
    healthcheck:
      test: test -s /var/lib/carillon/postgresql/password && pg_isready -h 127.0.0.1 -p 5433 -U reader
      interval: 2s
      retries: 30
    depends_on: {ring: {condition: service_completed_successfully}}
    volumes: [postgresql:/var/lib/carillon]

volumes: {node1: {}, node2: {}, node3: {}, collector: {}, postgresql: {}}
