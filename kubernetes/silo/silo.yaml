apiVersion: apps/v1
kind: Deployment
metadata: {name: orders}
spec:
  replicas: 4
  progressDeadlineSeconds: 172800 # longer than a whole rollout with its pauses, because new pods wait for these
  strategy:
    rollingUpdate: {maxSurge: 100%, maxUnavailable: 0} # with keepCurrent in the policy, all old pods stay until a rollout ends
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 150 # preStop, and 60 s after SIGTERM for the actors that are left
      containers:
        - name: orders
          image: qvt-silo
          command: [example_silo, $(SILO_ID), "11111", $(POD_IP)]
          ports: [{name: actors, containerPort: 11111}]
          env:
            - {name: SILO_ID, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: QVT_SERVICE, value: orders}
            - {name: QVT_BUILD, valueFrom: {fieldRef: {fieldPath: "metadata.labels['pod-template-hash']"}}}
          envFrom: [{configMapRef: {name: tracker}}]
          # A liveness probe must not ask the tracker, or an outage of the tracker would restart every silo.
          readinessProbe:
            exec: {command: [qvtctl, silo, ready, --remember=/dev/shm/qvt-ready, --timeout=3s]}
            periodSeconds: 5
            timeoutSeconds: 10 # well above --timeout, or trackers that hang would make the probe fail
          lifecycle:
            # The pod ends in any case, so the first command drains it without the queue. The second one waits until it is empty.
            preStop:
              exec: {command: [sh, -c, 'qvtctl silo drain "$SILO_ID" --why "the pod ends" && timeout 75 qvtctl silo drain "$SILO_ID" --wait']}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 256Mi}
          volumeMounts: [{name: qvt, mountPath: /etc/qvt}]
      volumes: [{name: qvt, secret: {secretName: qvt-orders, defaultMode: 0440}}]
---
apiVersion: v1
kind: Service
metadata: {name: orders}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the tracker decides who gets calls; readiness only paces the Deployment
  selector: {app: orders}
  ports: [{name: actors, port: 11111}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: orders}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: IfHealthyBudget # not AlwaysAllow, because pods that are not ready may serve actors
  selector: {matchLabels: {app: orders}}
