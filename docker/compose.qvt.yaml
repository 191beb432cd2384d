# The three services that qvt adds to your Compose project. docs/tasks/compose.md has the whole recipe.
# Copy this file beside your compose.yaml, remove the ports of your service there, and add this line:
#
#   include: [{path: compose.qvt.yaml, env_file: qvt.env}]
#
# For a service `shop` that had the ports "8000:8080", qvt.env has three lines:
#
#   QVT_APP=shop
#   QVT_APP_PORT=8080
#   QVT_PUBLISH=8000
#
# qvt.env may also set each variable that has a default below.
x-qvt: &qvt
  image: qvt-any:${QVT_TAG:-latest}
  # You build qvt's images yourself, so `docker compose pull` must skip them.
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped

services:
  # The proxy passes each request to a build. It listens on the same port as your service.
  # [::] takes IPv4 and IPv6, and also works on a host without IPv6.
  # Other containers should call it by its container's name, PROJECT-qvt-proxy-1, because each project has a qvt-proxy.
  qvt-proxy:
    <<: *qvt
    command: >-
      qvtctl route haproxy ${QVT_APP:?set it in qvt.env to the name of your service}
      --run --listen [::]:${QVT_APP_PORT:?set it in qvt.env to the port inside your container}
      --state /var/lib/qvt/routes ${QVT_PROXY_FLAGS:---cookie visitor}
    # The tracker has no TLS. Without QVT_CLIENT_TLS, a proxy or an agent with a token would refuse to start.
    environment: {QVT_ENDPOINTS: "qvt-tracker:7070", QVT_CLIENT_TLS: "false"}
    ports:
      - "${QVT_PUBLISH:?set it in qvt.env to the address that your service published, such as 127.0.0.1:8000}:${QVT_APP_PORT:-}"
    networks: ["${QVT_APP_NETWORK:-default}", qvt-control]
    volumes: ["qvt-routes:/var/lib/qvt"]
    tmpfs: [/tmp]

  # The agent tells the tracker which containers your service has. It only reads from Docker, and opens no port.
  qvt-agent:
    <<: *qvt
    command: qvtctl agent compose ${QVT_APP:-}:${QVT_APP_PORT:-} ${QVT_AGENT_FLAGS:-}
    environment: {QVT_ENDPOINTS: "qvt-tracker:7070", QVT_CLIENT_TLS: "false"}
    networks: ["${QVT_APP_NETWORK:-default}", qvt-control]
    # Root owns the socket. The socket's group would do too, but its number differs between hosts.
    user: "0:0"
    volumes:
      # Docker's socket is as powerful as root on the host. read_only protects the file, and limits no request.
      - type: bind
        source: ${QVT_DOCKER_SOCKET:-/var/run/docker.sock}
        target: /var/run/docker.sock
        read_only: true
        bind: {create_host_path: false}

  # The tracker decides which build serves. It asks for no token, so only the proxy, the agent and the host may reach it.
  qvt-tracker:
    <<: *qvt
    image: qvt:${QVT_TAG:-latest}
    command: --insecure
    # The tracker refuses other host names, so that no web page can reach it under its own name. IP addresses and localhost pass.
    environment:
      QVT_HTTP_HOST: ${QVT_HTTP_HOST:-qvt-tracker,host.docker.internal}
    ports:
      - "127.0.0.1:${QVT_GRPC_PORT:-7070}:7070"
      - "127.0.0.1:${QVT_HTTP_PORT:-7080}:7080"
    networks: [qvt-control]
    volumes: ["qvt-tracker:/var/lib/qvt"]
    stop_grace_period: 30s

networks:
  qvt-control:

volumes:
  qvt-routes:
  qvt-tracker:
