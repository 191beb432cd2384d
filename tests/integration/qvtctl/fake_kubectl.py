"""A script that stands in for kubectl in tests of `qvtctl release kubernetes`."""

# The Deployment is in the context `live` and the namespace `web`. It has build a, then b, and a again after an undo.
# Each undo runs the next line of the file `undos`.
KUBECTL = r"""#!/bin/sh
read -r context namespace <kubeconfig
while :; do
    case $1 in --context) context=$2 ;; --namespace) namespace=$2 ;; *) break ;; esac
    shift 2
done
[ "$context $namespace" = "live web" ] || { echo "$1 in $context $namespace" >>calls; exit 1; }

[ -e undone ] && revision=3 revision_of_a=3 || revision=2 revision_of_a=1
case "$1 $2" in
"config current-context") echo "$context" ;;
"get replicasets") echo "[{owner: shop, revision: $revision_of_a, build: a}, {owner: shop, revision: 2, build: b}]" ;;
"get deployment") cat <<END ;;
metadata: {namespace: web, generation: 1, annotations: {deployment.kubernetes.io/revision: $revision}}
status: {observedGeneration: 1, replicas: 1, updatedReplicas: 1, availableReplicas: 1}
spec:
  replicas: 1
  template: {spec: {containers: [{env: [{valueFrom: {fieldRef: {fieldPath: "metadata.labels['pod-template-hash']"}}}]}]}}
END
"rollout undo") echo "undo to $6" >>calls; next=$(head -n 1 undos); sed -i 1d undos; eval "$next" ;;
esac
"""
