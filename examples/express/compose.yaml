# The service, its caller and a tracker. docs/start/node.md has the commands.
services:
  pricing:
    build: .
    image: pricing
    command: qvtctl silo run --service pricing --port 8000 -- node pricing.js
    scale: 2
    environment:
      PRICE: ${PRICE}
      HOST: 0.0.0.0
      QVT_ENDPOINTS: qvtd:7070
      QVT_BUILD:                # no value, because the release sets it
    profiles: [released]        # so a plain `up -d` does not replace the containers
    stop_grace_period: 90s      # Docker's default of 10 s is too short for the drain
    depends_on: [qvtd]
    restart: unless-stopped
  shop:
    build: .
    command: node shop.js
    init: true                  # the shop has no handler for SIGTERM
    environment: {QVT_ENDPOINTS: "qvtd:7070"}
    restart: unless-stopped
  qvtd:
    image: qvt:latest
    pull_policy: never          # you build this image yourself
    command: --insecure
    environment: {QVT_HTTP_HOST: qvtd}    # no web page can reach it under another name
    ports: ["127.0.0.1:7070:7070", "127.0.0.1:7080:7080"]
    volumes: ["tracker:/var/lib/qvt"]
    restart: unless-stopped
volumes:
  tracker:
