# Three trackers that share one Redis with automatic fail-over, and two silos with different versions.
#
#   docker compose -p qvt -f docker/compose.ha.yaml up --build -d
#   curl 'localhost:7081/v1/actor-types/HelloActor/compatible-silos?look=true'
#
# There is no load balancer: clients know all three trackers and go to the next one if theirs is gone. Try it: kill a
# tracker, a Redis server or a Sentinel.
#
# Only the first service of each image builds it, because Docker may refuse two builds of one name at the same time. The
# other services of that image depend on the first, so that Compose 1 builds the image before it looks for it.
x-base: &base
  pull_policy: never
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  read_only: true
  restart: unless-stopped

x-redis: &redis
  <<: *base
  image: qvt-redis:${QVT_TAG:-latest}
  # A replica is not ready while it copies the data of the master.
  healthcheck:
    test: ["CMD-SHELL", "redis-cli role | head -n 1 | grep -q master || redis-cli info replication | grep -q master_link_status:up"]
    interval: 2s
    timeout: 2s
    retries: 10
    # Failures in this time do not count, because a busy machine starts slowly.
    start_period: 60s

x-sentinel: &sentinel
  <<: *redis
  depends_on:
    redis-1: {condition: service_healthy}
    redis-2: {condition: service_healthy}
    redis-3: {condition: service_healthy}
  healthcheck:
    test: ["CMD", "redis-cli", "-p", "26379", "sentinel", "get-master-addr-by-name", "qvt"]
    interval: 2s
    timeout: 2s
    retries: 10
    start_period: 60s

x-qvtd: &qvtd
  <<: *base
  image: qvt:${QVT_TAG:-latest}
  # There is no TLS and no --auth-file, so whoever reaches the ports may do everything. Only this machine and the
  # containers of this network can reach them. To serve others, use certificates and tokens (docs/tasks/secure.md).
  command: ["--insecure", "--store", "redis+sentinel://${QVT_STORE_NET:-172.30.79}.5:26379,${QVT_STORE_NET:-172.30.79}.6:26379,${QVT_STORE_NET:-172.30.79}.7:26379/qvt"]
  # The tracker refuses other host names, so that no web page can reach it under its own name. IP addresses and localhost pass.
  environment:
    QVT_HTTP_HOST: ${QVT_HTTP_HOST:-qvtd,qvtd-1,qvtd-2,qvtd-3,host.docker.internal}
  networks:
    store:
    default:
      aliases: [qvtd]
  depends_on: &sentinels
    sentinel-1: {condition: service_healthy}
    sentinel-2: {condition: service_healthy}
    sentinel-3: {condition: service_healthy}
  stop_grace_period: 30s
  mem_limit: 1g

x-silo: &silo
  <<: *base
  image: qvt-silo:${QVT_TAG:-latest}
  environment:
    QVT_ENDPOINTS: qvtd-1:7070,qvtd-2:7070,qvtd-3:7070
    # The trackers have no TLS. Without this variable, a client with a token would refuse to start.
    QVT_CLIENT_TLS: "false"
  networks: [default]
  depends_on: &tracker
    qvtd-1: {condition: service_healthy}

services:
  redis-1:
    <<: *redis
    build:
      context: redis
      args:
        BASE: ${QVT_BASE:-debian:bookworm-slim}
    command: ["server"]
    volumes: ["redis-1:/data"]
    networks: {store: {ipv4_address: "${QVT_STORE_NET:-172.30.79}.2"}}
  redis-2:
    <<: *redis
    depends_on: [redis-1]
    command: ["server", "${QVT_STORE_NET:-172.30.79}.2"]
    volumes: ["redis-2:/data"]
    networks: {store: {ipv4_address: "${QVT_STORE_NET:-172.30.79}.3"}}
  redis-3:
    <<: *redis
    depends_on: [redis-1]
    command: ["server", "${QVT_STORE_NET:-172.30.79}.2"]
    volumes: ["redis-3:/data"]
    networks: {store: {ipv4_address: "${QVT_STORE_NET:-172.30.79}.4"}}

  sentinel-1:
    <<: *sentinel
    command: ["sentinel", "${QVT_STORE_NET:-172.30.79}.2"]
    volumes: ["sentinel-1:/data"]
    networks: {store: {ipv4_address: "${QVT_STORE_NET:-172.30.79}.5"}}
  sentinel-2:
    <<: *sentinel
    command: ["sentinel", "${QVT_STORE_NET:-172.30.79}.2"]
    volumes: ["sentinel-2:/data"]
    networks: {store: {ipv4_address: "${QVT_STORE_NET:-172.30.79}.6"}}
  sentinel-3:
    <<: *sentinel
    command: ["sentinel", "${QVT_STORE_NET:-172.30.79}.2"]
    volumes: ["sentinel-3:/data"]
    networks: {store: {ipv4_address: "${QVT_STORE_NET:-172.30.79}.7"}}

  qvtd-1:
    <<: *qvtd
    build:
      context: ..
      dockerfile: docker/Dockerfile
      target: server
      args:
        BASE: ${QVT_BASE:-debian:bookworm-slim}
        VERSION: ${QVT_VERSION:-0.11.0}
        REVISION: ${QVT_REVISION:-unknown}
    ports:
      - "127.0.0.1:${QVT_GRPC_PORT_1:-7071}:7070"
      - "127.0.0.1:${QVT_HTTP_PORT_1:-7081}:7080"
  qvtd-2:
    <<: *qvtd
    depends_on: {<<: *sentinels, qvtd-1: {condition: service_started}}
    ports:
      - "127.0.0.1:${QVT_GRPC_PORT_2:-7072}:7070"
      - "127.0.0.1:${QVT_HTTP_PORT_2:-7082}:7080"
  qvtd-3:
    <<: *qvtd
    depends_on: {<<: *sentinels, qvtd-1: {condition: service_started}}
    ports:
      - "127.0.0.1:${QVT_GRPC_PORT_3:-7073}:7070"
      - "127.0.0.1:${QVT_HTTP_PORT_3:-7083}:7080"

  silo-1:
    <<: *silo
    build:
      context: ..
      dockerfile: docker/Dockerfile
      target: silo
      args:
        BASE: ${QVT_BASE:-debian:bookworm-slim}
        VERSION: ${QVT_VERSION:-0.11.0}
        REVISION: ${QVT_REVISION:-unknown}
    command: [hello-1, 1.0.0, silo-1]
  silo-2:
    <<: *silo
    depends_on: {<<: *tracker, silo-1: {condition: service_started}}
    command: [hello-2, 1.1.0, silo-2]

networks:
  # Only trackers and Sentinels can reach Redis. They use fixed addresses, because Sentinel would wait seconds for the
  # name of a dead container instead of failing over. QVT_STORE_NET chooses other addresses.
  store:
    internal: true
    ipam:
      config:
        - subnet: ${QVT_STORE_NET:-172.30.79}.0/24
          ip_range: ${QVT_STORE_NET:-172.30.79}.128/25

volumes:
  redis-1:
  redis-2:
  redis-3:
  sentinel-1:
  sentinel-2:
  sentinel-3:
