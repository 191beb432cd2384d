"""The service on which test_incidents.py plays its scenes, and the things that can happen to it.

The service `orders` has the builds a, b, c and so on. All host version 1.1.0 of Order, and callers ask for 1.0.0.
So calls work only while the tracker knows the mode BACKWARD. A rollout stays at its first step until a scene ends it.
"""

import os
import re
import signal
import subprocess
from pathlib import Path

from imports import harness, until
from stage import Story

# A busy machine needs less for an answer. With much more, a hanging silo would keep its callers from calling the others.
ANSWER_TIMEOUT_MS = 3000


class IncidentStage(Story):
    def setUp(self):
        super().setUp()
        self.begin("backward", steps="25%:1h,100%:1h")
        self.trackers = {self.tracker, self.operators_tracker}
        self.backup = Path(self.folder, "backup.qvt")
        self.wrong_builds = set()  # their silos report good calls, but their answers count as failed

    def paste_from_status(self, command):
        """Runs a command that `qvtctl status` prints, with the backup in place of FILE. Returns its output."""
        tracker = self.operators_tracker
        variables = {"QVT_ENDPOINTS": tracker.grpc, "PATH": f"{harness.QVTCTL.parent}:{os.environ['PATH']}"}
        environment = tracker.environment | variables

        self.assertIn(command, harness.qvtctl("status", env=environment).stdout)
        return subprocess.check_output(command.replace("FILE", str(self.backup)), shell=True, text=True,
                                       stdin=subprocess.DEVNULL, env=environment, timeout=2 * harness.PATIENCE_S)

    # --- silos and builds

    def silo_options(self, service, build):
        return {"hosts": "Order", "version": "1.1.0", **self.options}

    def switch(self, silo, fault):
        """While this file exists, the silo has the fault "fails", "half-fails" or "hangs". `silo` is a name such as a-1."""
        return Path(self.folder, f"{silo}.{fault}")

    def deploy(self, build, count=3, **options):
        for number in range(1, count + 1):
            silo = f"{build}-{number}"
            self.options = {"fault_file": self.switch(silo, "fails"), "half_fault_file": self.switch(silo, "half-fails"),
                            "hang_file": self.switch(silo, "hangs"), **options}
            self.start_silo("orders", build, number)
        self.until_serving(f"orders-{build}-", count=count)
        self.options = {}

    def start_build(self, service, build):
        """`qvtctl release` calls this."""
        self.deploy(build)

    def is_listed(self, build, standing):
        return re.search(rf"(?m)^orders +{build} +{standing}", self.qvtctl("services"))

    def until_listed(self, build, standing):
        until(lambda: self.is_listed(build, standing), what=f"{build} {standing}")

    def accept(self, build):
        self.deploy(build)
        self.until_listed(build, "UNTRIED +target")
        self.qvtctl("rollout", "skip", "orders", build, "--why=tested elsewhere")
        self.until_listed(build, "PROVEN +current")

    def reject(self, build):
        self.deploy(build, count=1)
        self.until_listed(build, "UNTRIED +target")
        self.qvtctl("rollout", "rollback", "orders", "--why=wrong prices")
        self.until_listed(build, "REJECTED")
        self.wrong_builds.add(build)

    def retire(self, build):
        self.stop_build("orders", build)
        self.until_stopped_silos_end()

    def suspend(self, build):
        for silo in self.silos_of(f"orders-{build}-"):
            silo.process.send_signal(signal.SIGSTOP)

    def wake(self, build):
        silos = self.silos_of(f"orders-{build}-")
        for silo in silos:
            silo.process.send_signal(signal.SIGCONT)
        self.until_serving(f"orders-{build}-", count=len(silos))

    # --- callers

    def add_caller(self, **options):
        options = {"timeout_ms": ANSWER_TIMEOUT_MS, **options}
        return self.start_caller(f"caller-{len(self.callers) + 1}", "Order", "1.0.0", **options)

    def add_two_callers(self, **options):
        for _ in range(2):
            self.add_caller(**options)

    def run_service(self, **silo_options):
        """Starts three silos of the build a, and two callers. Returns when each silo has served a call."""
        self.deploy("a", **silo_options)
        self.add_two_callers()
        until(lambda: all(self.callers[0].served_by(silo_id) for silo_id in self.silos), what="a call of each silo")

    def has_failed(self, answer):
        return not answer.startswith("ok") or any(f" orders-{build}-" in answer for build in self.wrong_builds)

    def count_failed_calls(self):
        return sum(self.has_failed(answer) for caller in self.callers for answer in caller.answers())

    # --- trackers and their store

    def kill_trackers(self):
        for tracker in self.trackers:
            tracker.kill()

    def start_trackers(self):
        for tracker in self.trackers:
            tracker.restart(same_ports=True)

    def signal_trackers(self, number):
        for tracker in self.trackers:
            tracker.process.send_signal(number)

    def lose_store(self):
        """The trackers end too, because they would fill an empty Redis from their memory."""
        self.kill_trackers()
        if self.on_redis:
            self.redis.restart()
        else:
            for file in Path(self.folder).glob("qvt.db*"):
                file.unlink()
        self.start_trackers()
