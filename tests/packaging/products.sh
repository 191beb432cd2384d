#!/usr/bin/env bash
# Checks what a build leaves for others: programs, libraries, their symbols, headers, pkg-config, CMake package.
# usage: products.sh BUILD_DIR
set -euo pipefail

build=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
    echo "products: $*" >&2
    exit 1
}

for program in qvtd qvtctl protoc-gen-qvt; do
    [ -x "$build/bin/$program" ] || fail "no bin/$program"
done

for library in qvt qvtrpc; do
    leaked=$(nm -D --defined-only "$build/lib/lib$library.so" | awk '$3 !~ /^qvt_/ { print $3 }')
    [ -z "$leaked" ] || fail "lib$library.so exports $leaked"
    leaked=$(nm --extern-only --defined-only "$build/lib/lib$library.a" | awk 'NF == 3 && $3 !~ /^qvt_/ { print $3 }')
    [ -z "$leaked" ] || fail "lib$library.a exports $leaked"
    # What the shared library promises, the archive holds too.
    diff <(nm -D --defined-only "$build/lib/lib$library.so" | awk '{ print $3 }' | sort) \
        <(nm --extern-only --defined-only "$build/lib/lib$library.a" | awk 'NF == 3 { print $3 }' | sort) ||
        fail "lib$library.so and lib$library.a differ"
done

cmake --install "$build" --prefix "$work/usr" >"$work/install.log" || fail "the installation failed"
config=$(find "$work/usr" -name qvt.pc)
libdir=$(dirname "$(dirname "$config")")
export PKG_CONFIG_PATH="$libdir/pkgconfig"
[ -n "$config" ] || fail "no qvt.pc"

grep -q "^ExecStart=$work/usr/bin/qvtd$" "$work/usr/lib/systemd/system/qvtd.service" ||
    fail "the systemd unit does not start the installed qvtd"

flags_of() {
    pkg-config "$@"
}

for library in qvt qvtrpc; do
    headers=$work/usr/include/qvt
    [ $library = qvt ] || headers=$work/usr/include/qvt/rpc
    find "$headers" -maxdepth 1 -name '*.h' -printf '#include "%p"\n' | sort >"$work/$library.c"
    grep -q . "$work/$library.c" || fail "no headers of $library"
    cat >>"$work/$library.c" <<'C'
#include <qvt/status.h>
int main(void)
{
    return qvt_status_name(QVT_OK) == 0;
}
C
    cp "$work/$library.c" "$work/$library.cc"
    read -ra flags < <(flags_of --cflags --libs $library)
    gcc -std=c99 -Wall -Wextra -Wpedantic -Werror "$work/$library.c" -o "$work/shared" "${flags[@]}"
    g++ -std=c++11 -Wall -Wextra -Wpedantic -Werror "$work/$library.cc" -o "$work/shared-cc" "${flags[@]}"
    LD_LIBRARY_PATH=$libdir "$work/shared"
    LD_LIBRARY_PATH=$libdir "$work/shared-cc"

    # Whole, so that a name that nothing defines shows.
    read -ra flags < <(flags_of --cflags $library)
    read -ra others < <(flags_of --static --libs $library | sed "s/-l$library\b//")
    gcc -std=c99 "$work/$library.c" -o "$work/static" "${flags[@]}" -Wl,--whole-archive "$libdir/lib$library.a" \
        -Wl,--no-whole-archive "${others[@]}"
    "$work/static"
done

# Both archives in one program.
read -ra others < <(flags_of --static --libs qvt qvtrpc | sed -E "s/-lqvt(rpc)?\\b//g")
gcc -std=c99 "$work/qvt.c" -o "$work/both" "${flags[@]}" -Wl,--whole-archive "$libdir/libqvt.a" "$libdir/libqvtrpc.a" \
    -Wl,--no-whole-archive "${others[@]}"
"$work/both"

mkdir "$work/consumer"
cat >"$work/consumer/CMakeLists.txt" <<'CMAKE'
cmake_minimum_required(VERSION 3.25)
project(consumer C)
# A project that asks for an earlier version takes this one.
find_package(qvt 0.1 REQUIRED)
find_package(qvtrpc 0.1 REQUIRED)
add_executable(client ../qvt.c)
target_link_libraries(client qvt::qvt)
add_executable(server ../qvtrpc.c)
target_link_libraries(server qvtrpc::qvtrpc)
add_executable(whole_server ../qvtrpc.c)
target_link_libraries(whole_server qvtrpc::qvtrpc_static)
CMAKE
# The package uses a protobuf-c that is outside the compiler's path.
mkdir -p "$work"/other/{include,lib}
cp -r "$(pkg-config --variable=includedir libprotobuf-c)/protobuf-c" "$work/other/include"
cp "$(pkg-config --variable=libdir libprotobuf-c)/libprotobuf-c.a" "$work/other/lib"
cmake -G Ninja -S "$work/consumer" -B "$work/consumer/build" -DCMAKE_PREFIX_PATH="$work/usr;$work/other" >"$work/cmake.log" ||
    fail "the CMake package does not configure"
for used in include lib/libprotobuf-c.a; do
    grep -qF "$work/other/$used" "$work/consumer/build/build.ninja" || fail "the CMake package does not use $work/other/$used"
done
cmake --build "$work/consumer/build" >"$work/cmake.log" || fail "the CMake package does not link"
"$work/consumer/build/client"
"$work/consumer/build/server"
"$work/consumer/build/whole_server"

# ---- qvt_silo(... STATIC)

silos=$work/silos
mkdir -p "$silos"/{early,late}
# main.c prints the declared actor types. With an argument, it also prints them after it has loaded that plug-in.
cp "$(dirname "$0")/../integration/actor_types/main.c" "$silos"
for type in Order Stock Plugin; do
    printf '#include <qvt/qvt.h>\nQVT_ACTOR_TYPE(%sActor);\n' $type >"$silos/${type,,}.c"
done
echo 'int nothing;' >"$silos/nothing.c"
cat >"$silos/CMakeLists.txt" <<'CMAKE'
cmake_minimum_required(VERSION 3.25)
project(silos C)
find_package(qvt REQUIRED)
include(case.cmake)
CMAKE

# Configures the project with the CMake code on stdin. cmake.log gets the output, without CMake's line breaks.
configure_silos() {
    cat >"$silos/case.cmake"
    cmake -G Ninja -S "$silos" -B "$silos/build" -DCMAKE_PREFIX_PATH="$work/usr" 2>&1 | tr -s ' \n' ' ' >"$work/cmake.log"
}

# expect_types NAMES COMMAND...: the second line of the output, or else the only line, has exactly these actor types.
expect_types() {
    local types
    types=$(cd "$silos/build" && "${@:2}" | sed -n 1,2p | tail -n 1 | sed 's/=[^ ]*//g') || fail "${*:2} fails"
    [ "$types" = "$1 " ] || fail "${*:2} has the actor types \"$types\", and not $1"
}

# has_entry FILE TEXT: the dynamic section of a built file has the text.
has_entry() {
    local entries
    entries=$(readelf -d "$silos/build/$1") || fail "readelf cannot read $1"
    [[ $entries = *"$2"* ]]
}

configure_silos <<'CMAKE' || fail "STATIC does not configure: $(cat "$work/cmake.log")"
add_library(stock STATIC stock.c)
foreach(name IN ITEMS ordinary first last exporting)
    add_executable(${name} main.c order.c)
endforeach()
qvt_silo(ordinary VERSION 1 NAME shop ARCHIVES stock)
qvt_silo(first STATIC VERSION 1 NAME shop ARCHIVES stock)
qvt_silo(last VERSION 1 NAME shop ARCHIVES stock STATIC)
target_link_libraries(last PRIVATE qvt::qvt_static)
qvt_silo(exporting VERSION 1 STATIC)
set_target_properties(exporting PROPERTIES ENABLE_EXPORTS ON)

add_library(ordinary_module MODULE plugin.c)
qvt_silo(ordinary_module VERSION 1)
add_library(module MODULE plugin.c)
qvt_silo(module VERSION 1 STATIC)
add_library(shared SHARED nothing.c)
qvt_silo(shared VERSION 1 NAME shop STATIC ARCHIVES stock)
add_library(part OBJECT plugin.c)
qvt_silo(part VERSION 1 STATIC)
add_library(outer MODULE nothing.c)
target_link_libraries(outer PRIVATE part)
CMAKE
! grep Warning "$work/cmake.log" || fail "CMake warns of correct silos"
cmake --build "$silos/build" >"$work/cmake.log" || fail "STATIC does not link: $(cat "$work/cmake.log")"

has_entry ordinary libqvt.so || fail "a silo without STATIC does not link libqvt.so"
! has_entry libordinary_module.so NODELETE || fail "a plug-in without STATIC cannot be unloaded"
for file in first last lib{module,shared,outer}.so; do
    ! has_entry "$file" libqvt.so || fail "$file needs libqvt.so in spite of STATIC"
done
for file in lib{module,shared,outer}.so; do
    has_entry "$file" NODELETE || fail "$file contains libqvt.a, but can be unloaded"
done

expect_types "OrderActor StockActor" ./ordinary
# The manual states this limit: a static program sees the types of a plug-in only if it exports its symbols.
expect_types "OrderActor StockActor" ./first ./libordinary_module.so
expect_types "OrderActor PluginActor" ./exporting ./libordinary_module.so

mkdir "$work/hidden"
mv "$libdir"/libqvt.so* "$work/hidden"
expect_types "OrderActor StockActor" ./first
expect_types "OrderActor StockActor" ./last
expect_types "OrderActor PluginActor" ./exporting ./libmodule.so
mv "$work/hidden"/* "$libdir"

# Without STATIC, each silo that also links the archive gets one warning.
cat >"$silos/early/CMakeLists.txt" <<'CMAKE'
add_executable(by_later_folder ../main.c)
qvt_silo(by_later_folder VERSION 1)
target_link_libraries(by_later_folder PRIVATE late)
CMAKE
cat >"$silos/late/CMakeLists.txt" <<'CMAKE'
add_library(late INTERFACE)
target_link_libraries(late INTERFACE $<LINK_ONLY:$<BUILD_INTERFACE:qvt::qvt_static>>)
CMAKE
configure_silos <<'CMAKE' || fail "a silo that also links qvt::qvt_static does not configure: $(cat "$work/cmake.log")"
foreach(name IN ITEMS before after by_alias by_library)
    add_executable(${name} main.c)
endforeach()
target_link_libraries(before PRIVATE qvt::qvt_static)
foreach(name IN ITEMS before after by_alias by_library)
    qvt_silo(${name} VERSION 1)
endforeach()
target_link_libraries(after qvt::qvt_static)
add_library(alias ALIAS qvt::qvt_static)
target_link_libraries(by_alias PRIVATE alias)

# Static libraries may link each other.
add_library(inner STATIC nothing.c)
add_library(outer STATIC nothing.c)
target_link_libraries(inner PRIVATE outer qvt::qvt_static)
target_link_libraries(outer PRIVATE inner)
target_link_libraries(by_library PRIVATE outer)
add_subdirectory(early)
add_subdirectory(late)
CMAKE
warned=$(sed 's/add STATIC to qvt_silo(/\n/g' "$work/cmake.log" | sed 1d | cut -d ' ' -f 1 | LC_ALL=C sort | xargs)
[ "$warned" = "after before by_alias by_later_folder by_library" ] || fail "CMake warns of these silos: $warned"

# expect_refusal MESSAGE CODE: the CMake code gives a silo with STATIC a second libqvt, so that it cannot be built.
expect_refusal() {
    if configure_silos <<<"add_executable(shop main.c)"$'\n'"qvt_silo(shop VERSION 1 STATIC)"$'\n'"$2"; then
        ! cmake --build "$silos/build" 2>&1 | tr -s ' \n' ' ' >"$work/cmake.log" || fail "STATIC accepts $2"
    fi
    grep -qF "$1" "$work/cmake.log" || fail "STATIC does not say \"$1\": $(cat "$work/cmake.log")"
}

expect_refusal "shop also links qvt::qvt," 'target_link_libraries(shop PRIVATE qvt::qvt)'
expect_refusal "shop still needs libqvt.so" 'target_link_libraries(shop PRIVATE $<$<PLATFORM_ID:Linux>:qvt::qvt>)'
for kinds in "STATIC:" "SHARED:" "SHARED:STATIC"; do
    expect_refusal "the library stock brings a second copy" "
        add_library(stock ${kinds%:*} stock.c)
        qvt_silo(stock VERSION 1 ${kinds#*:})
        target_link_libraries(shop PRIVATE stock)"
done

echo "products: complete"
