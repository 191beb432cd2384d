# The groups of checks that .ci/run, `./dev test --all` and the soak share. ./dev lends this file its functions.
# Builds that run in the background end before any test begins, because a compiler would disturb tests with real time.
# shellcheck shell=bash disable=SC2154 # ./dev sets the variables

# Most tests of whole programs wait, so several share a core. A test that needs more says so with qvt_test_cost.
places=$((jobs * 5 / 2))

# ---- builds

install_node_modules() {
    local name
    npm_install "$root/client/node"
    for name in console node packages semver web_programs; do
        npm_install "$root/tests/integration/$name"
    done
}

install_for_ci() {
    require node check_node
    require install install_for_long_tests docker
}

# This leaves out the programs of the unit tests.
build_long_tests() {
    require npm install_node_modules
    require build-asan build asan -k 0 long_tests \
        {common,client,qvtctl,server,examples,tools/{generator,packaging},tests/{conformance,integration}}/all
}

# What the tests with threads need, and nothing else.
build_tsan() {
    build tsan -k 0 server/all client/all qvtctl/all fuzz_client \
        examples/all tests/unit/client/lib/all tests/unit/rpc/call/all tests/integration/libqvt/all hooked_host
}

# Importing this module builds the last release.
build_last_release() { test_optimised before/releases.py; }

# build_optimised_beside COMMAND...: builds what the tests with the label `optimised` need, and runs the command meanwhile
build_optimised_beside() {
    # These two leave a core idle for most of their time.
    in_background check build-images in_docker build-for-tests
    in_background check build-dotnet "$dotnet" build

    "$@"
    require build-release build release
    check build-last-release build_last_release
    wait_for_background
}

# ---- tests

# test_long NAME CTEST-ARGUMENT...: first runs the tests that keep a core busy, and then those that mostly wait
test_long() {
    suite "$1-computing" asan -j "$jobs" "${@:2}" -L computing
    suite "$1-waiting" asan -j "$places" "${@:2}" -L waiting
}

# These checks run compilers and installers, so no other test runs beside them.
test_products() {
    install_packages package-clients-test
    check products "$root/tests/packaging/products.sh" "$root/build/release"
    check build-clients package_clients
    check clients "$python" -B "$root/tests/packaging/test_clients.py" "$root/build/package"
}

# Runs the file $1 of tests/integration with the optimised programs, which have no sanitizers.
test_optimised() { QVT_BIN_DIR=$root/build/release/bin QVT_SOURCE_DIR=$root "$python" -B "$root/tests/integration/$1"; }

# These tests allow less memory, or do more, when the programs have no sanitizers.
test_unsanitized() {
    local name
    check abuse test_optimised rpc/test_abuse.py
    for name in bad_input http operations slow_readers watch_resume; do
        check "unsanitized-$name" test_optimised "qvtd/test_$name.py"
    done
}

# The archive is tested on this machine. The packages are tested in a Debian of their own, which has nothing else installed.
test_packages() {
    install_packages package package-test musl
    check musl "$python" -B "$root/tests/packaging/musl.py"
    check build-packages package_command
    check archive "$python" -B "$root/tests/packaging/test_archive.py" "$root/build/package"
    check packages "$python" -B "$root/tests/packaging/test_packages.py" "$root/build/package"
}

# The checks of `./dev test --all`.
all_checks() {
    install_for_ci
    build_optimised_beside build_long_tests
    require build-all build asan -k 0
    suite quick-tests asan -L quick
    test_long long -L 'long|optimised' -E docker_recipes # the check `docker` runs these files too
    test_products
    test_unsanitized

    dotnet_suite dotnet-slow-tests test-slow
    check docker in_docker test
    test_packages

    check tidy check_tidy --recent
    require build-tsan build_tsan
    suite tsan-tests tsan -L threads -L 'quick|long'
}
