#!/usr/bin/python3
"""Each kind of key either works in every role, or is refused before it is used."""

import contextlib
import http.client
import shutil
import signal
import ssl
import subprocess
import types

from imports import harness
import certificates
import redis_harness

USABLE = {
    "P-384": "ec -pkeyopt ec_paramgen_curve:P-384",
    "P-521": "ec -pkeyopt ec_paramgen_curve:P-521",
    "Ed25519": "ed25519",
    "RSA": "rsa:2048",
    "RSA-PSS": "rsa-pss -pkeyopt rsa_keygen_bits:2048",
}
USELESS = {
    "P-224": ("ec -pkeyopt ec_paramgen_curve:P-224", "use P-256"),
    "secp256k1": ("ec -pkeyopt ec_paramgen_curve:secp256k1", "use P-256"),
    "RSA-512": ("rsa:512", "no handshake works with its key (RSA, 512 bits)"),
    "no-signing": ("ed25519 -addext keyUsage=keyCertSign", "lacks the key usage digitalSignature"),
}


def run_qvtd(*args):
    return subprocess.run([harness.BIN_DIR / "qvtd", *args], capture_output=True, text=True, timeout=30)


def ask_health(endpoint, *flags):
    return harness.qvtctl("health", "--endpoint", endpoint, *flags, timeout_s=30)


class TestKeys(redis_harness.TestCase):
    def make(self, name, key):
        """A certificate that is its own authority."""
        files = certificates.Files(f"{self.folder}/{name}.pem", f"{self.folder}/{name}.key")
        subprocess.run(["openssl", "req", "-x509", "-newkey", *key.split(), "-noenc", "-subj", "/CN=x",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", files.key, "-out", files.certificate],
                       capture_output=True, check=True)
        return files

    def test_a_usable_key_works_on_both_ports_and_towards_redis(self):
        for name, key in USABLE.items():
            with self.subTest(name):
                pem, key = files = self.make(name, key)
                redis = self.use(redis_harness.RedisServer(tls=redis_harness.Tls(types.SimpleNamespace(files=files), files)))
                server = self.replica(redis.url, "--redis-tls-ca", pem, "--redis-tls-cert", pem, "--redis-tls-key", key,
                                      "--tls-cert", pem, "--tls-key", key, "--tls-client-auth", "require", "--tls-client-ca", pem)
                done = ask_health(server.grpc, "--tls-ca", pem, "--tls-cert", pem, "--tls-key", key)
                self.assertEqual(done.returncode, 0, done.stderr)
                for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
                    context = ssl.create_default_context(cafile=pem)
                    context.load_cert_chain(pem, key)
                    context.maximum_version = version
                    with contextlib.closing(http.client.HTTPSConnection(server.http, timeout=30, context=context)) as link:
                        link.request("GET", "/readyz")
                        self.assertEqual(link.getresponse().status, 200)

    def test_ed448_works_on_both_ports(self):
        """The peers use GnuTLS, because the OpenSSL of some systems is set up without Ed448."""
        pem, key = self.make("Ed448", "ed448")
        server = self.serve("--tls-cert", pem, "--tls-key", key, "--tls-client-auth", "require", "--tls-client-ca", pem)
        done = ask_health(server.grpc, "--tls-ca", pem, "--tls-cert", pem, "--tls-key", key)
        self.assertEqual(done.returncode, 0, done.stderr)
        for version in ("1.2", "1.3"):
            command = ["gnutls-cli", "--x509cafile", pem, "--x509certfile", pem, "--x509keyfile", key,
                       "--priority", f"NORMAL:-VERS-ALL:+VERS-TLS{version}", server.http]
            client = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
            with harness.LineStream(client) as lines, client.stdin as request:
                request.write(b"GET /readyz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
                while not lines.read_line().startswith("HTTP/1.1 200"):
                    pass

    def test_another_key_is_refused_at_the_start_and_at_a_reload(self):
        served = self.make("served", "ed25519")
        trusted = shutil.copy(served.certificate, f"{self.folder}/trusted.pem")
        server = self.serve("--tls-cert", served.certificate, "--tls-key", served.key, "--reload-interval", "0s")
        nowhere = f"127.0.0.1:{harness.free_port()}"
        for name, (key, why) in USELESS.items():
            with self.subTest(name):
                pem, key = self.make(name, key)
                for flags in (["--store", "memory", "--tls-cert", pem, "--tls-key", key],
                              ["--store", f"rediss://{nowhere}", "--redis-tls-cert", pem, "--redis-tls-key", key]):
                    done = run_qvtd("--grpc-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0", *flags)
                    self.assertEqual((done.returncode, done.stdout), (78, ""))
                    self.assertIn(why, done.stderr)
                done = ask_health(nowhere, "--tls-ca", trusted, "--tls-cert", pem, "--tls-key", key)
                self.assertIn(why, done.stderr)
                refusals = server.log().count("tls files not reloaded")
                shutil.copy(pem, served.certificate)
                shutil.copy(key, served.key)
                server.process.send_signal(signal.SIGHUP)
                harness.until(lambda: server.log().count("tls files not reloaded") > refusals, what="the refusal")
                self.assertEqual(ask_health(server.grpc, "--tls-ca", trusted).returncode, 0)


if __name__ == "__main__":
    harness.main()
