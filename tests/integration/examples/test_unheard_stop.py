#!/usr/bin/python3
"""The example silos get SIGTERM while their tracker is down or hangs."""

import signal
import socketserver
import subprocess
import threading
import time
from pathlib import Path

from imports import harness

DOCKER_GRACE_S = 10


class RefusingSilo(socketserver.StreamRequestHandler):
    def handle(self):
        self.rfile.readline()
        self.server.refusals += 1
        self.wfile.write(b"refused\n")


class UnheardStop(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve(store=self.sqlite(), long_leases=False)

    def start(self, name, program, *words):
        with open(Path(self.folder, name), "w") as output:
            process = subprocess.Popen([harness.BIN_DIR / program, *words], stdout=output, stderr=output,
                                       env=self.server.environment | {"QVT_ENDPOINTS": self.server.grpc})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def record(self, silo_id):
        return self.server.curl("GET", f"/v1/silos/{silo_id}").json.get("silo", {})

    def start_silo(self, silo_id, program="orders_silo", *words):
        process = self.start(silo_id, program, silo_id, *words)
        harness.until(lambda: self.record(silo_id).get("status") == "SILO_STATUS_ACTIVE", what=f"the start of {silo_id}")
        return process

    def output(self, name):
        return Path(self.folder, name).read_text()

    def until_printed(self, name, text, times=1):
        harness.until(lambda: self.output(name).count(text) >= times, what=f"{text!r} from {name}")

    def hang_tracker(self):
        self.server.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.server.process.send_signal, signal.SIGCONT)

    def test_a_silo_serves_on_while_it_waits_for_a_tracker(self):
        silo = self.start_silo("only")
        self.start("caller", "orders_caller")
        self.until_printed("caller", "served by only", times=100)

        self.hang_tracker()
        silo.terminate()
        time.sleep(0.5)  # the silo has seen the signal
        served = self.output("caller").count("served by only")
        self.until_printed("only", "silo ends without a tracker")
        self.assertGreater(self.output("caller").count("served by only"), served)

    def test_a_silo_saves_its_actors_before_docker_kills_it(self):
        silo = self.start_silo("saver", "example_silo", "9000")
        self.until_printed("saver", "found ")

        self.hang_tracker()
        stopped_s = time.monotonic()
        silo.terminate()
        self.until_printed("saver", "saved OrderActor")
        self.assertLess(time.monotonic() - stopped_s, DOCKER_GRACE_S)

    def test_silos_unregister_at_a_tracker_that_returns_after_seven_seconds(self):
        """upgrade_silo exits without qvt_silo_free."""
        silos = {"plain": self.start_silo("plain"), "unfreed": self.start_silo("unfreed", "upgrade_silo", "1.0.0", "0")}
        self.until_printed("unfreed", "ready")

        self.server.kill()
        for silo in silos.values():
            silo.terminate()
        time.sleep(7)
        self.server.restart(same_ports=True)

        for silo_id, silo in silos.items():
            self.assertEqual(0, silo.wait(harness.PATIENCE_S))
            self.assertEqual("SILO_STATUS_DEAD", self.record(silo_id)["status"])
            self.assertNotIn("crashedAt", self.record(silo_id))

    def test_the_caller_avoids_a_silo_that_keeps_refusing(self):
        refuser = self.enterContext(socketserver.TCPServer(("127.0.0.1", 0), RefusingSilo))
        refuser.refusals = 0
        threading.Thread(target=refuser.serve_forever).start()
        self.addCleanup(refuser.shutdown)

        self.start_silo("working")
        record = {"siloId": "refusing", "address": "127.0.0.1", "port": refuser.server_address[1],
                  "actorTypeVersions": self.record("working")["actorTypeVersions"]}
        self.assertEqual(200, self.server.curl("POST", "/v1/silos", {"silo": record}).status)

        self.start("caller", "orders_caller")
        self.until_printed("caller", "order-", times=15)
        self.assertGreater(refuser.refusals, 0)
        self.assertNotIn(": lost:", self.output("caller"))


if __name__ == "__main__":
    harness.main()
