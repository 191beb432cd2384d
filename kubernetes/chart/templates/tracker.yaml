{{- $sqlite := eq .Values.store "sqlite" }}
{{- $name := include "qvt.name" . }}
{{- $selector := include "qvt.selector" . }}
{{- $http := empty .Values.tls.secret | ternary "http" "https" }}
{{- $replicas := kindIs "invalid" .Values.replicas | ternary (ternary 1 3 $sqlite) .Values.replicas }}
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
      labels: {{ $selector }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      securityContext: {runAsNonRoot: true, runAsUser: 10070, runAsGroup: 10070, fsGroup: 10070, seccompProfile: {type: RuntimeDefault}}
      {{- if not $sqlite }}
      topologySpreadConstraints:
        - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {{ $selector }}}}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      containers:
        - name: qvtd
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          args:
            {{- include "qvt.args" . | trim | nindent 12 }}
          {{- with .Values.redis.urlKey }}
          env:
            - {name: QVT_STORE, valueFrom: {secretKeyRef: {name: {{ quote $.Values.redis.secret }}, key: {{ quote . }}}}}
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
      volumes:
        {{- range $volume, $secret := $secrets }}{{ if $secret }}
        - {name: {{ $volume }}, secret: {secretName: {{ quote $secret }}, defaultMode: 0440}}
        {{- end }}{{ end }}
        {{- if $sqlite }}
        - {name: data, persistentVolumeClaim: {claimName: {{ .Values.sqlite.existingClaim | default $name | quote }}}}
        {{- end }}
---
# Headless: clients get the address of every ready tracker, and go to the next one by themselves.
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
