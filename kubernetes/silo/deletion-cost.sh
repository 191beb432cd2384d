#!/usr/bin/env bash
# Runs in a pod, and keeps the deletion cost of the silos' pods in step with the tracker. A silo's id is the name of its pod.
set -uo pipefail

if [[ $# != 3 || ! $3 =~ ^[1-9][0-9]*$ ]]; then
    echo "usage: $0 LABEL-SELECTOR QVT-CLUSTER PAUSE-SECONDS" >&2
    exit 2
fi
selector=$1 cluster=$2 pause_s=$3
account=/var/run/secrets/kubernetes.io/serviceaccount
pods=https://kubernetes.default.svc:$KUBERNETES_SERVICE_PORT/api/v1/namespaces/$(<$account/namespace)/pods

# The token comes on stdin, so that it is in no list of processes.
ask_kubernetes() {
    echo "Authorization: Bearer $(<$account/token)" |
        curl --silent --show-error --fail --max-time 10 --cacert $account/ca.crt --header @- "$@"
}

read_state() {
    qvtctl silo list --cluster "$cluster" --output json &&
        qvtctl drain list --cluster "$cluster" --output json &&
        ask_kubernetes --get --data-urlencode "labelSelector=$selector" --data resourceVersion=0 "$pods" \
            --header 'Accept: application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1'
}

set_costs() {
    local state pod patch
    state=$(read_state) || return # the costs stay as they are
    echo "$state" | jq --null-input --raw-output --from-file "${0%.sh}.jq" | while read -r pod patch; do
        ask_kubernetes --request PATCH --header 'Content-Type: application/merge-patch+json' --data "$patch" \
            --output /dev/null "$pods/$pod" && echo "$pod $patch"
    done
}

trap 'exit 0' TERM INT
while true; do
    set_costs
    sleep "$pause_s" &
    wait
done
