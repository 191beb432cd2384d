# An ordinary HTTP service (examples/any) behind HAProxy, with the tracker of compose.yaml. docs/tasks/keep-state.md explains it.
#
#   alias any='docker compose -p qvt -f docker/compose.yaml -f docker/compose.any.yaml'
#   any up --build -d                                   then, after 30 s: curl -X POST localhost:8000/orders/ann
#   any up -d v2                                         the tracker starts a rollout of the good build
#   any exec router qvtctl rollout wait orders v2
#   any stop v1                                          its silos drain first
#   any logs load | grep -c failed                       0
#   any up -d v3                                         the tracker rolls the bad build back
#   any exec router qvtctl rollout wait orders v3
#
# `site` is a service without state, so its proxy has checks and a fallback:
#
#   any up -d site site-router                           then: curl localhost:8001
#   any stop qvtd; any restart site-router               the site still answers
#
# QVT_PROXY_PORT and QVT_SITE_PORT choose other ports. With a secured tracker, give the routers QVT_TOKEN with the role proxy.
x-any: &any
  image: qvt-any:${QVT_TAG:-latest}
  pull_policy: never
  environment:
    QVT_ENDPOINTS: qvtd:7070
    # The tracker has no TLS. Without this variable, a client with a token would refuse to start.
    QVT_CLIENT_TLS: "false"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-silo: &silo
  <<: *any
  entrypoint: >-
    qvtctl silo run --port 8080 --service orders --ttl 6s --drain-timeout 5m --homed
    --give http://localhost:8080/slots/{slot} --take http://localhost:8080/slots/{slot}
  restart: on-failure
  stop_grace_period: 310s

x-router: &router
  <<: *any
  healthcheck: {test: [CMD, curl, -sf, "127.0.0.1:8404/healthz"], interval: 2s, start_period: 60s}
  volumes: [/var/lib/qvt]
  tmpfs: [/tmp]
  restart: on-failure
  stop_grace_period: 35s

services:
  v1:
    <<: *silo
    depends_on: [router]
    command: --build v1 -- python3 /examples/any/orders.py 0.0.0.0 8080 v1
    scale: 3
  v2:
    <<: *silo
    command: --build v2 -- python3 /examples/any/orders.py 0.0.0.0 8080 v2
    scale: 3
    profiles: [releases]
  v3:
    <<: *silo
    command: --build v3 -- python3 /examples/any/orders.py 0.0.0.0 8080 v3 errors
    scale: 2
    profiles: [releases]

  # Only one silo has the state of an order, so no other silo or fallback may answer for it.
  # This service builds the image of all. Those that start with it depend on it, so that Compose 1 builds the image first.
  router:
    <<: *router
    build:
      context: ..
      dockerfile: docker/Dockerfile
      target: any
      args:
        BASE: ${QVT_BASE:-debian:bookworm-slim}
    command: >-
      qvtctl route haproxy orders --run --listen 0.0.0.0:8000 --path-segment 2
      --state /var/lib/qvt/routes --status-listen 0.0.0.0:8404 --access-log -
    ports:
      - "127.0.0.1:${QVT_PROXY_PORT:-8000}:8000"

  # Give a new build another name in this file. Let --fallback name it only when its rollout has completed.
  site:
    <<: *silo
    entrypoint: qvtctl silo run --port 8080 --service site --build v1 --
    command: python3 -m http.server -d /examples/any 8080
    scale: 2
    profiles: [site]
  site-router:
    <<: *router
    command: >-
      qvtctl route haproxy site --run --listen 0.0.0.0:8000 --cookie visitor --check-path / --fallback site:8080
      --state /var/lib/qvt/routes --status-listen 0.0.0.0:8404 --access-log -
    ports:
      - "127.0.0.1:${QVT_SITE_PORT:-8001}:8000"
    profiles: [site]

  load:
    <<: *any
    depends_on: [router]
    command:
      - sh
      - -ec
      - |
        until curl -sf -X POST router:8000/orders/first; do sleep 1; done
        qvtctl apply -f /examples/any/policy.yaml
        exec /examples/any/load.py http://router:8000
    stdin_open: true
    init: true
