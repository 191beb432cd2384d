"""One process of hooked_host: its events, its orders, and connections to it. hooks.h is the other side."""

import enum
import json
import socket
import subprocess
import threading
from collections import defaultdict

from imports import Proxy, harness, until

Step = enum.IntEnum("Step", "BEGUN PACKED SENT LEFT STAYED RECEIVED ARRIVED", start=0)


class Connection:
    def __init__(self, address):
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), harness.PATIENCE_S)
        self.lines = self.socket.makefile("rb")

    def send(self, lines):
        self.socket.sendall("".join(f"{line}\n" for line in lines).encode(errors="surrogateescape"))

    def answers(self, count):
        """The verdict and the detail of each."""
        return [b" ".join(self.lines.readline().split()[:2]).decode() for _ in range(count)]

    def close(self):
        self.lines.close()
        self.socket.close()


class Silo:
    """settings become HOOK_ variables. Other silos reach it through `link`. Its log goes to the test's."""

    def __init__(self, name, version, database, environment, settings):
        self.name = name
        self.link = Proxy(f"127.0.0.1:{harness.free_port()}")
        self.link.is_open = settings.pop("is_linked", True)
        settings = {"peer_listen": self.link.target, "peer_port": self.link.address.split(":")[1], **settings}
        environment = environment | {f"HOOK_{key.upper()}": str(value) for key, value in settings.items()}
        # By default, ASan would keep 256 MiB of freed chunks in each silo.
        environment["ASAN_OPTIONS"] = environment.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=16"
        self.process = subprocess.Popen([harness.BIN_DIR / "hooked_host", name, version, database], env=environment,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.events, self.printed, self.connections = [], [], []
        self.by_kind = defaultdict(list)
        self.is_ending = False
        self.reader = threading.Thread(target=self.read_output, daemon=True)
        self.reader.start()

    def read_output(self):
        for line in self.process.stdout:
            if not line.startswith(b"{"):
                self.printed.append(line.decode().strip())
            elif line.endswith(b"\n"):
                event = json.loads(line) | {"silo": f"{self.name}/{self.process.pid}"}
                self.events.append(event)
                self.by_kind[event["kind"]].append(event)

    def seen(self, kind, after=0, **members):
        return [event for event in self.by_kind[kind] if event["time"] > after and members.items() <= event.items()]

    def wait_for(self, condition, what):
        def is_true():
            is_alive = self.reader.is_alive()
            value = condition()
            assert value or is_alive, f"{self.name} ended with {self.process.wait()} before {what}"
            return value

        return until(is_true, what=f"{what} on {self.name}")

    def expect(self, kind, count=1, **members):
        """Waits for so many events, and returns the last of them."""
        return self.wait_for(lambda: self.seen(kind, **members)[count - 1:], f"{count} x {kind} {members}")[0]

    def order(self, order, argument=""):
        count = len(self.seen("obeyed"))
        self.process.stdin.write(f"{order} {argument}\n".encode())
        self.process.stdin.flush()
        self.expect("obeyed", count + 1)

    def post(self, actor_id, text):
        self.order("post", f"{actor_id.encode().hex()} {text}")

    def block(self, actor_id):
        """Begins a call that lasts until the order "unblock"."""
        count = len(self.seen("blocked"))
        self.post(actor_id, "!block")
        self.expect("blocked", count + 1)

    def report(self):
        self.order("report")
        return self.seen("report")[-1]

    def address(self):
        return self.wait_for(lambda: self.printed, "the ready line")[0].removeprefix("ready ")

    def send(self, lines):
        """Sends the lines on a new connection, and returns it."""
        self.connections.append(Connection(self.address()))
        self.connections[-1].send(lines)
        return self.connections[-1]

    def ask(self, lines):
        connection = self.send(lines)
        answers = connection.answers(len(lines))
        connection.close()
        return answers

    def enqueue(self, lines):
        """Returns once the messages wait in the library: the host answers a bad line that follows them at once."""
        connection = self.send([*lines, "?"])
        answers = connection.answers(1)
        assert answers == ["bad FORMAT"], f"the messages did not wait: {answers}"
        return connection

    def cut_link(self):
        self.link.is_open = False
        self.link.cut()

    def mend_link(self):
        self.link.is_open = True

    def terminate(self):
        if not self.is_ending:
            self.is_ending = True
            self.process.terminate()

    def wait(self):
        """Waits for a good end, and returns the host's report."""
        self.is_ending = True
        code = self.process.wait(harness.PATIENCE_S - 10)  # before the library's own deadline would hide a hang
        self.reader.join()
        assert code == 0, f"{self.name} ended with {code}"
        return self.printed[-1]

    def stop(self):
        self.terminate()
        return self.wait()

    def kill(self):
        self.is_ending = True
        self.process.kill()
        self.process.wait()
        self.reader.join()

    def close(self):
        self.kill()
        for thing in (self.link, self.process.stdout, self.process.stdin, *self.connections):
            thing.close()
