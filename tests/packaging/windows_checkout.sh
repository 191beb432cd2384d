#!/usr/bin/env bash
# A checkout with the defaults of Git for Windows has the same bytes as one on Linux. So it gives the same images and chart.
set -euo pipefail

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

git -c core.autocrlf=false -c core.symlinks=true checkout-index --all --prefix="$work/linux/"
git -c core.autocrlf=true -c core.symlinks=false checkout-index --all --prefix="$work/windows/"
diff --recursive --brief "$work/linux" "$work/windows"
