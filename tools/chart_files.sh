#!/usr/bin/env bash
# Writes kubernetes/chart/files, because Helm reads no file outside the chart.
# usage: chart_files.sh [--check]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# write_files FOLDER
write_files() {
    local alerts=docker/prometheus/alerts.yaml flags=docs/reference/configuration.md
    {
        echo "# ./dev generate copies this from $alerts."
        cat "$alerts"
    } >"$1/alerts.yaml"

    {
        echo "# The flags of qvtd. ./dev generate takes them from $flags."
        # shellcheck disable=SC2016 # the backticks are Markdown's
        sed -n '/<!-- flags -->/,/<!-- end of flags -->/s/^| `\([^`]*\)`.*/\1/p' "$flags"
    } >"$1/flags"
}

case $* in
'') write_files kubernetes/chart/files ;;
--check)
    fresh=$(mktemp -d)
    trap 'rm -rf "$fresh"' EXIT
    write_files "$fresh"
    diff -ru kubernetes/chart/files "$fresh"
    ;;
*)
    echo "usage: chart_files.sh [--check]" >&2
    exit 2
    ;;
esac
