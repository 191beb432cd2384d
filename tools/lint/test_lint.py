#!/usr/bin/python3
"""Plants violations in a scratch repository and expects the checks to find exactly those."""

import subprocess
import tempfile
import unittest
from pathlib import Path

import clocks
import conditionals
import csharp
import layers
import paths
import reasons
import references
import sources

HEADERS = [
    "common/base/buf.h",
    "common/base/clock.h",
    "common/base/log.h",
    "common/base/include/qvt/status.h",
    "common/rules/semver.h",
    "common/rpc/include/qvt/rpc/server.h",
    "common/rpc/wire/frame.h",
    "common/rpc/http2/session.h",
    "common/rpc/net/conn.h",
    "common/rpc/call/call.h",
    "server/mirror/state.h",
    "server/propose/command.h",
    "server/store/store.h",
    "server/api/find.h",
    "server/app/app.h",
    "client/include/qvt/client.h",
    "client/lib/host/activity.h",
    "client/lib/local/cluster.h",
    "generated/silo.pb-c.h",
    "generated/silo_server.h",
]


class Scratch(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        subprocess.run(["git", "init", "-q", folder.name], check=True)
        for header in HEADERS:
            self.write(header, "")

    def write(self, path, text):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)


class Layers(Scratch):
    def expect_fault(self, path, include, words):
        self.write(path, f"\n#include {include}\n")
        faults = layers.check(self.root)
        self.assertEqual(len(faults), 1, faults)
        self.assertTrue(faults[0].startswith(f"{path}:2: "), faults[0])
        self.assertIn(words, faults[0])

    def expect_clean(self, path, *includes):
        self.write(path, "".join(f"#include {include}\n" for include in includes))
        self.assertEqual(layers.check(self.root), [])

    def test_only_listed_core_files_include_a_feature(self):
        self.write("server/propose/homes/homes.h", "")
        self.expect_clean("server/propose/register.c", '"server/propose/homes/homes.h"')
        self.expect_clean("server/propose/drains/drain.c", '"server/propose/homes/homes.h"')
        self.expect_fault("server/propose/a.c", '"server/propose/homes/homes.h"', "must not include the feature homes")

    def test_a_listed_file_includes_only_its_features(self):
        self.write("common/rules/guard/votes.h", "")
        self.expect_fault("server/propose/register.c", '"rules/guard/votes.h"', "must not include the feature guard")

    def test_base_includes_libc_only(self):
        self.expect_fault("common/base/a.c", "<uv.h>", "layer common/base must not include uv.h")

    def test_base_does_not_include_version(self):
        self.expect_fault("common/base/a.c", '"rules/semver.h"', "layer common/base must not include common/rules")

    def test_version_does_not_include_rpc(self):
        self.expect_fault("common/rules/a.c", '"rpc/wire/frame.h"', "layer common/rules must not include common/rpc/wire")

    def test_wire_does_not_include_http2(self):
        self.expect_fault("common/rpc/wire/a.c", '"rpc/http2/session.h"', "layer common/rpc/wire must not include common/rpc/http2")

    def test_http2_does_not_include_the_loop(self):
        self.expect_fault("common/rpc/http2/a.c", "<uv.h>", "layer common/rpc/http2 must not include uv.h")

    def test_net_does_not_include_call(self):
        self.expect_fault("common/rpc/net/a.c", '"rpc/call/call.h"', "layer common/rpc/net must not include common/rpc/call")

    def test_rpc_does_not_include_the_server(self):
        self.expect_fault("common/rpc/call/a.c", '"server/app/app.h"', "layer common/rpc/call must not include server/app")

    def test_mirror_has_no_time(self):
        self.expect_fault("server/mirror/a.c", "<time.h>", "server/mirror must not include time.h")

    def test_mirror_has_no_clock(self):
        self.expect_fault("server/mirror/a.c", '"base/clock.h"', "server/mirror must not include common/base/clock.h")

    def test_mirror_has_no_log(self):
        self.expect_fault("server/mirror/a.c", '"base/log.h"', "server/mirror must not include common/base/log.h")

    def test_rules_have_no_thread(self):
        self.expect_fault("common/rules/a.c", "<pthread.h>", "layer common/rules must not include pthread.h")

    def test_angle_brackets_do_not_hide_a_layer(self):
        self.expect_fault("client/lib/core/a.c", "<server/mirror/state.h>", "must not include server/mirror")

    def test_mirror_sees_messages_only(self):
        self.expect_fault("server/mirror/a.c", '"generated/silo_server.h"', "only messages")

    def test_mirror_does_not_include_the_store(self):
        self.expect_fault("server/mirror/a.c", '"server/store/store.h"', "must not include server/store")

    def test_store_does_not_include_the_service(self):
        self.expect_fault("server/store/a.c", '"server/api/find.h"', "must not include server/api")

    def test_client_does_not_include_the_server(self):
        self.expect_fault("client/lib/core/a.c", '"server/mirror/state.h"', "must not include server/mirror")

    def test_mirror_does_not_include_propose(self):
        self.expect_fault("server/mirror/a.c", '"server/propose/command.h"', "must not include server/propose")

    def test_record_does_not_include_the_mirror(self):
        self.expect_fault("server/record/a.c", '"server/mirror/state.h"', "must not include server/mirror")

    def test_core_of_the_client_does_not_include_the_host(self):
        self.expect_fault("client/lib/core/a.c", '"client/lib/host/activity.h"', "must not include client/lib/host")

    def test_core_of_the_client_does_not_include_the_local_tracker(self):
        self.expect_fault("client/lib/core/a.c", '"client/lib/local/cluster.h"', "must not include client/lib/local")

    def test_cli_does_not_include_the_server(self):
        self.expect_fault("qvtctl/cli/a.c", '"server/store/store.h"', "must not include server/store")

    def expect_below_commands(self, part):
        self.write("qvtctl/commands/all.h", "")
        self.expect_fault(f"qvtctl/{part}/a.c", '"qvtctl/commands/all.h"', "must not include qvtctl/commands")

    def test_cli_does_not_include_the_commands(self):
        self.expect_below_commands("cli")

    def test_release_does_not_include_the_commands(self):
        self.expect_below_commands("release")

    def test_wrapper_does_not_include_the_commands(self):
        self.expect_below_commands("wrapper")

    def test_cli_does_not_include_the_release(self):
        self.write("qvtctl/release/release.h", "")
        self.expect_fault("qvtctl/cli/a.c", '"qvtctl/release/release.h"', "must not include qvtctl/release")

    def test_generator_does_not_include_rpc(self):
        self.expect_fault("tools/generator/a.c", '"rpc/call/call.h"', "must not include common/rpc/call")

    def test_paths_are_rooted(self):
        self.expect_fault("common/rpc/wire/a.c", '"frame.h"', "is not a path from the source root")

    def test_general_parts_of_the_proxy_do_not_include_those_for_haproxy(self):
        self.write("qvtctl/proxy/haproxy/backend.h", "")
        self.expect_fault("qvtctl/proxy/a.c", '"qvtctl/proxy/haproxy/backend.h"', "must not include qvtctl/proxy/haproxy")

    def test_every_folder_has_a_layer(self):
        self.write("server/extra/a.c", "")
        self.assertEqual(layers.check(self.root), ["server/extra/a.c:1: in no layer"])

    def test_arrows_downward_are_clean(self):
        self.expect_clean("server/app/a.c", '"server/api/find.h"', '"rpc/call/call.h"', "<uv.h>", "<time.h>")
        self.expect_clean("server/mirror/a.c", '"base/buf.h"', '"qvt/status.h"', '"generated/silo.pb-c.h"')
        self.expect_clean("client/lib/core/a.c", '"qvt/client.h"', '"qvt/rpc/server.h"', '"rules/semver.h"')


class Paths(Scratch):
    def faulty(self):
        return {fault.split(": ")[0] for fault in paths.check(self.root)}

    def test_names_that_windows_refuses_are_found(self):
        refused = {"a/nul", "AUX.c", "com1.tar.gz", "a:b", "what?", "a\\b", "dot.", "blank "}
        for path in (*refused, "con/file", "null", "console.js", "nul-byte", ".hidden"):
            self.write(path, "")
        self.assertEqual(refused | {"con"}, self.faulty())

    def test_links_are_found(self):
        (self.root / "to-folder").symlink_to("common")
        (self.root / "to-nothing").symlink_to("missing")
        self.assertEqual({"to-folder", "to-nothing"}, self.faulty())

    def test_names_that_differ_only_in_case_are_found(self):
        self.write("common/base/Buf.h", "")
        self.write("Server/other.h", "")
        self.assertEqual({"common/base/buf.h", "server"}, self.faulty())


class Sources(Scratch):
    def test_long_file_is_found(self):
        self.write("common/base/a.c", "int x;\n" * 801)
        self.assertEqual(sources.check(self.root), ["common/base/a.c:801: longer than 800 lines, without comments and blank lines"])

    def test_comments_and_blank_lines_do_not_count(self):
        self.write("common/base/a.c", "/* one\n * two */\nint x;\n\n" * 800)
        self.assertEqual(sources.check(self.root), [])

    def test_long_test_is_allowed(self):
        self.write("tests/unit/a.c", "int x;\n" * 801)
        self.assertEqual(sources.check(self.root), [])

    def test_marker_is_found(self):
        word = "FIX" + "ME"
        self.write("common/base/a.c", f"int x; /* {word} later */\n")
        self.assertEqual(sources.check(self.root), [f"common/base/a.c:1: unfinished: {word}"])

    def test_fork_of_python_is_found(self):
        self.write("tests/a.py", "subprocess.Popen(command, preexec" + "_fn=limit)\n")
        self.assertEqual(len(sources.check(self.root)), 1)

    def test_template_of_mktemp_is_no_marker(self):
        self.write("tests/a.sh", "mktemp /tmp/a." + "X" * 6 + "\n")
        self.assertEqual(sources.check(self.root), [])


class Conditionals(Scratch):
    def test_what_stands_for_an_if_is_found(self):
        for code, words in [("a->x = c ? y : a->x;", "?: assigns a->x to itself"), ("x = c ? x\n : y;", "?: assigns x to itself"),
                            ("return a ? 1 : b ? 2 : 3;", "a chain of ?:"), ("x = a ? 1 : (b ? 2 : 3);", "a chain of ?:"),
                            ("QVT_TRY(c ? f() : QVT_OK);", "?: decides what QVT_TRY runs")]:
            self.write("server/api/a.c", f"/* one\n */\n{code}\n")
            self.assertEqual(conditionals.check(self.root), [f"server/api/a.c:3: {words}; write an if"])

    def test_plain_values_comments_and_texts_are_clean(self):
        self.write("server/api/a.c", 'x = c ? y : z; /* a ? b ? */\nQVT_TRY(f(a ? "?" : "", b ? \'?\' : 0));\n')
        self.assertEqual(conditionals.check(self.root), [])


class CSharp(Scratch):
    def faults_of(self, code):
        self.write("tests/A.cs", code + "\n")
        return [fault.removeprefix("tests/A.cs:") for fault in csharp.check(self.root)]

    def test_wide_code_comments_and_texts_are_found(self):
        for form in ("F({});", "// {}", "/// <summary>{}</summary>", 'F("{}");'):
            word = "x" * (120 - len(form.format("")))
            self.assertEqual(self.faults_of(form.format(word)), [])
            self.assertEqual(self.faults_of(form.format(word + "x")), ["1: wider than 120 columns"])

    def test_chained_and_nested_choices_are_found(self):
        for code in ("return a ? 1\n    : b ? 2\n    : 3;", "return a ? 1\n    : (b ?? (c ? 2 : 3));",
                     'F(@"\\");\nF($"{(a ? "x" : b ? "y" : "z")}");'):
            self.assertEqual(self.faults_of(code), ["2: a chain of ?:; write an if"], code)

    def test_choice_that_keeps_a_value_is_found(self):
        self.assertEqual(self.faults_of("x = a?.B is null ? x : y;"), ["1: ?: assigns x to itself; write an if"])

    def test_other_question_marks_are_clean(self):
        for code in ("int? x = a?.B ?? c?[0] ?? (d ? 1 : 2); // a ? b ? c", 'F("""\n" a ? b ? c\n""");',
                     'F($"a ? {(a ? "x" : "")} ? {(b ? 1 : 2)}");'):
            self.assertEqual(self.faults_of(code), [], code)

    def test_long_paragraph_is_found(self):
        ten = "F();\n" * 10
        self.assertEqual(self.faults_of(ten + "F();"), ["11: more than 10 statements without a blank line; write paragraphs"])
        self.assertEqual(self.faults_of(ten + "\n" + ten), [])
        self.assertEqual(self.faults_of("using System;\nprivate int x;\n" * 11), [])


class Reasons(Scratch):
    def test_both_sides_are_compared(self):
        self.write("docs/reference/errors.md", "| NOT_FOUND | 404 | `GONE` | told |\n| | | `NEVER` | told |\n")
        self.write("docs/reference/security.md", "| UNAUTHENTICATED | 401 | `WHO` | told |\n")
        given = 'return qvt_error_set(error, QVT_NOT_FOUND,\n    "{}", "words");\n'
        self.write("server/api/a.c", "".join(given.format(reason) for reason in ("GONE", "WHO", "SECRET")))
        self.assertEqual(
            reasons.check(self.root),
            ["server/api/a.c: reason SECRET is in no document", "docs/reference/errors.md: nobody gives the reason NEVER"],
        )


class Clocks(Scratch):
    def test_duration_by_the_wall_clock_is_found(self):
        self.write("common/base/a.c", "static long late(void)\n{\n    return clock_wall_us(clock) - began_us;\n}\n")
        self.assertEqual(
            clocks.check(self.root, {}), ["common/base/a.c:3: late reads the wall clock (clock_wall_us), which may step"]
        )
        self.assertEqual(clocks.check(self.root, {("common/base/a.c", "late"): "why"}), [])

    def test_comment_and_monotonic_clock_are_clean(self):
        self.write("common/base/a.c", "/* not time(NULL) */\nlong now(void)\n{\n    return clock_monotonic_us(clock);\n}\n")
        self.assertEqual(clocks.check(self.root, {}), [])

    def test_entry_without_a_reading_is_found(self):
        self.assertEqual(len(clocks.check(self.root, {("common/base/a.c", "gone"): "why"})), 1)

    def test_timed_wait_needs_a_monotonic_condition(self):
        self.write("client/a.c", "int sleepy(void)\n{\n    return pthread_cond_timedwait(&c, &m, &t);\n}\n")
        self.assertEqual(len(clocks.check(self.root, {})), 1)
        self.write("client/b.c", "void make(void)\n{\n    thread_cond_init(&c);\n}\n")
        self.assertEqual(clocks.check(self.root, {}), [])


class References(Scratch):
    def test_missing_page_and_section_are_found(self):
        self.write("docs/a.md", "# A page\n\n[there](a.md#a-page) [gone](b.md) [lost](a.md#nowhere)\n")
        self.assertEqual(
            references.check(self.root),
            ["docs/a.md:3: b.md is not there", "docs/a.md:3: a.md#nowhere has no section #nowhere"],
        )

    def test_document_by_name_is_found_in_comments(self):
        self.write("common/base/a.c", "/* SP" + "EC 7.4 */\n/* RFC 9113 \u00a75.1, docs/a.md */\n")
        faults = references.check(self.root)
        self.assertEqual(["common/base/a.c:1", "common/base/a.c:2"], [fault.split(": ")[0] for fault in faults])

    def test_missing_source_file_is_found_in_comments(self):
        self.write("server/mirror/a.c", '#include "other.h"\n/* mirror/a.c, a.c, <uv.h>,\n * propose/a.c */\n')
        self.assertEqual(references.check(self.root), ["server/mirror/a.c:3: propose/a.c is not there"])

    def test_function_that_its_file_does_not_define_is_found_in_the_map_of_the_guard(self):
        self.write("common/rules/a.c", "static bool is_bad(void)\n{\n    return has_moved();\n}\n")
        self.write("tests/test_a.py", "class A:\n    def test_stops(self):\n        pass\n")
        self.write("docs/internals/guard.md", "`is_bad` in `rules/a.c`, `test_stops` in `test_a.py`\n`has_moved` in `a.c`\n")
        self.assertEqual(references.check(self.root), ["docs/internals/guard.md:2: a.c does not define has_moved"])

    def test_missing_test_is_found_in_comments(self):
        self.write("tests/a_test.c", "static void five_calls_stop(void)\n")
        self.write("common/rules/a.c", "/* Test: five_calls_stop. */\n/* Test:\n * four_calls_stop. */\n")
        self.assertEqual(references.check(self.root), ["common/rules/a.c:2: no test is called four_calls_stop"])

    def test_example_that_the_index_lacks_is_found(self):
        self.write("examples/README.md", "`a/main.c` `b.c` is a silo\n")
        for name in ("a/main.c", "a/other.c", "b.c", "b/main.c", "silo/main.c"):
            self.write(f"examples/{name}", "")
        self.assertEqual(
            references.check(self.root),
            ["examples/README.md: examples/b is not named", "examples/README.md: examples/silo is not named"],
        )


if __name__ == "__main__":
    unittest.main()
