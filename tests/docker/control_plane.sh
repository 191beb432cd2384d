#!/usr/bin/env bash
# Runs in a container of kubernetes_node.py: etcd, the API server of Kubernetes, and the controllers that make pods.
set -euo pipefail
cd /control

kubectl config set-cluster test --server=https://127.0.0.1:6443 --certificate-authority=/control/api.crt
kubectl config set-credentials test --client-certificate=/control/api.crt --client-key=/control/api.key
kubectl config set-context test --cluster=test --user=test
kubectl config use-context test
etcd --data-dir=/tmp/etcd --log-level=error &
kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address="$(hostname -i)" --authorization-mode=RBAC \
    --tls-cert-file=api.crt --tls-private-key-file=api.key --client-ca-file=api.crt --service-cluster-ip-range=10.96.0.0/24 \
    --service-account-issuer=test --service-account-key-file=api.key --service-account-signing-key-file=api.key &
until kubectl get --raw /readyz; do sleep 0.5; done
touch ready
exec kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 \
    --controllers=deployment,replicaset,statefulset,disruption,serviceaccount
