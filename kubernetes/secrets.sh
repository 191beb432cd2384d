#!/usr/bin/env bash
# Prints the secrets that the manifests and the chart need. It keeps the authority, the tokens and the password in FOLDER, and makes
# those that are missing there. The certificate of the trackers is new each time, and valid for a year. Needs openssl and qvtctl.
set -euo pipefail

if [[ $# != 1 || $1 = -* || -t 1 ]]; then
    echo "usage: $0 FOLDER | kubectl apply --server-side -f -" >&2
    exit 2
fi
umask 077
mkdir -p "$1"
cd "$1"

# $1: the name of its files; the rest is for openssl
make_certificate() {
    openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"
    openssl req -x509 -key "$1.key" -out "$1.crt" "${@:2}"
}

# $1: a service in the namespace qvt
names_of() {
    echo "DNS:$1.qvt.svc.cluster.local,DNS:$1.qvt.svc,DNS:$1.qvt,DNS:$1"
}

# $1: the name of the credential; the rest is for qvtctl
make_token() {
    local made
    [ ! -s "$1.token" ] || return 0
    made=$(qvtctl token new --name "$@")
    sed -n 's/^line *//p' <<<"$made" >>"$1.lines" # an earlier token stays valid until you delete its line
    sed -n 's/^token *//p' <<<"$made" >"$1.token"
}

# print_secret NAMESPACE NAME KEY=FILE...
print_secret() {
    local entry
    printf -- '---\napiVersion: v1\nkind: Secret\nmetadata: {namespace: %s, name: %s, labels: {holder: %s}}\ndata:\n' "$1" "$2" "$1"
    for entry in "${@:3}"; do
        echo "  ${entry%=*}: $(openssl base64 -A -in "${entry#*=}")"
    done
}

[ -s ca.crt ] || make_certificate ca -days 3650 -subj '/CN=qvt authority' -addext keyUsage=critical,keyCertSign
make_certificate tls -days 365 -subj /CN=qvtd -CA ca.crt -CAkey ca.key -addext basicConstraints=critical,CA:FALSE \
    -addext "subjectAltName=$(names_of qvtd),$(names_of qvtd-stable),DNS:localhost,IP:127.0.0.1"
[ -s redis.password ] || openssl rand -hex 32 >redis.password
make_token ops --role admin --cluster '*'
make_token orders --role silo --cluster default --silos 'orders-*' --types OrderActor,CartActor --services orders
make_token deletion-cost --role reader --cluster default
make_token prometheus --role reader --cluster '*'
cat ./*.lines >credentials

print_secret qvt qvtd-tls tls.crt=tls.crt tls.key=tls.key
print_secret qvt qvtd-credentials credentials=credentials
print_secret qvt redis password=redis.password
print_secret qvt qvt-prometheus ca.crt=ca.crt token=prometheus.token
print_secret shop qvt-orders ca.crt=ca.crt token=orders.token
print_secret shop qvt-deletion-cost ca.crt=ca.crt token=deletion-cost.token
