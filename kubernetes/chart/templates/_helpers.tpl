{{- define "qvt.name" -}}
{{ .Values.name | default .Release.Name }}
{{- end }}

{{- define "qvt.host" -}}
{{ include "qvt.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "qvt.selector" -}}
{{ dict "app" (include "qvt.name" .) | toJson }}
{{- end }}

{{- /* The name, the namespace and the labels of an object. It takes a list: the root context, and more labels. */}}
{{- define "qvt.metadata" -}}
{{- $root := first . -}}
{{- $name := include "qvt.name" $root -}}
{{- $labels := dict "app" $name "app.kubernetes.io/name" $root.Chart.Name "app.kubernetes.io/instance" $root.Release.Name -}}
name: {{ quote $name }}
  namespace: {{ quote $root.Release.Namespace }}
  labels: {{ merge (dict) (last . | default dict) $labels | toJson }}
{{- end }}

{{- /* The arguments of qvtd, as a YAML list. */}}
{{- define "qvt.args" -}}
{{- $flags := dict "log-format" "json" }}
{{- if eq .Values.store "sqlite" }}
  {{- $_ := set $flags "store" "sqlite:/var/lib/qvt/qvt.db" }}
{{- else }}
  {{- /* In the place of a preStop hook: a tracker serves on while its address leaves the service. */}}
  {{- $_ := set $flags "lame-duck" "5s" }}
  {{- with .Values.redis }}
    {{- if .url }}{{ $_ := set $flags "store" .url }}{{ end }}
    {{- if and .secret .passwordKey }}{{ $_ := set $flags "redis-password-file" (print "/etc/qvt/redis/" .passwordKey) }}{{ end }}
  {{- end }}
{{- end }}
{{- if .Values.tls.secret }}
  {{- $_ := set $flags "tls-cert" "/etc/qvt/tls/tls.crt" }}
  {{- $_ := set $flags "tls-key" "/etc/qvt/tls/tls.key" }}
{{- end }}
{{- if .Values.auth.secret }}{{ $_ := set $flags "auth-file" "/etc/qvt/auth/credentials" }}{{ end }}
{{- if .Values.insecure }}{{ $_ := set $flags "insecure" "true" }}{{ end }}
{{- range $flag, $value := .Values.settings }}
  {{- /* Without toJson, Helm would print 1000000 as 1e+06. */}}
  {{- $_ := set $flags $flag (kindIs "string" $value | ternary $value (toJson $value)) }}
{{- end }}
{{- range $flag, $value := $flags }}
{{- /* Kubernetes would replace $(NAME) by a variable. It reads $$ as $. */}}
- {{ printf "--%s=%s" $flag $value | replace "$" "$$" | quote }}
{{- end }}
{{- end }}
