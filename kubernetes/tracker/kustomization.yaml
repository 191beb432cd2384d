# Three trackers with TLS and tokens, and their Redis. docs/reference/chart.md says how to apply this.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: qvt
resources: [namespace.yaml, redis.yaml, tracker.yaml]
components: [../unprivileged]
images:
  - {name: qvt, newName: qvt, newTag: 0.11.0}
  - {name: qvt-redis, newName: qvt-redis, newTag: 0.11.0}
