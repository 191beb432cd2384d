# Tells Kubernetes which silos to remove first. It is a pod of its own, so that silos need no right in Kubernetes.
apiVersion: apps/v1
kind: Deployment
metadata: {name: deletion-cost}
spec:
  selector: {matchLabels: {app: deletion-cost}}
  template:
    metadata: {labels: {app: deletion-cost}}
    spec:
      serviceAccountName: deletion-cost
      containers:
        - name: deletion-cost
          image: qvt-tools
          command: [bash, /scripts/deletion-cost.sh, app=orders, default, "5"]
          envFrom: [{configMapRef: {name: tracker}}]
          resources:
            requests: {cpu: 20m, memory: 32Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: qvt, mountPath: /etc/qvt}
            - {name: scripts, mountPath: /scripts}
      volumes:
        - {name: qvt, secret: {secretName: qvt-deletion-cost, defaultMode: 0440}}
        - {name: scripts, configMap: {name: deletion-cost}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: deletion-cost}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: deletion-cost}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: deletion-cost}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: deletion-cost}
subjects: [{kind: ServiceAccount, name: deletion-cost}]
