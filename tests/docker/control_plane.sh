#!/usr/bin/env bash
# Runs etcd, the API server of Kubernetes, and its controllers. It makes the file "ready" in the folder when the API server answers.
# usage: control_plane.sh FOLDER ADDRESS API-PORT ETCD-PORT ETCD-PEER-PORT [MORE-CONTROLLERS]    It writes the file that KUBECONFIG names.
set -euo pipefail
cd "$1"
address=$2 port=$3 etcd=http://127.0.0.1:$4 etcd_peer=http://127.0.0.1:$5

kubectl config set-cluster test --server="https://127.0.0.1:$port" --certificate-authority="$PWD/api.crt"
kubectl config set-credentials test --client-certificate="$PWD/api.crt" --client-key="$PWD/api.key"
kubectl config set-context test --cluster=test --user=test
kubectl config use-context test
etcd --data-dir="${TMPDIR:-/tmp}/etcd" --unsafe-no-fsync --log-level=error --listen-client-urls="$etcd" \
    --advertise-client-urls="$etcd" --listen-peer-urls="$etcd_peer" &
kube-apiserver --etcd-servers="$etcd" --bind-address="$address" --secure-port="$port" --authorization-mode=RBAC \
    --advertise-address=127.0.0.1 --endpoint-reconciler-type=none --service-cluster-ip-range=10.96.0.0/24 \
    --tls-cert-file=api.crt --tls-private-key-file=api.key --client-ca-file=api.crt \
    --service-account-issuer=test --service-account-key-file=api.key --service-account-signing-key-file=api.key &
until kubectl get --raw /readyz; do sleep 0.5; done
touch ready
exec kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 --kube-api-qps=200 \
    --horizontal-pod-autoscaler-sync-period=1s --horizontal-pod-autoscaler-downscale-stabilization=15s \
    --controllers="deployment,replicaset,statefulset,disruption,serviceaccount,endpointslice${6:+,$6}"
