apiVersion: apps/v1
kind: Deployment
metadata: {name: qvtd}
spec:
  replicas: 3
  minReadySeconds: 5 # clients find one tracker again before the next one stops
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector: {matchLabels: {app: qvtd}}
  template:
    metadata: {labels: {app: qvtd}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30 # more than --lame-duck and --drain-grace together
      topologySpreadConstraints:
        - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: qvtd}}}
      containers:
        - name: qvtd
          image: qvt
          args:
            - --grpc-listen=[::]:7070 # takes IPv6 and IPv4, and also works on a node without IPv6
            - --http-listen=[::]:7080
            - --store=redis://qvt:@redis:6379
            - --redis-password-file=/etc/qvt/redis/password
            - --tls-cert=/etc/qvt/tls/tls.crt
            - --tls-key=/etc/qvt/tls/tls.key
            - --auth-file=/etc/qvt/auth/credentials
            - --log-format=json
            - --lame-duck=5s # in the place of a preStop hook: it serves on while its address leaves the service
          ports:
            - {name: grpc, containerPort: 7070}
            - {name: https, containerPort: 7080}
          # Without Redis, a tracker stays ready, because it still answers finds.
          readinessProbe: {httpGet: {path: /readyz, port: https, scheme: HTTPS}, periodSeconds: 2, timeoutSeconds: 2}
          livenessProbe: {httpGet: {path: /healthz, port: https, scheme: HTTPS}, timeoutSeconds: 5}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 1Gi}
          volumeMounts: # without subPath, because Kubernetes would not renew such a file
            - {name: tls, mountPath: /etc/qvt/tls}
            - {name: auth, mountPath: /etc/qvt/auth}
            - {name: redis, mountPath: /etc/qvt/redis}
      volumes:
        - {name: tls, secret: {secretName: qvtd-tls, defaultMode: 0440}}
        - {name: auth, secret: {secretName: qvtd-credentials, defaultMode: 0440}}
        - {name: redis, secret: {secretName: redis, defaultMode: 0440}}
---
# Headless: its name has the address of every ready tracker, and is unknown while none is ready.
apiVersion: v1
kind: Service
metadata: {name: qvtd}
spec:
  clusterIP: None
  selector: {app: qvtd}
  ports:
    - {name: grpc, port: 7070}
    - {name: https, port: 7080}
---
# For clients. DNS knows this name also while no tracker is ready, so no cache keeps the answer that it is unknown.
apiVersion: v1
kind: Service
metadata: {name: qvtd-stable}
spec:
  selector: {app: qvtd}
  ports:
    - {name: grpc, port: 7070}
    - {name: https-api, port: 7080} # has another name than above, so that a ServiceMonitor finds each tracker once
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: qvtd}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: qvtd}}
