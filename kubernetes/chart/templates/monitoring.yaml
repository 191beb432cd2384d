{{- $monitor := .Values.serviceMonitor }}
{{- if $monitor.enabled }}
{{- $http := empty .Values.tls.secret | ternary "http" "https" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{ include "qvt.metadata" (list . $monitor.labels) }}
spec:
  selector: {matchLabels: {{ include "qvt.selector" . }}}
  endpoints:
    - port: {{ $http }}
      scheme: {{ $http }}
      # The alerts expect this interval and this job name.
      interval: 15s
      relabelings: [{action: replace, targetLabel: job, replacement: qvt}]
      {{- if .Values.tls.secret }}
      tlsConfig:
        ca: {secret: {name: {{ quote $monitor.secret }}, key: ca.crt}}
        serverName: {{ $monitor.serverName | default (include "qvt.host" .) | quote }}
      {{- end }}
      {{- if .Values.auth.secret }}
      authorization: {credentials: {name: {{ quote $monitor.secret }}, key: token}}
      {{- end }}
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{ include "qvt.metadata" (list . .Values.prometheusRule.labels) }}
spec:
  {{- .Files.Get "files/alerts.yaml" | trim | nindent 2 }}
{{- end }}
