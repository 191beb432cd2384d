{{- $sqlite := eq .Values.store "sqlite" }}
{{- $name := include "qvt.name" . }}
{{- $selector := include "qvt.selector" . }}
{{- $http := empty .Values.tls.secret | ternary "http" "https" }}
{{- $replicas := kindIs "invalid" .Values.replicas | ternary (ternary 1 3 $sqlite) .Values.replicas }}
{{- $account := .Values.serviceAccount | default dict }}
{{- $accountName := $account.name | default (empty $account.create | ternary "" $name) }}
{{- $secrets := dict "tls" .Values.tls.secret "auth" .Values.auth.secret "redis" .Values.redis.secret -}}
apiVersion: apps/v1
kind: {{ ternary "StatefulSet" "Deployment" $sqlite }}
metadata:
  {{ include "qvt.metadata" (list . dict) }}
spec:
  replicas: {{ int $replicas }}
  {{- if $sqlite }}
  # A StatefulSet starts a pod only when the previous one has ended, also after an eviction. So two pods never use the file.
  serviceName: {{ quote $name }}
  podManagementPolicy: Parallel # so that an upgrade also replaces a pod that never became ready
  {{- else }}
  minReadySeconds: 5 # clients find one tracker again before the next one stops
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  {{- end }}
  selector: {matchLabels: {{ $selector }}}
  template:
    metadata:
      labels: {{ include "qvt.labels" (list . .Values.podLabels) }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- with $accountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: {{ $account.automount | default false }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      securityContext: {{ include "qvt.podSecurityContext" . }}
      {{- if not (or $sqlite .Values.topologySpreadConstraints) }}
      topologySpreadConstraints:
        - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {{ $selector }}}}
      {{- end }}
      {{- range $field := list "affinity" "nodeSelector" "priorityClassName" "tolerations" "topologySpreadConstraints" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      containers:
        - name: qvtd
          image: {{ printf "%s:%s" .Values.image.repository (include "qvt.tag" .) | quote }}
          {{- with .Values.image.pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          securityContext: {{ include "qvt.securityContext" . }}
          args:
            {{- include "qvt.args" . | trim | nindent 12 }}
          {{- if or .Values.redis.urlKey .Values.extraEnv }}
          env:
            {{- with .Values.redis.urlKey }}
            - {name: QVT_STORE, valueFrom: {secretKeyRef: {name: {{ quote $.Values.redis.secret }}, key: {{ quote . }}}}}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - {name: grpc, containerPort: 7070}
            - {name: {{ $http }}, containerPort: 7080}
          readinessProbe: {httpGet: {path: /readyz, port: {{ $http }}, scheme: {{ upper $http }}}, periodSeconds: 2, timeoutSeconds: 2}
          livenessProbe: {httpGet: {path: /healthz, port: {{ $http }}, scheme: {{ upper $http }}}, timeoutSeconds: 5}
          resources: {{ .Values.resources | default dict | toJson }}
          volumeMounts: # without subPath, because Kubernetes would not renew such a file
            {{- range $volume, $secret := $secrets }}{{ if $secret }}
            - {name: {{ $volume }}, mountPath: /etc/qvt/{{ $volume }}}
            {{- end }}{{ end }}
            {{- if $sqlite }}
            - {name: data, mountPath: /var/lib/qvt}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- range $volume, $secret := $secrets }}{{ if $secret }}
        - {name: {{ $volume }}, secret: {secretName: {{ quote $secret }}, defaultMode: 0440}}
        {{- end }}{{ end }}
        {{- if $sqlite }}
        - {name: data, persistentVolumeClaim: {claimName: {{ .Values.sqlite.existingClaim | default $name | quote }}}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
{{- if $account.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $accountName }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "qvt.labels" (list . dict) }}
  annotations: {{ $account.annotations | default dict | toJson }}
{{- end }}
---
# Headless: its name has the address of every ready tracker, and is unknown while none is ready.
apiVersion: v1
kind: Service
metadata:
  {{ include "qvt.metadata" (list . dict) }}
spec:
  clusterIP: None
  selector: {{ $selector }}
  ports:
    - {name: grpc, port: 7070}
    - {name: {{ $http }}, port: 7080}
---
# For clients. DNS knows this name also while no tracker is ready, so no cache keeps the answer that it is unknown.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "qvt.stableName" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "qvt.labels" (list . dict) }}
spec:
  selector: {{ $selector }}
  ports:
    - {name: grpc, port: 7070}
    - {name: {{ $http }}-api, port: 7080} # has another name than above, so that a ServiceMonitor finds each tracker once
{{- if not $sqlite }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{ include "qvt.metadata" (list . dict) }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ $selector }}}
{{- else if not .Values.sqlite.existingClaim }}
---
# Not a volumeClaimTemplate, because an upgrade could not change its size.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{ include "qvt.metadata" (list . dict) }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: {{ quote .Values.sqlite.size }}}}
  {{- with .Values.sqlite.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
{{- end }}
