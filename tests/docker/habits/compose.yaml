# A user's file before qvt. test_habits.py changes it as the manual says.
x-app: &app
  image: shop:1
  pull_policy: never
  env_file: .env
  secrets: [key]
  volumes: ["uploads:/uploads"]
  restart: unless-stopped

services:
  shop:
    <<: *app
    build:
      context: .
      args: {BASE: "qvt-any:${QVT_TAG}", VERSION: "${VERSION:-1}"}
    ports: ["8000:8080"]
    healthcheck: {test: [CMD, curl, -sf, "127.0.0.1:8080"], interval: 2s, start_period: 2m}
    depends_on:
      migrate: {condition: service_completed_successfully}
  worker:
    <<: *app
    command: worker
    depends_on:
      shop: {condition: service_healthy}
  migrate:
    <<: *app
    command: migrate
    restart: "no"
    depends_on:
      db: {condition: service_healthy}
  db:
    image: qvt-any:${QVT_TAG}
    pull_policy: never
    command: python3 -m http.server -d /srv 5432
    stop_signal: SIGKILL
    healthcheck: {test: [CMD, curl, -sf, "127.0.0.1:5432"], interval: 2s, start_period: 2m}
    restart: unless-stopped

secrets:
  key: {environment: KEY}

volumes:
  uploads:
