#!/usr/bin/python3
"""sqlite under fire: what was acknowledged is there after kill -9, a full disk refuses and keeps its records, one file has
one owner."""

import contextlib
import os
import random
import resource
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import harness

WORKERS = 8
SILOS_A_WORKER = 12


class Silo:
    """What its only writer was told of a silo, and what it asked for and was not told."""

    def __init__(self, name):
        self.name = name
        self.known = None  # SiloInfo of the last answer
        self.asked = None  # (kind, value) on its way when the server was killed
        self.counter = 0


class Worker:
    """Registers, updates and unregisters its silos, one call at a time, until the server is gone."""

    def __init__(self, server, number, rng):
        self.server = server
        self.messages = harness.messages()
        self.rng = rng
        self.silos = [Silo(f"w{number}-{i}") for i in range(SILOS_A_WORKER)]
        self.positions = []
        self.request_ids = 0

    def choose(self, silo):
        """The request, its kind and the value by which its effect is known."""
        silo.counter += 1
        alive = silo.known is not None and silo.known.status != self.messages.SILO_STATUS_DEAD
        kind = self.rng.choice(["register", "update", "update", "leave"]) if alive else "register"
        if kind == "leave":
            return kind, None, self.messages.UnregisterSiloRequest(silo_id=silo.name)
        info = self.messages.SiloInfo(silo_id=silo.name, address=silo.name, port=9000)
        if kind == "register":
            info.actor_type_versions["Order"].version = f"1.{silo.counter}.0"
            return kind, f"1.{silo.counter}.0", self.messages.RegisterSiloRequest(silo=info)
        info.labels["n"] = str(silo.counter)
        request = self.messages.UpdateSiloRequest(silo_id=silo.name, silo=info)
        request.update_mask.paths.append("labels")
        return kind, str(silo.counter), request

    def run(self):
        import grpc

        stub = self.server.stub()
        send = {"register": stub.RegisterSilo, "update": stub.UpdateSilo, "leave": stub.UnregisterSilo}
        while True:
            silo = self.rng.choice(self.silos)
            kind, value, request = self.choose(silo)
            silo.asked = (kind, value)
            try:
                answer = send[kind](request, timeout=30)
            except grpc.RpcError:
                return
            silo.known, silo.asked = answer.silo, None
            self.positions.append(answer.position)

    def has_effect(self, found, asked):
        """Whether the record is what the unanswered request would have made of it."""
        kind, value = asked
        if kind == "leave":
            return found.status == self.messages.SILO_STATUS_DEAD
        if kind == "register":
            return found.actor_type_versions["Order"].version == value
        return found.labels.get("n") == value

    def check(self, records):
        """Each of its silos is as it was acknowledged, or as the one request in flight would have it."""
        for silo in self.silos:
            found = records.get(silo.name)
            same = (found is None and silo.known is None) or (
                found is not None and silo.known is not None and found.etag == silo.known.etag
            )
            if not same and (found is None or silo.asked is None or not self.has_effect(found, silo.asked)):
                raise AssertionError(f"{silo.name}: acknowledged {silo.known}, asked {silo.asked}, found {found}")
            if silo.known is not None and found.incarnation < silo.known.incarnation:
                raise AssertionError(f"{silo.name}: incarnation {found.incarnation} is below {silo.known.incarnation}")
            silo.known, silo.asked = found, None


class Operator:
    """Changes one policy again and again, until the server is gone. So many kills hit a checkpoint."""

    def __init__(self, server, rng):
        self.server = server
        self.messages = harness.messages()
        self.rng = rng
        self.acknowledged = 0
        self.decide()

    def range_of(self, number):
        return f">=1.{number}.0"

    def decide(self):
        policy = self.messages.Policy(range=self.range_of(self.acknowledged + 1))
        self.server.stub().SetPolicy(self.messages.SetPolicyRequest(actor_type="Decided", policy=policy), timeout=30)
        self.acknowledged += 1

    def run(self):
        import grpc

        longest_pause_s = self.rng.choice([0, 0.02, 0.3])
        with contextlib.suppress(grpc.RpcError):
            while True:
                self.decide()
                time.sleep(self.rng.uniform(0, longest_pause_s))

    def check(self):
        """The policy is as it was acknowledged, or as the one request in flight would have it."""
        found = self.server.stub().GetPolicy(self.messages.GetPolicyRequest(actor_type="Decided"), timeout=30).policy.range
        if found == self.range_of(self.acknowledged + 1):
            self.acknowledged += 1
        elif found != self.range_of(self.acknowledged):
            raise AssertionError(f"acknowledged {self.range_of(self.acknowledged)}, found {found}")


class KillNine(harness.TestCase):
    rounds = 20

    def records(self, server):
        messages, found, token = harness.messages(), {}, ""
        while True:
            answer = server.stub().ListSilos(messages.ListSilosRequest(page_token=token, page_size=50), timeout=30)
            found.update({silo.silo_id: silo for silo in answer.silos})
            token = answer.next_page_token
            if not token:
                return found, answer.position

    def watch_revision(self, server, seen):
        """Reads the head as others would, for as long as the server lives."""
        import grpc

        messages, stub = harness.messages(), server.stub()
        while True:
            try:
                seen.append(stub.GetClusterStatus(messages.GetClusterStatusRequest(), timeout=30).position.revision)
            except grpc.RpcError:
                return

    def test_every_acknowledged_write_survives(self):
        seed = harness.seed()
        rng = random.Random(seed)
        server = self.serve("--history-changes=1000", store=self.sqlite())
        workers = [Worker(server, i, random.Random(rng.random())) for i in range(WORKERS)]
        operator = Operator(server, random.Random(rng.random()))
        acknowledged = 0
        for _ in range(self.rounds):
            seen = []
            threads = [threading.Thread(target=writer.run) for writer in (*workers, operator)]
            threads.append(threading.Thread(target=self.watch_revision, args=(server, seen)))
            for thread in threads:
                thread.start()
            time.sleep(rng.uniform(0.05, 0.5))
            harness.until(lambda: sum(len(worker.positions) for worker in workers) > WORKERS, what="some answers")
            server.process.kill()
            for thread in threads:
                thread.join(harness.PATIENCE_S)
                self.assertFalse(thread.is_alive())
            server.restart(crash=True)
            acknowledged += self.expect_everything(server, workers, seen)
            operator.check()
        print(f"{self.rounds} kills, {acknowledged} acknowledged writes of silos, {operator.acknowledged} decisions")
        self.assertGreater(acknowledged, self.rounds * WORKERS)
        self.assertGreater(operator.acknowledged, self.rounds)

        self.assertNotRegex(server.log(), 'level=(warn|error) event="store')
        self.assertEqual({"qvt.db", "qvt.db-wal", "qvt.db-reserve"}, set(os.listdir(self.folder)))

    def expect_everything(self, server, workers, seen):
        found, head = self.records(server)
        positions = [position for worker in workers for position in worker.positions]
        for worker in workers:
            worker.check(found)
            worker.positions = []
        if positions:
            newest = max(positions, key=lambda position: position.revision)
            self.assertEqual(newest.store_id, head.store_id)
            self.assertGreaterEqual(head.revision, newest.revision)
            self.expect_in_history(server, newest)
        self.assertGreaterEqual(head.revision, max(seen, default=0))
        return len(positions)

    def expect_in_history(self, server, position):
        """The position is a point of this history: same revision, same token."""
        messages = harness.messages()
        server.stub().ListSilos(messages.ListSilosRequest(page_size=1, min_position=position), timeout=30)

    def test_a_second_server_on_the_file_ends_with_2_and_harms_nothing(self):
        server = self.serve(store=self.sqlite())
        workers = [Worker(server, 0, random.Random(1))]
        thread = threading.Thread(target=workers[0].run)
        thread.start()
        command = [harness.BIN_DIR / "qvtd", "--store", self.sqlite(), "--grpc-listen=127.0.0.1:0", "--http-listen=127.0.0.1:0", "--start-wait=0s"]
        for _ in range(5):
            done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=30)
            self.assertEqual((2, ""), (done.returncode, done.stdout))
            self.assertIn(f"{self.folder}/qvt.db", done.stderr)
        harness.until(lambda: workers[0].positions, what="an answer")
        server.process.kill()
        thread.join(harness.PATIENCE_S)
        server.restart(crash=True)
        self.assertGreater(self.expect_everything(server, workers, []), 0)


class ManyKills(KillNine):
    rounds = 300


class FullDisk(harness.TestCase):
    def fill(self, server):
        """Registers silos until one is refused; those that were not, and the refusal."""
        import grpc

        messages, stub, taken = harness.messages(), server.stub(), []
        for i in range(20000):
            info = messages.SiloInfo(silo_id=f"silo-{i}", address=f"silo-{i}", port=9000)
            info.labels.update({f"l{j}": "x" * 250 for j in range(40)})
            try:
                stub.RegisterSilo(messages.RegisterSiloRequest(silo=info), timeout=30)
            except grpc.RpcError as error:
                return taken, error
            taken.append(f"silo-{i}")
        self.fail("the disk is not full")
        return None

    def ids(self, server):
        messages, found, token = harness.messages(), [], ""
        while True:
            answer = server.stub().ListSilos(messages.ListSilosRequest(page_token=token), timeout=30)
            found += [silo.silo_id for silo in answer.silos]
            token = answer.next_page_token
            if not token:
                return sorted(found), answer.position.revision

    def expect_consistent(self, server, more_room):
        taken, error = self.fill(server)
        self.assertEqual("RESOURCE_EXHAUSTED", error.code().name, error.details())
        self.assertGreater(len(taken), 5)
        self.assertEqual((sorted(taken), len(taken)), self.ids(server))
        messages = harness.messages()
        server.stub().Heartbeat(messages.HeartbeatRequest(silo_id=taken[0]), timeout=30)
        more_room()
        answer = server.stub().UnregisterSilo(messages.UnregisterSiloRequest(silo_id=taken[0]), timeout=30)
        self.assertEqual(len(taken) + 1, answer.position.revision)
        server.restart(crash=True)
        self.assertEqual((sorted(taken), len(taken) + 1), self.ids(server))

    def test_a_file_that_may_not_grow_refuses_and_stays_consistent(self):
        server = harness.Server(self.sqlite(), [harness.LONG_LEASES])
        server.start()
        self.addCleanup(self._end, server)
        limit = 2 << 20
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))
        unlimited = (resource.RLIM_INFINITY, resource.RLIM_INFINITY)
        self.expect_consistent(
            server, lambda: resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, unlimited)
        )

    @contextlib.contextmanager
    def small_disk(self, size="3m"):
        path = f"{self.folder}/disk"
        os.mkdir(path)
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", path], capture_output=True, check=False)
        if done.returncode != 0:
            self.skipTest("no permission to mount a small disk; the limit on the file's size stands for it")
        try:
            yield path
        finally:
            subprocess.run(["umount", path], check=True)

    def test_a_full_disk_refuses_and_stays_consistent(self):
        with self.small_disk() as path:
            with harness.Server(f"sqlite:{path}/qvt.db", [harness.LONG_LEASES]) as server:
                self.expect_consistent(
                    server, lambda: subprocess.run(["mount", "-o", "remount,size=32m", path], check=True)
                )

    def take_all_room(self, path):
        with open(f"{path}/filler", "ab", buffering=0) as filler, self.assertRaisesRegex(OSError, "No space"):
            while True:
                filler.write(bytes(4096))

    def store_problems(self, server):
        problems = server.curl("GET", "/v1/status").json["problems"]
        return [(one["kind"], one["severity"]) for one in problems if "STORE" in one["kind"]]

    def test_the_reserve_takes_writes_while_another_program_fills_the_disk(self):
        def register(silo_id, lease="600s"):
            silo = {"siloId": silo_id, "address": silo_id, "port": 1, "leaseTtl": lease, "labels": {"a": "x" * 1000}}
            self.assertEqual(200, server.curl("POST", "/v1/silos", {"silo": silo}).status, silo_id)

        with self.small_disk("8m") as path, harness.Server(f"sqlite:{path}/qvt.db") as server:
            register("crashed", lease="2s")
            self.assertEqual([], self.store_problems(server))

            for number in range(300):
                self.take_all_room(path)
                register(f"silo-{number}")
            self.assertEqual(0, harness.qvtctl("policy", "set", "Order", "--mode", "backward", server=server).returncode)
            harness.until(lambda: "DEAD" in server.curl("GET", "/v1/silos/crashed").body, what="the expiry")
            self.assertEqual([("PROBLEM_KIND_STORE_REFUSES_WRITES", "SEVERITY_WARNING")], self.store_problems(server))
            self.assertEqual(200, server.curl("GET", "/readyz/writes").status)
            self.assertEqual(1, server.log().count('event="store uses its reserve"'))

            server.restart(crash=True)
            self.take_all_room(path)
            register("after")
            self.assertEqual(301, sum(silo_id != "crashed" for silo_id in self.ids(server)[0]))
            self.assertIn("BACKWARD", server.curl("GET", "/v1/policies").body)

            os.unlink(f"{path}/filler")
            harness.until(lambda: not self.store_problems(server), what="the return of the reserve")
            self.assertEqual(4 << 20, os.stat(f"{path}/qvt.db-reserve").st_size)


if __name__ == "__main__":
    harness.main()
