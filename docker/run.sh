#!/usr/bin/env bash
# Builds the images, or runs the tests of images, compose files, manifests and the chart.
# usage: run.sh COMMAND
#   build            builds the images
#   build-for-tests  builds the images with the tag of the tests, and installs their Compose
#   test-recipes     runs the tests that CI has: the image, the recipe for C silos, and a release of a web service
#   test-built       runs the same tests with the images of build-for-tests. Other tests can run beside it, because it builds none
#   test             runs all short tests, also those of Kubernetes
#   soak             runs the long stories of releases on Kubernetes. It needs no Docker, but qvtd and qvtctl in build/release
#   soak-compose     runs the long stories of releases with Compose
#   all-compose      runs the long and the short stories of releases with Compose
#   list COMMAND     prints the test files of that command
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
logs=build/log/docker
# The tests mostly wait. But if more of them start containers at once, they slow each other down on two cores.
side_by_side=2

if docker compose version >/dev/null 2>&1; then
    compose="docker compose"
else
    compose=docker-compose
fi
proxies=()
for name in http_proxy https_proxy no_proxy; do
    [ -z "${!name-}" ] || proxies+=(--build-arg "$name")
done

QVT_VERSION=$(sed -n 's/^project(qvt VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
QVT_REVISION=$(git rev-parse HEAD 2>/dev/null || echo unknown)
export QVT_BASE QVT_VERSION QVT_REVISION

build() {
    local target=$1 name=$2
    docker build -q -f docker/Dockerfile --target "$target" -t "$name:$QVT_TAG" --build-arg BASE="$QVT_BASE" \
        --build-arg VERSION="$QVT_VERSION" --build-arg REVISION="$QVT_REVISION" "${proxies[@]}" . >/dev/null
    echo "built $name:$QVT_TAG"
}

build_all() {
    build server qvt
    build silo qvt-silo
    build sdk qvt-sdk
    build tools qvt-tools
    build any qvt-any
    docker build -q -t "qvt-redis:$QVT_TAG" --build-arg BASE="$QVT_BASE" "${proxies[@]}" docker/redis >/dev/null
    echo "built qvt-redis:$QVT_TAG"
}

# usage: install_from_conda_forge FOLDER PROGRAM PACKAGE...    does nothing if build/FOLDER has the program
install_from_conda_forge() {
    local folder=$root/build/$1 program=$2
    shift 2
    [ ! -x "$folder/bin/$program" ] || return 0
    if ! command -v micromamba >/dev/null; then
        echo "the tests need micromamba to install $*" >&2
        exit 77
    fi
    micromamba create -q -y -p "$folder" --override-channels -c conda-forge "$@"
}

# Debian has neither the API server of Kubernetes nor Helm.
install_kubernetes() {
    install_from_conda_forge kubernetes helm kubernetes-server=1.34 kubernetes-client=1.34 kubernetes-helm=4.2 etcd
}

# Debian 12 has Compose 1, which cannot include compose.qvt.yaml. The tests of the other files use the machine's Compose.
install_compose() {
    install_from_conda_forge compose docker-compose docker-compose=5.5
}

# The user's own images stay as they are, because the tests have a tag of their own.
prepare_tests() {
    export QVT_TAG=test QVT_COMPOSE=$compose
    install_compose
    QVT_BASE=$(docker/base.sh)
}

build_for_tests() {
    prepare_tests
    build_all
}

# list_files COMMAND: the slowest files come first, so that they start first
list_files() {
    case $1 in
    test-recipes) printf '%s\n' tests/docker/test_{silos,release,single,static,files}.py ;;
    test) printf '%s\n' tests/docker/{kubernetes*_test,test_habits,test_*}.py | awk '!seen[$0]++' ;;
    soak) echo tests/docker/kubernetes_rollout_soak.py ;;
    soak-compose) printf '%s\n' tests/docker/{compose,silos}_soak.py ;;
    all-compose) printf '%s\n' tests/docker/{compose_soak,silos_soak,test_habits,test_release,test_agent,test_silos}.py ;;
    esac
}

# run_tests FILE...: runs each file with its output in a log of its own. An empty file beside the log marks that it passed.
run_tests() {
    local file log begin
    for file in "$@"; do
        log=$logs/${file##*/}.log
        begin=$SECONDS
        if /usr/bin/python3 -B "$file" >"$log" 2>&1; then
            touch "$log.passed"
            echo "ok    $file ($((SECONDS - begin)) s)"
        else
            echo "FAIL  $file ($((SECONDS - begin)) s)"
        fi
    done
}

# Runs test files in the background, as soon as fewer than $side_by_side others run.
start_tests() {
    while [ "$(jobs -pr | wc -l)" -ge "$side_by_side" ]; do
        sleep 1
    done
    run_tests "$@" &
}

# report FILE...: prints the logs, those of failed files last. It ends with the names of the files that failed.
report() {
    local file failed=()
    for file in "$@"; do
        if [ -e "$logs/${file##*/}.log.passed" ]; then
            show_log "$file"
        else
            failed+=("$file")
        fi
    done
    for file in "${failed[@]}"; do
        show_log "$file"
    done

    echo "files: $(($# - ${#failed[@]})) passed, ${#failed[@]} failed"
    for file in "${failed[@]}"; do
        echo "FAIL  $file, whole output in $logs/${file##*/}.log"
    done
    [ ${#failed[@]} = 0 ]
}

show_log() {
    echo "# ${1##*/}"
    cat "$logs/${1##*/}.log"
}

# forget_results FILE...
forget_results() {
    local file
    mkdir -p "$logs"
    for file in "$@"; do
        rm -f "$logs/${file##*/}".log{,.passed}
    done
}

# run_files_of COMMAND
run_files_of() {
    local file kubernetes others
    mapfile -t kubernetes < <(list_files "$1" | grep /kubernetes)
    mapfile -t others < <(list_files "$1" | grep -v /kubernetes)
    forget_results "${kubernetes[@]}" "${others[@]}"
    # Even if this script ends early, the tests need the daemon to remove their containers.
    trap wait EXIT

    # These use one subnet, so they run one after the other.
    start_tests "${kubernetes[@]}"
    for file in "${others[@]}"; do
        start_tests "$file"
    done

    wait
    report "${kubernetes[@]}" "${others[@]}"
}

# Tests source this script for its functions.
[ "${BASH_SOURCE[0]}" = "$0" ] || return 0

case ${1-} in
build)
    export QVT_TAG=${QVT_TAG:-latest}
    QVT_BASE=$(docker/base.sh)
    build_all
    ;;
build-for-tests) build_for_tests ;;
test)
    install_kubernetes
    build_for_tests
    ./dev build qvtd qvtctl >/dev/null
    run_files_of "$1"
    ;;
soak)
    install_kubernetes
    run_files_of "$1"
    ;;
test-built)
    prepare_tests
    run_files_of test-recipes
    ;;
test-recipes | soak-compose)
    build_for_tests
    run_files_of "$1"
    ;;
all-compose)
    logs=$logs/all-compose
    build_for_tests
    run_files_of "$1"
    ;;
list) list_files "${2-}" ;;
*)
    echo "usage: $0 build|build-for-tests|test-recipes|test-built|test|soak|soak-compose|all-compose|list COMMAND" >&2
    exit 2
    ;;
esac
