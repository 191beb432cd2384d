#!/usr/bin/python3
"""Stock gRPC clients in Python, C++ and Go register a silo, find it, watch it, cancel and hit a deadline, in clear and over
TLS. Node's is in tests/integration/node.

usage: test_stock.py BUILD-DIR [TEST...]    BUILD-DIR: where the compiled clients are kept
"""

import gzip
import re
import signal
import subprocess
import sys
from pathlib import Path

from google.protobuf import descriptor_pb2

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

import certificates  # noqa: E402
import example_calls  # noqa: E402
import example_routes  # noqa: E402
import example_tokens  # noqa: E402
import harness  # noqa: E402
import stop_signals  # noqa: E402
from stock_clients import OURS, build_go, is_fresh, protoc, run  # noqa: E402

GOOGLEAPIS = Path("/usr/share/gocode/src/google.golang.org/genproto/googleapis/api/annotations")
PATIENCE_S = 60
ANNOTATIONS = ["google/api/annotations.proto", "google/api/http.proto"]
build = None


def make_python():
    folder = build / "python"
    folder.mkdir(parents=True, exist_ok=True)
    protoc(f"--python_out={folder}", *OURS, *ANNOTATIONS)
    protoc("--plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin", f"--grpc_out={folder}", OURS[-1])
    return ["/usr/bin/python3", "-B", str(HERE / "python/client.py")], [str(folder)]


def make_cpp():
    folder, source = build / "cpp", HERE / "cpp/client.cc"
    program = folder / "client"
    if not is_fresh(program, source):
        folder.mkdir(parents=True, exist_ok=True)
        protoc(f"--cpp_out={folder}", *OURS, *ANNOTATIONS)
        protoc("--plugin=protoc-gen-grpc=/usr/bin/grpc_cpp_plugin", f"--grpc_out={folder}", OURS[-1])
        generated = [folder / name.replace(".proto", ".pb.cc") for name in OURS + ANNOTATIONS]
        generated.append(folder / OURS[-1].replace(".proto", ".grpc.pb.cc"))
        flags = run("pkg-config", "--cflags", "--libs", "grpc++", "protobuf").split()
        run("g++", "-std=c++17", "-O0", f"-I{folder}", source, *generated, "-o", program, *flags)
    return [str(program)], []


def make_go(source=HERE / "go/main.go", name="client"):
    return [str(build_go(build, source, name))], []


def googleapis_files():
    """google/api/http.proto and annotations.proto, as the googleapis project compiled them into its Go package."""
    for source in ("http.pb.go", "annotations.pb.go"):
        text = (GOOGLEAPIS / source).read_text()
        array = re.search(r"^var (?:fileDescriptor_\w+|\w+_rawDesc) = \[\]byte\{(.*?)^\}", text, re.MULTILINE | re.DOTALL)[1]
        packed = bytes(int(byte, 16) for byte in re.findall(r"0x([0-9a-f]{2})", array))
        # Debian 12's package has them compressed, and Debian 13's has not.
        yield descriptor_pb2.FileDescriptorProto.FromString(gzip.decompress(packed) if packed[:2] == b"\x1f\x8b" else packed)


class Stock(harness.TestCase):
    def test_the_annotations_are_those_of_googleapis(self):
        output = f"{self.folder}/files"
        protoc(f"-o{output}", *ANNOTATIONS)
        ours = descriptor_pb2.FileDescriptorSet.FromString(Path(output).read_bytes()).file
        theirs = {file.name: file for file in googleapis_files()}
        for file in [*ours, *theirs.values()]:
            file.options.ClearField("cc_enable_arenas")  # newer files leave it out: it is the default by now
        self.assertEqual(theirs, {file.name: file for file in ours})

    def expect_all(self, command, more, name, server, port, authority):
        silo = f"silo-{name}"
        out = run(*command, f"localhost:{port.rsplit(':', 1)[1]}", authority, *more, timeout=PATIENCE_S)
        self.assertEqual(
            [f"registered {silo}", f"found {silo} 2.1.0", f"watched {silo}", "ended Canceled", "ended DeadlineExceeded"],
            out.splitlines())

    def meet(self, name, make):
        command, more = make()
        plain = self.serve()
        self.expect_all(command, more, name, plain, plain.grpc, "")
        authority = certificates.Authority(self.folder, "Test authority")
        files = authority.sign("server", dns=["localhost"])
        secure = self.serve("--tls-cert", files.certificate, "--tls-key", files.key)
        self.expect_all(command, more, name, secure, secure.grpc, authority.files.certificate)

    def test_python(self):
        self.meet("python", make_python)

    def test_cpp(self):
        self.meet("cpp", make_cpp)

    def test_go(self):
        self.meet("go", make_go)

    def test_go_example_routes(self):
        example_routes.expect_routing(self, make_go(harness.ROOT / "examples/go/route/route.go", "route")[0])

    def test_go_silo_keeps_its_token_from_the_network_and_ignores_web_proxies(self):
        command, _ = make_go(harness.ROOT / "examples/go/silo.go", "silo")
        example_tokens.expect_careful_silo(self, lambda *words: [*command, *words], watches=False)

    def test_go_silo_of_the_examples(self):
        command, _ = make_go(harness.ROOT / "examples/go/silo.go", "silo")
        server = self.serve(long_leases=False)
        example_calls.begin_to_count(server)
        silo = harness.LineStream(subprocess.Popen([*command, server.grpc, "go-1", "11114"], stdout=subprocess.PIPE))
        self.addCleanup(silo.close)
        self.assertEqual("found go-1 2.1.0 127.0.0.1:11114", silo.read_line(PATIENCE_S))
        example_calls.expect_one_call(server)
        stop_signals.send_twice(silo.process, signal.SIGTERM)
        self.assertEqual("left", silo.read_line(PATIENCE_S))
        self.assertEqual(0, silo.process.wait(PATIENCE_S))


if __name__ == "__main__":
    build = Path(sys.argv.pop(1)).resolve()
    harness.main()
