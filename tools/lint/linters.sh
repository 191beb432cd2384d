#!/usr/bin/env bash
# Runs the usual linters of one language on the files that git knows or would add.
# usage: linters.sh c|python|shell
# The exit code 77 says that this system's version of the linter cannot decide. With CI=true, it is 1.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# files PATHSPEC...: one name on each line, without files that have been deleted
files() {
    local file
    git ls-files -co --exclude-standard -- "$@" | while IFS= read -r file; do
        [ ! -f "$file" ] || printf '%s\n' "$file"
    done
}

lint_c() {
    local version
    files '*.c' '*.h' '*.cc' ':!*.pb-c.*' ':!generated' ':!tests/golden/expected' ':!tests/conformance/generated' |
        xargs -d '\n' clang-format --dry-run -Werror && return

    version=$(clang-format --version | sed 's/.*version \([0-9]*\).*/\1/')
    [ "$version" != 14 ] || exit 1
    echo "clang-format 14 decides the layout. This is version $version, which differs in the places above" >&2
    [ "${CI-}" != true ] || exit 1
    exit 77
}

# Python files that are older than this check stay as they are.
python_files() { files '*.py' "$@" | grep -vxF -f tools/lint/python_before_flake8.txt; }

# mypy takes one file at a time, because programs in different folders have the same name.
# It takes the package as a whole, with the strict settings in its pyproject.toml.
lint_python() {
    python_files | xargs -d '\n' flake8
    python_files ':!tests' ':!client/python' | xargs -d '\n' -n 1 /usr/bin/python3 -m mypy --cache-dir build/mypy \
        --disallow-untyped-defs --disable-error-code import --follow-imports=silent
    /usr/bin/python3 -m mypy --cache-dir build/mypy-package --config-file client/python/pyproject.toml client/python/qvt
}

lint_shell() { files dev .ci/run '*.sh' | xargs -d '\n' shellcheck -x; }

case ${1-} in
c | python | shell) "lint_$1" ;;
*)
    echo "usage: linters.sh c|python|shell" >&2
    exit 2
    ;;
esac
