# docs/tasks/kubernetes-trackers.md says how to install this chart. All secrets must be in the namespace of the release.

name: "" # of the objects, and with -stable of the service for clients; if empty, the name of the release

image:
  repository: qvt
  tag: "" # if empty, the version of the chart
  pullPolicy: "" # Always, IfNotPresent or Never; if empty, Kubernetes chooses
  pullSecrets: [] # names of secrets

store: sqlite # or redis
replicas: null # if null, 1 with SQLite and 3 with Redis

sqlite:
  size: 2Gi
  storageClass: "" # if empty, the default class
  existingClaim: "" # if set, the chart makes no claim of its own

redis:
  url: "" # without the password, such as rediss://qvt:@redis.example:6379
  secret: "" # its keys become files in /etc/qvt/redis
  passwordKey: password # empty if the secret has no such key
  urlKey: "" # the key that has the URL, in the place of `url`

tls:
  secret: qvtd-tls # has tls.crt and tls.key; its keys become files in /etc/qvt/tls
auth:
  secret: qvtd-credentials # has the file of credentials in the key `credentials`
insecure: false # must be true if tls.secret or auth.secret is empty

settings: {} # flags of qvtd, such as `log-level: debug`

resources:
  requests: {cpu: 100m, memory: 128Mi}
  limits: {memory: 1Gi}
terminationGracePeriodSeconds: 30 # more than lame-duck and drain-grace together
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: [] # if empty, trackers with Redis spread over the nodes
priorityClassName: ""

commonLabels: {} # of all objects and pods
podLabels: {}
podAnnotations: {}

# Your fields replace the chart's fields of the same name, and null removes one.
podSecurityContext: {} # the chart sets runAsNonRoot, seccompProfile and, except on OpenShift, fsGroup
securityContext: {} # the chart sets allowPrivilegeEscalation, readOnlyRootFilesystem and capabilities

serviceAccount:
  create: false
  name: "" # if empty, the name of the other objects with `create`, and else the namespace's default account
  annotations: {}
  automount: false # qvtd does not use the Kubernetes API

# Lists as in the specification of a pod.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

serviceMonitor:
  enabled: false
  labels: {} # those by which your Prometheus selects it
  secret: qvt-prometheus # has `token`, of a reader of all clusters, and `ca.crt`, which has signed tls.crt
  serverName: "" # a name in tls.crt; if empty, NAME.NAMESPACE.svc

prometheusRule:
  enabled: false
  labels: {}
