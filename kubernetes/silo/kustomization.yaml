# The silos of examples/silo. Copy this for your own silos. docs/reference/chart.md says what to change.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
resources: [namespace.yaml, silo.yaml, deletion-cost.yaml]
components: [../unprivileged]
images:
  - {name: qvt-silo, newName: qvt-silo, newTag: 0.11.0}
  - {name: qvt-tools, newName: qvt-tools, newTag: 0.11.0}
configMapGenerator:
  - name: tracker # for libqvt and qvtctl
    literals:
      - QVT_ENDPOINTS=qvtd-stable.qvt.svc:7070
      - QVT_CLIENT_TLS_SERVER_NAME=qvtd.qvt.svc # needed only if the certificate lacks the name qvtd-stable
      - QVT_CLIENT_TLS_CA=/etc/qvt/ca.crt
      - QVT_TOKEN_FILE=/etc/qvt/token
  - name: deletion-cost
    files: [deletion-cost.sh, deletion-cost.jq]
