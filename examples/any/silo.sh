#!/bin/sh
# Runs orders.py as a silo. usage: silo.sh SILO-ID ADDRESS PORT VERSION
url=http://$2:$3
# shellcheck disable=SC2016 # $NF is for awk
totals='/^http_requests_total/ { all += $NF; if (/status="5/) failed += $NF } END { printf "%.0f %.0f\n", all, failed }'
exec qvtctl silo run "$1" --address "$2:$3" --type "Order=$4" --ttl 6s \
    --check "curl -sSf $url/health" \
    --calls "curl -sSf $url/metrics | awk '$totals'" \
    --on-drain 'sleep 1' \
    -- /usr/bin/python3 -B "$(dirname "$0")/orders.py" "$2" "$3" "$4"
