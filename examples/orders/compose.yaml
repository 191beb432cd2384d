# A tracker, three silos and a caller. Run this in examples/orders, and end it with Ctrl-C:
#
#   docker compose -p qvt-orders up --build
#   curl 'localhost:7080/v1/actor-types/OrderActor/compatible-silos?look=true'
#
# This file compiles the example together with qvt, so it works only in qvt's repository. For a copy or for your own
# program, take the Dockerfile beside it, and the Compose file of docs/tasks/compose-silos.md.
x-build: &build
  context: ../..
  dockerfile: docker/Dockerfile
  args:
    BASE: ${QVT_BASE:-debian:bookworm-slim}

services:
  qvtd:
    build: {<<: *build, target: server}
    image: qvt:${QVT_TAG:-latest}
    # The tracker asks for no token, so its ports are published on loopback only.
    command: --insecure
    # The tracker refuses other host names, so that no web page can reach it under its own name. IP addresses and localhost pass.
    environment:
      QVT_HTTP_HOST: ${QVT_HTTP_HOST:-qvtd,host.docker.internal}
    ports:
      - "127.0.0.1:${QVT_GRPC_PORT:-7070}:7070"
      - "127.0.0.1:${QVT_HTTP_PORT:-7080}:7080"
    volumes: ["tracker:/var/lib/qvt"]

  orders:
    build: {<<: *build, target: silo}
    image: qvt-silo:${QVT_TAG:-latest}
    entrypoint: orders_silo
    scale: 3
    # The tracker has no TLS. Without QVT_CLIENT_TLS, a client with a token would refuse to start.
    environment: {QVT_ENDPOINTS: "qvtd:7070", QVT_CLIENT_TLS: "false", QVT_SERVICE: orders}
    depends_on: [qvtd]
    stop_grace_period: 90s

  caller:
    image: qvt-silo:${QVT_TAG:-latest}
    pull_policy: never
    entrypoint: orders_caller
    # The caller has no handler for SIGTERM, so it would ignore that signal as process 1.
    init: true
    environment: {QVT_ENDPOINTS: "qvtd:7070", QVT_CLIENT_TLS: "false"}
    depends_on: [orders]

volumes:
  tracker:
