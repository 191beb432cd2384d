#!/usr/bin/python3
"""Flags, variables and the file of --config: who wins, what is refused, and that docs/reference/configuration.md says what --help says.

usage: test_configuration.py [--write]    with --write: puts the flags of --help into docs/reference/configuration.md
"""

import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import harness
from qvtd_help import flags, groups, run

DOCUMENT = harness.ROOT / "docs/reference/configuration.md"
BEGIN, END = "<!-- flags -->\n", "<!-- end of flags -->\n"
WITHOUT_IDENTITY = "; to serve without identity, leave auth-file out: anyone may then do everything"


def table():
    lines = []
    for heading, group in groups().items():
        lines += [f"### {heading}", "", "| flag and key | default | |", "|---|---|---|"]
        for name, value, meaning, default in group:
            shown = f"`{default}`" if default else ""
            lines.append(f"| `{name}`{value and ' ' + value} | {shown} | {meaning} |")
        lines.append("")
    return "\n".join(lines)


class Configuration(harness.TestCase):
    def file(self, text, name="qvtd.conf"):
        path = f"{self.folder}/{name}"
        with open(path, "wb") as file:
            file.write(text if isinstance(text, bytes) else text.encode())
        return path

    def refused(self, text, rule):
        path = self.file(text)
        done = run("--config", path)
        self.assertEqual(78, done.returncode, done)
        self.assertEqual(f"qvtd: {path}:{rule}\n", done.stderr)
        self.assertEqual("", done.stdout)

    def cache_ttl(self, *args, environment=None):
        """What the server that is started so says about the age of its answers."""
        with harness.Server("memory", args, environment) as server:
            return server.curl("GET", "/v1/status").json["cacheTtl"]

    def test_a_flag_wins_over_a_variable_and_a_variable_over_the_file(self):
        path = self.file("cache-ttl = 3s\n")
        variable = {"QVT_CACHE_TTL": "5s"}
        self.assertEqual("10s", self.cache_ttl())
        self.assertEqual("3s", self.cache_ttl("--config", path))
        self.assertEqual("3s", self.cache_ttl(f"--config={path}"))
        self.assertEqual("3s", self.cache_ttl(environment={"QVT_CONFIG": path}))
        self.assertEqual("5s", self.cache_ttl("--config", path, environment=variable))
        self.assertEqual("7s", self.cache_ttl("--config", path, "--cache-ttl", "7s", environment=variable))

    def test_durations_and_shares_are_as_people_type_them(self):
        path = self.file("; a comment\ncache-ttl = 0.5m\npreserve-percent = 15 %\nkeep-dead = 1h30m\nkeepalive = 0\n")
        self.assertEqual("30s", self.cache_ttl("--config", path))
        self.assertEqual("0s", self.cache_ttl(environment={"QVT_CACHE_TTL": "0"}))

    def test_quotes_and_blanks_around_a_path_open_the_same_database(self):
        ids = set()
        for path in ("{}", '"{}"', " '{}'\r"):
            with harness.Server("sqlite:" + path.format(f"{self.folder}/qvt.db")) as server:
                server.curl("PUT", "/v1/actor-types/Order/state-floor", {"stateFloor": 2})
                ids.add(server.curl("GET", "/v1/status").json["position"]["storeId"])
        self.assertEqual(1, len(ids - {""}), ids)

    def test_a_slip_in_the_path_creates_no_database(self):
        for name in ("qvt.db ; the data", "qvt.db #old", "qvt.db;", 'qvt.db"', "“qvt.db”", "qvt.db?mode=rwc", "${DB}"):
            done = run("--grpc-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0", "--store", f"sqlite:{self.folder}/{name}")
            self.assertEqual(78, done.returncode, done)
            self.assertIn("--store: the path", done.stderr)
        self.assertEqual([], list(Path(self.folder).iterdir()))
        self.refused("store = redis://127.0.0.1 ; ours\n", "1: store: the host has a blank, a quote or a comment")

    def test_a_database_that_has_a_strange_name_already_is_opened(self):
        path = self.file("", "qvt.db ; the data")
        with harness.Server(f"sqlite:{path}"):
            self.assertGreater(sum(file.stat().st_size for file in Path(self.folder).glob("qvt.db ;*")), 0)

    def test_the_flag_names_another_file_than_the_variable(self):
        first, second = self.file("cache-ttl = 3s", "first"), self.file("cache-ttl = 4s", "second")
        self.assertEqual("4s", self.cache_ttl("--config", second, environment={"QVT_CONFIG": first}))

    def test_comments_spaces_and_line_ends_are_as_people_write_them(self):
        text = "# a comment\r\n\r\n   cache-ttl\t=  6s   # another = one\r\n#log-level = loud\nstore = memory"
        self.assertEqual("6s", self.cache_ttl("--config", self.file(text)))

    def test_every_encoding_of_editors_is_read(self):
        text = "# Länge\r\ncache-ttl = 6s\r\n"
        for encoding in ("utf-8-sig", "utf-16", "utf-16-be"):
            self.assertEqual("6s", self.cache_ttl("--config", self.file(text.encode(encoding))), encoding)

    def test_quotes_around_a_value_do_not_count(self):
        path = self.file(f"store = \"sqlite:{self.folder}/a #b.db\"  # another\ncache-ttl = '6s'\n")
        with harness.Server(None, ["--config", path]) as server:
            self.assertEqual("6s", server.curl("GET", "/v1/status").json["cacheTtl"])
        self.assertTrue((harness.Path(self.folder) / "a #b.db").exists())

    def test_what_turns_out_later_is_told_with_file_and_line_too(self):
        ports = "grpc-listen = 127.0.0.1:0\nhttp-listen = 127.0.0.1:0\n"
        for line, why in (
            ("store = sqlite:/proc/none/a.db", "cannot create /proc/none"),
            ("auth-file = /nowhere/auth", "cannot read /nowhere/auth: No such file or directory"),
            ("tls-cert = /nowhere/a.pem", "--tls-cert needs --tls-key"),
            ("min-lease-ttl = 1h", "--min-lease-ttl is above --max-lease-ttl"),
        ):
            path = self.file(f"{ports}{line}\n")
            self.assertIn(f"qvtd: {path}:3: {why}", run("--config", path, "--start-wait=0s").stderr)
        path = self.file("min-lease-ttl = 1h\n")
        self.assertTrue(run("--config", path, "--min-lease-ttl=2h").stderr.startswith("qvtd: --min-lease-ttl is above"))

    def test_a_value_may_contain_the_signs(self):
        path = self.file(f"store = sqlite:{self.folder}/a=b#c.db\n")
        with harness.Server(None, ["--config", path]) as server:
            server.curl("GET", "/v1/status")
        self.assertTrue((harness.Path(self.folder) / "a=b#c.db").exists())

    def test_case_and_underscores_do_not_matter(self):
        path = self.file("STORE = Memory\nCache_TTL = 3s\nlog-level = INFO\nlog_format = JSON\nsize = 1\n")
        self.assertIn('5: unknown key "size"', run("--config", path).stderr)
        path = self.file("STORE = Memory\nCache_TTL = 3s\nlog-level = INFO\nlog_format = JSON\ninsecure = No\n")
        with harness.Server(None, ["--config", path]) as server:
            self.assertEqual("3s", server.curl("GET", "/v1/silos").json["cacheTtl"])

    def test_what_is_wrong_is_told_with_file_and_line(self):
        self.refused("cache-tll = 3s\n", '1: unknown key "cache-tll"; see qvtd --help')
        self.refused("\n\nconfig = other\n", '3: unknown key "config"; see qvtd --help')
        self.refused("cache-ttl = 3s\n# x\ncache-ttl = 3s\n", '3: "cache-ttl" is set twice, first on line 1')
        self.refused("cache-ttl = soon\n", '1: cache-ttl: "soon" is not a duration such as 500ms, 10s, 1.5h, 1h30m or 7d')
        self.refused("max-silos = 0\n", "1: max-silos: 0 is not within 1 and 10000000")
        self.refused("log-format = xml\n", '1: log-format: "xml" is not one of text, json')
        self.refused("http-host = http://a\n", '1: http-host: "http://a" is not host names with commas between, such as tracker.example,10.0.0.1')
        for origin in ("board.example", "https://", "https://a/", "http://a:80", "https://a:443", "https://a,,", "http://a:", "*,http://a"):
            entry = origin.split(",")[0] if origin != "https://a,," else ""
            self.refused(f"http-allow-origin = {origin}\n", f'1: http-allow-origin: "{entry}" is not an origin as browsers send it, such as https://board.example or http://10.0.0.1:3000')
        self.refused("grpc-listen = nowhere\n", '1: grpc-listen: "nowhere" is not a numeric address or localhost, and a port, such as 127.0.0.1:7070 or 0.0.0.0:7070')
        self.refused("store = disk\n", '1: store: the value is neither memory, sqlite:PATH nor a redis:// URL')
        self.refused("store = redis://a:b\n", "1: store: a port is a number from 1 to 65535")
        self.refused("store = 'memory\n", "1: store: a quote begins the value and does not end it")
        self.refused("store =\n", '1: "store" needs a value (STORE)')
        self.refused("auth-file =\n", f'1: "auth-file" needs a value (FILE){WITHOUT_IDENTITY}')
        self.refused("store memory\n", '1: the line is not "key = value"')
        self.refused("= memory\n", '1: unknown key ""; see qvtd --help')
        self.refused(b"\nstore = \xff\n", "2: not UTF-8 text")
        self.refused(b"\n\nstore = a\0b\n", "3: a control character, such as NUL or ESC, is in the text")
        self.refused("# " + "x" * (1 << 20), "1: the file is over 1048576 bytes")

    def test_a_file_that_cannot_be_read_is_one_line_and_exit_78(self):
        for path in (f"{self.folder}/missing", self.folder):
            done = run("--config", path)
            self.assertEqual(78, done.returncode)
            self.assertRegex(done.stderr, f"^qvtd: cannot read {re.escape(path)}: [^\n]+\n$")
        self.assertIn("--config needs a value", run("--config").stderr)

    def test_an_empty_text_is_refused_and_switches_nothing_off(self):
        """What people get from --auth-file "$FILE" when nobody has set FILE."""
        for name, value, _, _ in flags():
            if value not in ("FILE", "STORE", "ADDR:PORT", "NAME"):
                continue
            variable = "QVT_" + name.upper().replace("-", "_")
            rule = f" needs a value ({value}){WITHOUT_IDENTITY if name == 'auth-file' else ''}\n"
            for done, source in (
                (run(f"--{name}", "", "--insecure"), f"--{name}"),
                (run(f"--{name}=", "--insecure"), f"--{name}"),
                (name == "auth-file" and run("--insecure", environment={variable: ""}), variable),
            ):
                if not done:
                    continue
                self.assertEqual((78, f"qvtd: {source}{rule}", ""), (done.returncode, done.stderr, done.stdout))

    def test_a_near_miss_of_a_variable_that_protects_the_tracker_is_refused(self):
        for name, meant in (("QVT_AUTHFILE", "QVT_AUTH_FILE"), ("qvt_auth_file", "QVT_AUTH_FILE"), ("QVTD_STORE", "QVT_STORE"),
                            ("QVT_TLS__CERTS", "QVT_TLS_CERT"), ("QVT_REDIS_PASWORD_FILE", "QVT_REDIS_PASSWORD_FILE"),
                            ("QVT_CONFGI", "QVT_CONFIG")):
            done = run("--store=memory", environment={name: "s3cret"})
            self.assertEqual((78, f"qvtd: the variable {name} is unknown, and looks like {meant}: rename it to that, or unset it\n"),
                             (done.returncode, done.stderr))
        self.assertEqual(78, run("--store=memory", environment={"QVT_AUTHFILE": ""}).returncode)

    def test_other_unknown_variables_stop_no_tracker(self):
        others = {"QVT_LOGLEVEL": "debug", "QVT_AUTH_PATH": "a", "QVT_STORE_NET": "10.9.8", "QVT_TLSCERT": "",
                  "QVT_CLIENT_TLS_KEY": "a", "QVT_STORE_PORT": "tcp://10.0.0.1:1", "QVT_TLS_SERVICE_HOST": "10.0.0.1",
                  "QT_CONFIG": "release"}
        self.assertEqual("10s", self.cache_ttl(environment=others))

    def test_every_flag_is_a_variable_and_a_key(self):
        for name, value, _, _ in flags():
            bad = "" if value in ("FILE", "STORE", "ADDR:PORT", "NAME") else "?"
            if not bad:
                continue
            variable = "QVT_" + name.upper().replace("-", "_")
            self.assertIn(f"qvtd: {variable}: ", run(environment={variable: bad}).stderr)
            self.refused_key(name, bad)

    def refused_key(self, name, value):
        path = self.file(f"{name} = {value}\n")
        self.assertIn(f"qvtd: {path}:1: {name}: ", run("--config", path).stderr)

    def test_every_default_is_a_value(self):
        text = "".join(f"{name} = {default}\n" for name, _, _, default in flags() if default)
        text = re.sub(r"127\.0\.0\.1:\d+", "127.0.0.1:0", text)
        self.assertEqual("10s", self.cache_ttl("--config", self.file(text)))

    def test_beyond_loopback_needs_a_word(self):
        for flag in ("grpc-listen", "http-listen"):
            for address in ("0.0.0.0:0", "[::]:0", "192.0.2.1:0", "[2001:db8::1]:0", "128.0.0.1:0", "126.255.255.255:0"):
                done = run("--store", "memory", f"--{flag}", address)
                self.assertEqual(78, done.returncode)
                self.assertRegex(done.stderr, f"^qvtd: --{flag} {re.escape(address)} is beyond loopback[^\n]*--insecure[^\n]*\n$")
                self.assertEqual("", done.stdout)

    def test_a_switch_is_a_flag_alone_or_true_or_false(self):
        every = ("0.0.0.0:0", "0.0.0.0:0")
        for args, environment in ((["--insecure"], None), (["--insecure=true"], None), ([], {"QVT_INSECURE": "true"})):
            server = harness.Server("memory", args, environment)
            server.listen = every
            with server:
                self.assertRegex(server.grpc, r"^0\.0\.0\.0:\d+$")
        for args in (["--insecure=false"], ["--insecure", "--insecure=false"]):
            done = run("--store", "memory", "--grpc-listen", "0.0.0.0:0", *args)
            self.assertEqual(78, done.returncode)
        self.assertIn('"maybe" is not one of true, false', run("--insecure=maybe").stderr)

    def test_every_loopback_address_needs_none(self):
        server = harness.Server("memory")
        server.listen = ("127.0.0.2:0", "[::1]:0")
        with server:
            self.assertRegex(server.http, r"^\[::1\]:\d+$")

    def test_localhost_is_the_loopback_address(self):
        server = harness.Server("memory")
        server.listen = ("localhost:0", "LOCALHOST:0")
        with server:
            self.assertRegex(server.grpc, r"^127\.0\.0\.1:\d+$")
            self.assertRegex(server.http, r"^127\.0\.0\.1:\d+$")

    def test_unknown_fields_of_json_are_refused_unless_they_are_to_be_ignored(self):
        body = {"silo": {"siloId": "a", "address": "h", "port": 1, "colour": "red"}, "mood": [{"x": 1}]}
        with harness.Server("memory") as server:
            answer = server.curl("POST", "/v1/silos", body)
            self.assertEqual(400, answer.status)
            self.assertIn("colour", answer.json["message"])
        with harness.Server("memory", ["--json-unknown-fields=ignore"]) as server:
            self.assertEqual(200, server.curl("POST", "/v1/silos", body).status)

    def test_the_help_begins_with_the_eight_common_flags(self):
        heading, group = next(iter(groups().items()))
        self.assertEqual("Common flags", heading)
        self.assertEqual(["store", "grpc-listen", "http-listen", "auth-file", "tls-cert", "tls-key", "config", "log-level"],
                         [name for name, _, _, _ in group])

    def test_the_help_has_every_flag_in_a_small_group(self):
        listed = re.findall(r"(?m)^  --(\S+)", run("--help").stdout)
        self.assertEqual(listed, [name for name, _, _, _ in flags()] + ["help", "version"])
        self.assertLessEqual(max(map(len, groups().values())), 20)

    def test_the_help_has_at_most_100_columns(self):
        self.assertEqual([], [line for line in run("--help").stdout.splitlines() if len(line) > 100])

    def test_the_document_says_what_the_help_says(self):
        text = DOCUMENT.read_text(encoding="utf-8")
        self.assertEqual(table(), text[text.index(BEGIN) + len(BEGIN) : text.index(END)])


def write():
    text = DOCUMENT.read_text(encoding="utf-8")
    head, tail = text[: text.index(BEGIN)], text[text.index(END) :]
    DOCUMENT.write_text(head + BEGIN + table() + tail, encoding="utf-8")


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        write()
    else:
        harness.main()
