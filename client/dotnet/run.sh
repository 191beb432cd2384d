#!/usr/bin/env bash
# Builds, checks and runs everything that is written in C#. Tests and the demo need qvtd and qvtctl in build/release/bin.
# usage: run.sh build | pack | format | lint | test | test-built | test-slow | test-oldest | soak | last-release | only TEST... | build-example | build-shops | demo [FLAG...]
# Without the .NET SDK, the exit code is 77, which ./dev shows as a skip. With CI=true, it is 1.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 MSBUILDDISABLENODEREUSE=1 Configuration=Release
# Many short-lived processes share few cores here. Profiling their code and spinning for work would only cost time.
export DOTNET_TieredPGO=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
# The programs talk to trackers of their own, so the caller's settings for another tracker must not reach them.
for name in "${!QVT_@}"; do
    [ "$name" = QVT_BIN_DIR ] || unset "$name"
done

sdk=$(dotnet --list-sdks 2>/dev/null | sed -n 's#^\(\(1[1-9]\|[2-9][0-9]\)\.[^ ]*\) \[\(.*\)\]$#\3/\1#p' | tail -n 1) || true
if [ -z "$sdk" ]; then
    echo "the .NET 11 SDK is not installed (Debian 12 has no package of it)" >&2
    [ "${CI-}" = true ] && exit 1
    exit 77
fi

# The builds of this run share a compiler process of their own, because the compiler starts slowly.
export SharedCompilationId=qvt-$$
stop_compiler() { dotnet "$sdk/Roslyn/bincore/VBCSCompiler.dll" "-pipename:$SharedCompilationId" -shutdown >/dev/null || true; }
trap stop_compiler EXIT

build() { dotnet build "$1" --verbosity quiet -maxcpucount:1 >&2; }

# $1: what CSharpier does with the C# files that git knows or would add
csharpier() {
    cd "$root"
    dotnet tool restore >&2
    git ls-files -co --exclude-standard '*.cs' | grep -vxF -f <(git ls-files --deleted) | xargs -d '\n' dotnet csharpier "$1"
}

quick='Length!=slow&Length!=soak&Length!=release'

# $1: which tests
run_built_tests() {
    dotnet test "$root/build/dotnet/bin/Tests/release/Tests.dll" --filter "$1" --logger 'console;verbosity=detailed' \
        --results-directory "$root/build/dotnet/results" -- RunConfiguration.TreatNoTestsAsError=true
}

run_tests() {
    build "$here/qvt.slnx"
    run_built_tests "$1"
}

# $1: which cells of the table of failures. Each cell has three .NET processes.
prove_cells() { /usr/bin/python3 -B "$root/tests/integration/failures/prove.py" --at-once 2 "$1"; }

case ${1-} in
build) build "$here/qvt.slnx" ;;
pack)
    build "$here/Quark.Version.Orleans"
    dotnet pack "$here/Quark.Version.Client" --no-build --verbosity quiet
    dotnet pack "$here/Quark.Version.Orleans" --no-build --verbosity quiet
    ls "$root"/build/nuget/*.nupkg
    ;;
format) csharpier format ;;
lint) csharpier check ;; # The rules of style and the analyzers run in every build, where their warnings are errors.
test) run_tests "$quick" ;;
test-built) run_built_tests "$quick" ;; # It starts no compiler, so other tests can run beside it.
test-oldest) UseOldestOrleans=true run_tests "$quick" ;;
test-slow)
    run_tests Length=slow
    prove_cells Orleans.test_unreadable_request
    ;;
only) run_tests "$(printf 'FullyQualifiedName=%s\n' "${@:2}" | paste -sd'|')" ;;
soak)
    run_tests Length=soak
    prove_cells row_orleans
    ;;
last-release)
    # The scenes would build that release by themselves, but a test waits only three minutes for a program.
    "$root/tests/dotnet/Scenes/build_last_release.sh" >/dev/null
    run_tests Length=release
    ;;
build-example) build "$root/examples/dotnet" ;;
build-shops) build "$root/tests/integration/failures/orleans/Shops.slnx" ;;
demo)
    build "$root/examples/orleans/Upgrade"
    stop_compiler
    exec dotnet "$root/build/dotnet/bin/Upgrade/release/Upgrade.dll" "${@:2}"
    ;;
*)
    echo "usage: $0 build | pack | format | lint | test | test-built | test-slow | test-oldest | soak | last-release | only TEST... | build-example | build-shops | demo [FLAG...]" >&2
    exit 2
    ;;
esac
