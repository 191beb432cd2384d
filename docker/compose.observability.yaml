# Adds Prometheus and Grafana. Name this file after compose.yaml or compose.ha.yaml:
#
#   docker compose -p qvt -f docker/compose.yaml -f docker/compose.observability.yaml up --build -d
#
# Grafana is at http://127.0.0.1:3000 with the dashboard "qvt"; Prometheus, with the alerts, at http://127.0.0.1:9090.
services:
  prometheus:
    image: ${QVT_PROMETHEUS_IMAGE:-prom/prometheus:v2.53.4}
    command:
      - --config.file=/etc/prometheus/prometheus.yaml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=7d
    ports:
      - "127.0.0.1:${QVT_PROMETHEUS_PORT:-9090}:9090"
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - prometheus:/prometheus
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped

  grafana:
    image: ${QVT_GRAFANA_IMAGE:-grafana/grafana:11.6.0}
    environment:
      # Whoever reaches the port may read, and nobody may change anything, so there is no password.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/qvt.json
    ports:
      - "127.0.0.1:${QVT_GRAFANA_PORT:-3000}:3000"
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro
    depends_on: [prometheus]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped

volumes:
  prometheus:
