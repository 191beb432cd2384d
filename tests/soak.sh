# The parts of `./dev soak`: the proofs that take too long for CI. ./dev sources this file, and lends it its functions.
# shellcheck shell=bash disable=SC2154 # ./dev sets the variables

# shellcheck source=tests/suites.sh
source "$root/tests/suites.sh"

# The function soak_NAME runs the part NAME. The weekly workflow reads the first column.
list_parts() {
    cat <<'TEXT'
simulation  8,500 stories of a whole cluster under faults
mutants     plants faults in the product, which the simulation must find
models      searches the models of homes, and takes each of their rules back
homes       kills real silos, trackers and links at each step of a move
versions    takes real silos and callers through written and random upgrades and rollbacks
incidents   causes incidents between releases, and follows the advice of the status
races       the client library under ThreadSanitizer
caches      compares 200,000 answers of a client's cache with the tracker's, while the cluster changes
fuzz        new inputs for each parser, for a minute each
proxy       the tests of the proxy and of web services that CI leaves out
failures    good and bad builds with noisy callers, with today's code and with the last release
floods      floods and bad input against the optimised tracker, with strict limits for its memory
long        the other long tests: the guard's worlds, demos, other languages, and qvt in other CMake projects
load        CI's tests of whole programs, while other processes keep all cores busy
clang       the analyzer for all files, and the unit tests compiled by clang
arm64       a cross build, and some suites under qemu-user
debian12    the README's first commands in a bare Debian 12; needs root
debian13    the same in a bare Debian 13, whose compiler also builds the long tests; needs root
packages    the Debian packages, the archive, and the sources with musl's headers
releases    the stored data of all releases, and the programs, demos and Orleans package of the last one
redis       the tests of Redis, on Valkey and Redis 8
haproxy     the tests of the proxy, on the HAProxy of Debian 13 and of Debian experimental
dotnet      the NuGet packages, upgrades and scenes of Orleans, and the oldest Orleans that qvt supports
docker      all short tests of the images, the Compose files, the manifests and the chart
kubernetes  long releases with the controllers of Kubernetes
compose     long releases of web services and C silos with Compose, on the machine's engine and on that of Debian 13
systemd     releases, reboots and power cuts on an emulated host; needs root
programs    good and bad releases of Tomcat, Django, Gitea and a Vite app (./dev bench programs)
TEXT
}

part_names() { list_parts | cut -d' ' -f1; }

# These parts try something new with each seed, so `./dev soak MINUTES` repeats them.
random_parts=(simulation homes races fuzz)

skip_part() {
    say "skip  $1"
    exit 77
}

# ---- the parts

soak_simulation() {
    local simulation=("$root/build/simulation/tests/bin/simulation" --from "$QVT_SEED")
    require build-simulation build simulation simulation

    in_background check "simulation-from-$QVT_SEED" "${simulation[@]}" --count 6000
    in_background check "homes-from-$QVT_SEED" "${simulation[@]}" --homes --count 1000
    in_background check "releases-from-$QVT_SEED" "${simulation[@]}" --releases --count 600
    in_background check "services-from-$QVT_SEED" "${simulation[@]}" --services --count 200
    in_background check "callers-from-$QVT_SEED" "${simulation[@]}" --callers --count 400
    in_background check "groups-from-$QVT_SEED" "${simulation[@]}" --groups --count 300
}

soak_mutants() {
    require build-mutants build simulation simulation_mutants
    suite mutants simulation -L mutants
}

soak_models() {
    local searches
    require configure-asan configure asan
    suite model-small asan -L models

    for searches in rules large; do
        in_background check "model-$searches" "$root/tests/model/check.sh" "$root/build/model/$searches" "$searches"
    done
}

soak_homes() {
    build_long_tests
    suite "homes-proofs-$QVT_SEED" asan -L homes
}

soak_versions() {
    require build-asan build asan qvtd qvtctl versions_silo versions_caller
    suite "versions-stories-$QVT_SEED" asan -L versions
}

soak_incidents() {
    require build-asan build asan qvtd qvtctl versions_silo versions_caller
    suite incidents asan -L incidents
}

soak_races() {
    require build-tsan build_tsan
    suite "races-$QVT_SEED" tsan -L threads
}

# This test keeps both cores of a small machine busy, so no other test runs beside it.
soak_caches() {
    build_long_tests
    suite caches asan -L caches
}

soak_fuzz() {
    local target targets
    mapfile -t targets < <(ls "$root/tests/fuzz/corpus")
    require build-fuzz build fuzz "${targets[@]/#/fuzz_}"

    for target in "${targets[@]}"; do
        check "fuzz-$target-$QVT_SEED" fuzz_for 60 "$target"
    done
}

soak_proxy() {
    build_long_tests
    suite proxy-tests asan -j "$places" -L soak -L proxy
}

# Short steps can hide a fault, so the good builds also run with the default steps.
# Half of those cells use the proxy, which computes more, so fewer of them run at once.
soak_failures() {
    local compare=("$python" -B "$root/tests/integration/failures/compare.py")
    local -x QVT_BIN_DIR=$root/build/release/bin
    require build-failures build release qvtd qvtctl qvt_shared

    check_aloud "failures-$QVT_SEED" "${compare[@]}"
    check_aloud "failures-default-steps-$QVT_SEED" "${compare[@]}" --default-steps --at-once 18
}

soak_floods() {
    require build-release build release
    test_unsanitized
}

soak_long() {
    build_long_tests
    test_long soak -L soak -LE 'models|homes|versions|incidents|caches|proxy'
}

# Runs a command while each core also has a process that computes without a pause.
under_load() {
    local core spinners=()
    for ((core = 0; core < jobs; core++)); do
        setpriv --pdeathsig KILL sh -c 'while :; do :; done' &
        spinners+=($!)
    done

    "$@"
    kill "${spinners[@]}"
}

# Some faults of the product show only if a process is delayed.
soak_load() {
    build_long_tests
    under_load suite tests-under-load asan -j "$places" -L long -L waiting -LE soak
}

soak_clang() {
    require build-clang build clang -k 0
    check tidy check_tidy
    suite clang-tests clang -L quick
}

build_arm64() {
    "$root/tests/packaging/arm64.sh" unpack
    build arm64 -k 0 {common,client,qvtctl,server,examples,tools/generator,tools/packaging}/all tests/unit/{base,rules,rpc/wire,rpc/http2}/all
}

soak_arm64() {
    [ "$(uname -m)" != aarch64 ] || skip_part "this machine is arm64, so all other tests cover that processor"
    install_packages arm64
    require build-arm64 build_arm64

    suite arm64-tests arm64 -L arm64 -LE soak
    check arm64-programs "$root/tests/packaging/arm64.sh" test
}

# $1: the version of Debian
test_bare_debian() {
    [ "$(id -u)" = 0 ] || skip_part "only root can install a Debian into a folder"
    check "debian-$1" "$root/dev" fresh "$1" --all
}

soak_debian12() { test_bare_debian 12; }
soak_debian13() { test_bare_debian 13; }
soak_packages() { test_packages; }

soak_releases() {
    require build-release build release
    check stored-data test_optimised ../stored/test_stored.py
    check stored-old-forms test_optimised ../stored/test_old_forms.py
    check last-release-trackers test_optimised before/test_trackers.py
    check last-release-clients test_optimised before/test_clients.py
    check last-release-demos test_optimised before/test_demos.py
    dotnet_suite last-release-orleans last-release
}

soak_redis() {
    local server
    require build-asan build asan
    for server in valkey redis-8; do
        check "redis-suites-on-$server" "$root/tests/integration/redis/other_servers.sh" "$server" "$root/build/asan"
    done
}

soak_haproxy() {
    local debian
    require node check_node
    require build-asan build asan
    for debian in trixie experimental; do
        check "routes-with-haproxy-of-$debian" "$root/tests/integration/qvtctl/other_haproxy.sh" "$debian" "$root/build/asan"
    done
}

soak_dotnet() {
    require build-tracker build release qvtd qvtctl
    dotnet_suite dotnet-slow-tests test-slow
    dotnet_suite dotnet-soak soak
    dotnet_suite dotnet-oldest-orleans test-oldest
}

soak_docker() { check docker in_docker test; }

soak_kubernetes() {
    require build-tracker build release qvtd qvtctl
    check kubernetes-stories "$root/docker/run.sh" soak
}

soak_compose() {
    require build-tracker build release qvtd qvtctl
    check compose-stories in_docker soak-compose
    check compose-on-debian-13 "$root/tests/docker/debian13_engine.sh" "$root/docker/run.sh" all-compose
}

soak_systemd() {
    if [[ $(id -u) != 0 || $(uname -m) != x86_64 ]] || ! grep -qsx ID=debian /etc/os-release; then
        skip_part "the test host needs root, and Debian on x86-64"
    fi
    install_packages systemd-test
    require build-packages package_command
    require systemd-image "$root/tests/systemd/make_image.sh" "$root/build/systemd/image"

    check systemd-host "$python" -B "$root/tests/systemd/test_recipe.py" "$root/build/systemd/image" "$root/build/package"
}

soak_programs() {
    require build-tracker build release qvtd qvtctl
    check real-programs bench_command programs --strict --bin "$root/build/release/bin"
}

# ---- running them

# Runs the part $1 in a subshell, so that its failure ends no other part. Adds a line to $summary.
run_part() {
    local part=$1 begin=$SECONDS commit result
    commit=$(in_root git describe --always --dirty --exclude '*')
    say "part  $part"

    # A subshell ignores `set -e` if it is the condition of `if` or `||`.
    set +e
    (
        set -e
        prepare_checks
        "soak_$part"
        totals >&2
        [ "$(count skip)" = 0 ] || exit 77
    )
    case $? in
    0) result=passed ;;
    77) result=skipped ;;
    *) result=FAILED ;;
    esac
    set -e

    # Nobody reads the output of a green workflow, so a skip must not pass there.
    if [[ $result = FAILED || ($result = skipped && ${CI-} = true) ]]; then
        soak_status=1
    fi
    summary+=("$(result_line "$part" "$commit" "$QVT_SEED" "$((SECONDS - begin)) s" "$result")")
}

result_line() { printf '%-11s %-15s %-10s %7s  %s\n' "$@"; }

new_seed() { echo $((SRANDOM % 999999999 + 1)); }

# run_parts MINUTES PART...: runs each part once. Then it repeats the random parts with new seeds until the minutes are over.
run_parts() {
    local end=$((SECONDS + $1 * 60)) part turn summary=() soak_status=0
    use_seed "${QVT_SEED:-$(new_seed)}"
    for part in "${@:2}"; do
        run_part "$part"
    done

    for ((turn = 0; SECONDS < end; turn++)); do
        use_seed "$(new_seed)"
        run_part "${random_parts[turn % ${#random_parts[@]}]}"
    done

    result_line part commit seed time result
    printf '%s\n' "${summary[@]}"
    return "$soak_status"
}

soak() {
    local minutes=0 part parts=("$@")
    case $* in
    '' | list | --list | -h | --help)
        say "usage: ./dev soak PART... | all | MINUTES"
        list_parts
        return
        ;;
    esac

    if [[ $* =~ ^[1-9][0-9]*$ ]]; then
        minutes=$1
    fi
    if [[ $* = all || $minutes != 0 ]]; then
        mapfile -t parts < <(part_names)
    fi
    for part in "${parts[@]}"; do
        grep -qxFe "$part" < <(part_names) || die "the soak has no part '$part'; its parts are: $(part_names | xargs)"
    done

    install_for_long_tests
    run_parts "$minutes" "${parts[@]}"
}
