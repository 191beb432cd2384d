{{- define "qvt.name" -}}
{{ .Values.name | default .Release.Name }}
{{- end }}

{{- /* The service with a cluster IP. Its name fits into 63 characters, because checks.yaml allows 52 for qvt.name. */}}
{{- define "qvt.stableName" -}}
{{ include "qvt.name" . }}-stable
{{- end }}

{{- define "qvt.host" -}}
{{ include "qvt.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "qvt.selector" -}}
{{ dict "app" (include "qvt.name" .) | toJson }}
{{- end }}

{{- define "qvt.tag" -}}
{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- /* The labels of an object or a pod, as JSON. It takes a list: the root context, and more labels. */}}
{{- define "qvt.labels" -}}
{{- $root := first . -}}
{{- /* A tag may end with a digest, and may be longer than the value of a label. */}}
{{- $version := include "qvt.tag" $root | splitList "@" | first | trunc 63 | trimAll "-_." -}}
{{- $recommended := dict
  "app.kubernetes.io/name" $root.Chart.Name
  "app.kubernetes.io/instance" $root.Release.Name
  "app.kubernetes.io/version" $version
  "app.kubernetes.io/component" "tracker"
  "app.kubernetes.io/managed-by" $root.Release.Service -}}
{{- merge (include "qvt.selector" $root | fromJson) (last . | default dict) ($root.Values.commonLabels | default dict) $recommended | toJson }}
{{- end }}

{{- /* The name, the namespace and the labels of an object. It takes the same list. */}}
{{- define "qvt.metadata" -}}
name: {{ include "qvt.name" (first .) | quote }}
  namespace: {{ (first .).Release.Namespace | quote }}
  labels: {{ include "qvt.labels" . }}
{{- end }}

{{- /* Lays the user's fields over the chart's, and prints JSON. It takes a list of both. A null removes a field.
       The chart's fields are not in values.yaml, because `helm upgrade --reuse-values` does not read that file. */}}
{{- define "qvt.overlay" -}}
{{- $fields := first . }}
{{- range $name, $value := last . }}
  {{- if kindIs "invalid" $value }}{{ $_ := unset $fields $name }}{{ else }}{{ $_ := set $fields $name $value }}{{ end }}
{{- end }}
{{- toJson $fields }}
{{- end }}

{{- /* The image names the user. The group lets it read the secrets and write the volume. OpenShift chooses both itself. */}}
{{- define "qvt.podSecurityContext" -}}
{{- $fields := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}{{ $_ := set $fields "fsGroup" 10070 }}{{ end }}
{{- include "qvt.overlay" (list $fields .Values.podSecurityContext) }}
{{- end }}

{{- define "qvt.securityContext" -}}
{{- $fields := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- include "qvt.overlay" (list $fields .Values.securityContext) }}
{{- end }}

{{- /* The arguments of qvtd, as a YAML list. */}}
{{- define "qvt.args" -}}
{{- /* [::] takes IPv6 and IPv4, and also works on a node without IPv6. */}}
{{- $flags := dict "log-format" "json" "grpc-listen" "[::]:7070" "http-listen" "[::]:7080" }}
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
