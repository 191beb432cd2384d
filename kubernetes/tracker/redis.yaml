# One Redis that writes every change to its volume before it acknowledges it.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis}
spec:
  serviceName: redis
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      automountServiceAccountToken: false
      containers:
        - name: redis
          image: qvt-redis
          command:
            - sh
            - -c
            # The settings come on stdin, so that the password is in no list of processes. Nobody can log in as `default`. It keeps
            # its rights nevertheless, because Redis 7.0 needs them to load its file, and would else start without the data.
            - |
              exec redis-server - <<SETTINGS
              include /etc/qvt/redis.conf
              min-replicas-to-write 0
              user default off ~* &* +@all
              user qvt on >$(cat /etc/secret/password) ~{qvt:*}:* ~qvt:clusters &{qvt:*}:events \
                +@read +@write +@connection +@scripting -@dangerous -function -scan -randomkey -script +script|load +publish +time +role +wait +info +config|get
              SETTINGS
          ports: [{name: redis, containerPort: 6379}]
          readinessProbe: {exec: {command: [sh, -c, 'redis-cli ping | grep -q NOAUTH']}, periodSeconds: 2, timeoutSeconds: 2}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 1Gi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: redis, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 2Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  clusterIP: None
  selector: {app: redis}
  ports: [{name: redis, port: 6379}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: redis}
spec:
  podSelector: {matchLabels: {app: redis}}
  ingress:
    - from: [{podSelector: {matchLabels: {app: qvtd}}}]
      ports: [{port: 6379}]
