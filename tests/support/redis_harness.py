"""Real Redis, Sentinels and a Redis Cluster on free ports of loopback, and a proxy that delays and cuts."""

import os
import queue
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import harness
from harness import until


def documented_user(name, password):
    """The words of the ACL SETUSER that docs/reference/redis.md gives for the user."""
    text = (harness.ROOT / "docs/reference/redis.md").read_text()
    line = re.search(rf"^ACL SETUSER {name} .*$", text, re.MULTILINE).group(0)
    return line.replace("PASSWORD", password).split()


class Tls:
    """What one end shows and trusts: the authority's certificate, its own, and its key."""

    def __init__(self, authority, own):
        self.authority, self.certificate, self.key = authority.files.certificate, own.certificate, own.key

    def settings(self):
        """Of redis-server and the Sentinels. They ask clients for a certificate, and speak TLS to each other."""
        return [("tls-ca-cert-file", self.authority), ("tls-cert-file", self.certificate), ("tls-key-file", self.key),
                ("tls-replication", "yes"), ("tls-cluster", "yes")]

    def flags(self):
        """Of redis-cli."""
        return ["--tls", "--cacert", self.authority, "--cert", self.certificate, "--key", self.key]


class RedisServer:
    """One redis-server; args are its own flags. With aof, an acknowledged write survives a kill."""

    program = "redis-server"

    def __init__(self, *args, aof=False, clustered=False, environment=None, tls=None):
        """tls: a Tls; then it speaks nothing else."""
        self.folder = tempfile.mkdtemp(prefix="qvt-redis-")
        self.clustered = clustered
        self.tls = tls
        durable = ["--appendonly", "yes", "--appendfsync", "always"] if aof else ["--appendonly", "no"]
        self.args = ["--bind", "127.0.0.1", "--dir", self.folder, "--save", ""] + durable + list(args)
        self.environment = {**os.environ, **(environment or {})}
        self.process = None
        self.reader = None
        self.port = harness.free_port()
        self.ports = ["--port", str(self.port)]
        if tls:
            self.ports = ["--port", "0", "--tls-port", str(self.port)]
            self.args += [word for name, value in tls.settings() for word in ("--" + name, value)]
        if self.clustered:
            self.ports += ["--cluster-enabled", "yes", "--cluster-port", str(harness.free_port())]

    @property
    def address(self):
        return f"127.0.0.1:{self.port}"

    @property
    def url(self):
        return f"{'rediss' if self.tls else 'redis'}://{self.address}"

    def start(self):
        """On the ports it has had since it was made, which nobody else is given."""
        log = self._spawn()
        if log is not None:
            self.process.wait()
            self.process.stdout.close()
            raise RuntimeError(f"redis-server does not start:\n{log}")
        self.reader = threading.Thread(target=self._drain, args=(self.process.stdout,), daemon=True)
        self.reader.start()
        return self

    def _spawn(self):
        """None when it is ready, else what it said."""
        command = [self.program] + self.ports + self.args
        self.process = subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self.environment
        )
        lines = []
        for line in self.process.stdout:
            lines.append(line)
            if "Ready to accept connections" in line:
                return None
        return "".join(lines)

    @staticmethod
    def _drain(stream):
        for _ in stream:
            pass

    def signal(self, number):
        self.process.send_signal(number)

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        if self.reader is not None:
            self.reader.join()
            self.process.stdout.close()
            self.reader = None

    def restart(self):
        self.kill()
        return self.start()

    def close(self):
        if self.process is not None:
            self.process.send_signal(signal.SIGCONT)
            self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def cli(self, *words, args=()):
        secure = self.tls.flags() if self.tls else []
        command = ["redis-cli", "-h", "127.0.0.1", "-p", str(self.port), *secure, *args, *map(str, words)]
        output = subprocess.run(command, capture_output=True, timeout=60, check=False).stdout
        return output.decode(errors="backslashreplace").strip()

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, value, trace):
        self.close()


class Sentinel(RedisServer):
    """Watches one master, called mymaster."""

    def __init__(self, master_port, quorum=2, tls=None):
        super().__init__(tls=tls)
        config = Path(self.folder) / "sentinel.conf"
        ports = f"port 0\ntls-port {self.port}\n" if tls else f"port {self.port}\n"
        secure = "".join(f"{name} {value}\n" for name, value in tls.settings()) if tls else ""
        config.write_text(
            f"{ports}{secure}bind 127.0.0.1\ndir {self.folder}\n"
            f"sentinel monitor mymaster 127.0.0.1 {master_port} {quorum}\n"
            "sentinel down-after-milliseconds mymaster 800\nsentinel failover-timeout mymaster 4000\n"
        )
        self.ports = []
        self.args = [str(config), "--sentinel"]

    def start(self):
        self.process = subprocess.Popen(
            [self.program] + self.args, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )
        until(lambda: self.cli("PING") == "PONG", what="the Sentinel")
        return self


class RedisCluster:
    """Six nodes, three of them masters."""

    def __init__(self, *args, tls=None):
        self.nodes = []
        for _ in range(6):
            self.nodes.append(RedisServer("--cluster-node-timeout", "1500", *args, clustered=True, tls=tls))

    def start(self):
        for node in self.nodes:
            node.start()
        addresses = [node.address for node in self.nodes]
        secure = self.nodes[0].tls.flags() if self.nodes[0].tls else []
        command = ["redis-cli", *secure, "--cluster", "create", *addresses, "--cluster-replicas", "1", "--cluster-yes"]
        made = subprocess.run(command, capture_output=True, text=True, timeout=120)
        assert made.returncode == 0, made.stdout + made.stderr
        for node in self.nodes:
            until(lambda: "cluster_state:ok" in node.cli("CLUSTER", "INFO"), what="the cluster")
            # A replica that never had its master's data is not elected in its place.
            until(lambda: "role:master" in node.cli("INFO", "replication") or "master_link_status:up" in node.cli("INFO", "replication"),
                  what="the Redis replicas")
        return self

    @property
    def url(self):
        return self.nodes[0].url.split(":")[0] + "+cluster://" + ",".join(node.address for node in self.nodes)

    def owner(self, key):
        """The live node that serves the key's slot."""
        slot = next(node for node in self.nodes if node.process.poll() is None).cli("CLUSTER", "KEYSLOT", key)
        for node in self.nodes:
            if node.process.poll() is None and "master" in node.cli("ROLE").split("\n")[0]:
                for line in node.cli("CLUSTER", "NODES").split("\n"):
                    words = line.split()
                    if "myself" in words[2]:
                        ranges = [span.split("-") for span in words[8:] if not span.startswith("[")]
                        if any(int(span[0]) <= int(slot) <= int(span[-1]) for span in ranges):
                            return node
        return None

    def close(self):
        for node in self.nodes:
            node.close()

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, value, trace):
        self.close()


def join_cluster(owner, other):
    """Makes a Redis Cluster of two running nodes. `other` gets only slot 0, which has no key of qvt."""
    assert owner.cli("CLUSTER", "ADDSLOTSRANGE", 1, 16383) == other.cli("CLUSTER", "ADDSLOTS", 0) == "OK"
    owner.cli("CLUSTER", "MEET", "127.0.0.1", other.port, other.cli("CONFIG", "GET", "cluster-port").split()[1])
    until(lambda: all("cluster_state:ok" in node.cli("CLUSTER", "INFO") for node in (owner, other)), what="the cluster")


class Proxy:
    """Stands between a replica and its Redis: delays each direction, cuts connections, refuses new ones."""

    def __init__(self, port):
        self.target = port
        self.delay_s = 0.0
        self.open = True
        self.cut_after = None  # bytes to Redis after which the connection is cut
        self.hangs_at = None  # from these bytes on, Redis gets nothing more on the connection
        self.rewrite = None  # what becomes of a piece of what Redis says
        self.lose_answers = 0  # so many pieces of what Redis says never arrive, and each time the connection is cut
        self.pairs = []
        self.lock = threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def url(self):
        return f"redis://127.0.0.1:{self.port}"

    def _accept(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            try:
                if not self.open:
                    raise OSError("closed")
                server = socket.create_connection(("127.0.0.1", self.target), 2)
            except OSError:
                client.close()
                continue
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self.lock:
                self.pairs.append((client, server))
            self._pump(client, server, True)
            self._pump(server, client, False)

    def _pump(self, source, sink, to_redis):
        chunks = queue.Queue()

        def read():
            while True:
                try:
                    data = source.recv(65536)
                except OSError:
                    data = b""
                chunks.put((time.monotonic() + self.delay_s, data))
                if not data:
                    return

        def write():
            while True:
                due, data = chunks.get()
                pause = due - time.monotonic()
                if pause > 0:
                    time.sleep(pause)
                if to_redis and self.hangs_at is not None and self.hangs_at in data:
                    sink.sendall(data.partition(self.hangs_at)[0])
                    return
                if to_redis and self.cut_after is not None:
                    data = data[: self.cut_after]
                    self.cut_after -= len(data)
                if not to_redis and self.rewrite is not None:
                    data = self.rewrite(data)
                lost = not to_redis and data and self.lose_answers > 0
                if lost:
                    self.lose_answers -= 1
                try:
                    if lost:
                        raise OSError("lost")
                    if data:
                        sink.sendall(data)
                    if not data or (to_redis and self.cut_after == 0):
                        self.cut_after = None if to_redis else self.cut_after
                        raise OSError("end")
                except OSError:
                    for end in (source, sink):
                        try:
                            end.shutdown(socket.SHUT_RDWR)
                        except OSError:
                            pass
                    return

        threading.Thread(target=read, daemon=True).start()
        threading.Thread(target=write, daemon=True).start()

    def cut(self):
        """Ends every connection at once."""
        with self.lock:
            pairs, self.pairs = self.pairs, []
        for pair in pairs:
            for end in pair:
                try:
                    end.shutdown(socket.SHUT_RDWR)
                except OSError:
                    pass
                end.close()

    def close(self):
        self.listener.close()
        self.cut()


class TestCase(harness.TestCase):
    """Everything that a test starts ends with it."""

    def use(self, thing):
        thing.start() if hasattr(thing, "start") else None
        self.addCleanup(thing.close)
        return thing

    def replica(self, url, *args, **options):
        return self.serve(*args, store=url, **options)

    @staticmethod
    def expect_in_log(url, pattern, *args, times=1):
        """Of a qvtd that does not get so far as to serve."""
        command = [str(harness.BIN_DIR / "qvtd"), "--grpc-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"]
        command += ["--redis-volatile", "--store", url, *args]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        with harness.LineStream(process) as lines:
            for _ in range(times):
                while not re.search(pattern, lines.read_line()):
                    pass


class FaultCase(TestCase):
    """Its trackers have the default lease, because that time also decides how a tracker acts after a fault of Redis."""

    def replica(self, url, *args):
        return super().replica(url, *args, long_leases=False)


def main():
    harness.main()


__all__ = ["Proxy", "RedisCluster", "RedisServer", "Sentinel", "TestCase", "Tls", "documented_user", "harness", "main", "os",
           "signal", "until"]
