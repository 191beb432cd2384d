# One tracker. Its database is in a volume, and its ports are on this machine's loopback.
#
#   docker compose -p qvt -f docker/compose.yaml up --build -d        then: curl localhost:7080/v1/status
#
# QVT_GRPC_PORT and QVT_HTTP_PORT choose other ports. QVT_BASE names another Debian 12 image as the base.
services:
  qvtd:
    build:
      context: ..
      dockerfile: docker/Dockerfile
      target: server
      args:
        BASE: ${QVT_BASE:-debian:bookworm-slim}
        VERSION: ${QVT_VERSION:-0.11.0}
        REVISION: ${QVT_REVISION:-unknown}
    image: qvt:${QVT_TAG:-latest}
    # There is no TLS and no --auth-file, so whoever reaches the ports may do everything. Only this machine and the
    # containers of this network can reach them. To serve others, use certificates and tokens (docs/tasks/secure.md).
    command: ["--insecure"]
    # The tracker refuses other host names, so that no web page can reach it under its own name. IP addresses and localhost pass.
    environment:
      QVT_HTTP_HOST: ${QVT_HTTP_HOST:-qvtd,host.docker.internal}
    ports:
      - "127.0.0.1:${QVT_GRPC_PORT:-7070}:7070"
      - "127.0.0.1:${QVT_HTTP_PORT:-7080}:7080"
    volumes:
      - data:/var/lib/qvt
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    stop_grace_period: 30s
    mem_limit: 1g

volumes:
  data:
