"""Plays one scene: starts a tracker, a proxy and the old build, lets the visitors in, and releases the new build."""

import contextlib
import json
import multiprocessing
import os
import shlex
import shutil
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

import processes
from browser import BROWSER_ADDRESS, Browser, Failure, request_once
from processes import SceneError
from program import MEMBERS, PASSWORD, Site
from results import Result, Verdict
from scenes import Scene
from visitors import Visitors

START_TIMEOUT_S = 120
VISITS_BEFORE_S = 60
VISITS_AFTER_S = 30  # members notice a lost login or a bad build only with their next actions
DRAIN_TIME = "60s"  # members never leave, so a drain with pins would take its full 30 minutes
RELEASE_TIMEOUT = "20m"
TRIAL_STEPS = "0%:approval,100%:30s"  # as in docs/tasks/quiet.md

TEST_START = """
set -e
site={site} member={member} password={password}
visit() {{ curl -fsSL -b cookies -c cookies -H "$QVT_TESTER_HEADER" "$@"; }}
"""

# One scene is set up at a time. That leaves a core to the scenes that are being judged.
SETUP_LOCK = multiprocessing.get_context("fork").Lock()


@dataclass(frozen=True)
class Plan:
    scene: Scene
    ports: dict[str, int]  # for "tracker", "proxy", "old" and "new"
    bin_folder: Path
    logs: Path
    steps: str | None
    pin_everybody: bool


def wait_for_answer(port: int, path: str, log: Path) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S
    while time.monotonic() < deadline:
        with contextlib.suppress(Failure):
            request_once(port, path)
            return
        time.sleep(0.2)
    raise SceneError(f"port {port} did not serve {path} within {START_TIMEOUT_S} s; see {log}")


class Stage:
    def __init__(self, plan: Plan, folder: Path) -> None:
        self.plan = plan
        self.site = Site(folder, plan.logs / "setup.log", plan.ports["proxy"], plan.scene.pinned)
        self.program = plan.scene.program(self.site)
        self.service = self.program.name
        self.qvtctl = str(plan.bin_folder / "qvtctl")
        self.visitors = Visitors(self.program, plan.logs / "visitors.log")

    def set_up(self) -> None:
        self.start_tracker()
        self.make_build("old", None)
        self.make_build("new", self.plan.scene.fault)

        processes.run(self.release_command("old"), self.site.setup_log)
        wait_for_answer(self.plan.ports["old"], self.program.check_path, self.plan.logs / "old.log")
        self.program.add_data(self.plan.ports["old"])

        steps = self.plan.steps
        if self.plan.scene.has_trial:
            steps = TRIAL_STEPS
        else:
            self.warm_up()
        if steps is not None:
            processes.run([self.qvtctl, "policy", "set", self.service, "--steps", steps], self.site.setup_log)

        self.start_proxy()
        if self.plan.scene.has_visitors:
            self.visitors.arrive()

    def start_tracker(self) -> None:
        address = f"127.0.0.1:{self.plan.ports['tracker']}"
        os.environ["QVT_ENDPOINTS"] = address

        flags = ["--store", "memory", "--grpc-listen", address, "--http-listen", "127.0.0.1:0"]
        processes.start([str(self.plan.bin_folder / "qvtd"), *flags], self.plan.logs / "qvtd.log")

    def start_proxy(self) -> None:
        flags = ["--listen", f"127.0.0.1:{self.site.port}", "--cookie", "visitor", "--check-path", self.program.check_path]
        flags += ["--access-log", str(self.plan.logs / "access.log")]
        if self.site.pinned and self.program.login_cookie is not None and not self.plan.pin_everybody:
            flags += ["--pin-cookie", self.program.login_cookie]
        elif self.site.pinned:
            flags += ["--pin"]

        log = self.plan.logs / "proxy.log"
        processes.start([self.qvtctl, "route", "haproxy", self.service, "--run", *flags], log)
        wait_for_answer(self.site.port, self.program.check_path, log)

    def make_build(self, build: str, fault: str | None) -> None:
        folder = self.site.folder / build
        folder.mkdir()
        port = self.plan.ports[build]
        server = self.program.make_build(folder, port, fault)

        silo = shlex.join([self.qvtctl, "silo", "run", build, "--address", f"127.0.0.1:{port}", "--", *server])
        log = shlex.quote(str(self.plan.logs / f"{build}.log"))
        (folder / "start.sh").write_text(f"setsid {silo} >>{log} 2>&1 &\necho $! >{build}/pid\n")

    def warm_up(self) -> None:
        with contextlib.closing(Browser(self.plan.ports["old"])) as browser:
            self.program.log_in(browser, MEMBERS[0])
            for _ in range(self.program.warm_up_actions):
                self.program.act(browser, MEMBERS[0])

    def release_command(self, build: str) -> list[str]:
        command = [self.qvtctl, "release", self.service, build, "--for", RELEASE_TIMEOUT]
        command += ["--start", "sh $QVT_BUILD/start.sh", "--stop", "kill $(cat $QVT_BUILD/pid)"]
        if self.site.pinned:
            command += ["--drain-time", DRAIN_TIME]
        if self.plan.scene.has_trial and build == "new":
            command += self.trial_flags()
        return command

    def trial_flags(self) -> list[str]:
        """If the fault shows without a login, --try must find it alone."""
        site = f"http://127.0.0.1:{self.site.port}"
        flags = ["--try", site + self.program.trial_path]
        if self.plan.scene.fault in (None, "login-fails") and self.program.login_test is not None:
            flags += ["--test", TEST_START.format(site=site, member=MEMBERS[0], password=PASSWORD) + self.program.login_test]
        return flags

    def wait_for_visits(self, seconds: float) -> None:
        if self.plan.scene.has_visitors:
            time.sleep(seconds)

    def release(self) -> Result:
        visitors = self.visitors
        self.wait_for_visits(VISITS_BEFORE_S)
        if visitors.harmed or visitors.logged_out:
            raise SceneError(f"users were harmed before the release; see {visitors.log}")

        visitors.note("the release begins")
        began = time.monotonic()
        code = processes.start(self.release_command("new"), self.plan.logs / "release.log").wait()
        seconds = time.monotonic() - began
        visitors.note(f"the release has ended with the exit code {code}")

        self.save_status()
        if code not in list(Verdict):
            raise SceneError(f"the release ended with the exit code {code}; see {self.plan.logs / 'release.log'}")

        self.wait_for_visits(VISITS_AFTER_S)
        must_harm = self.plan.scene.fault is not None and not self.plan.scene.has_trial
        if must_harm and code == Verdict.PASSED and not visitors.harmed:
            raise SceneError("the bad build serves everybody, but its fault has harmed nobody")

        verdict = Verdict(code)
        finding = self.read_finding(verdict)
        answers = self.count_answers("new")
        if self.plan.scene.has_visitors and self.count_answers("old") == 0:
            raise SceneError("the access log shows no request of a visitor")
        return Result(verdict, seconds, finding, visitors.users, visitors.harmed, visitors.logged_out, visitors.failures, answers)

    def count_answers(self, build: str) -> int:
        """Counts the requests of browsers that the proxy has sent to the build."""
        lines = (self.plan.logs / "access.log").read_text().splitlines()
        return sum(line.startswith(f"{BROWSER_ADDRESS}:") and f"/{build}_127.0.0.1_" in line for line in lines)

    def save_status(self) -> None:
        command = [self.qvtctl, "rollout", "status", self.service]
        processes.run([*command, "--output", "wide"], self.plan.logs / "status.txt")
        processes.run([*command, "--output", "json"], self.plan.logs / "status.json")

    def read_finding(self, verdict: Verdict) -> str:
        """Returns why the guard has stopped the rollout. If it has not, this returns the last line of the release."""
        decision = json.loads((self.plan.logs / "status.json").read_text())["rollout"].get("decision")
        if decision is None or self.plan.scene.has_trial or verdict not in (Verdict.ASKED, Verdict.ROLLED_BACK):
            return (self.plan.logs / "release.log").read_text().splitlines()[-1]

        kind = decision["verdict"].removeprefix("VERDICT_")
        return f"{kind}: {decision.get('votes', {}).get('text', 'no finding of votes; see status.txt')}"


def play(plan: Plan) -> Result:
    """Needs a process of its own, because it changes the folder and the environment, and ends all children."""
    shutil.rmtree(plan.logs, ignore_errors=True)
    plan.logs.mkdir(parents=True)

    # The user's settings are meant for another tracker.
    for name in list(os.environ):
        if name.startswith("QVT_"):
            del os.environ[name]

    with tempfile.TemporaryDirectory(prefix="qvt-bench-") as folder, contextlib.chdir(folder), processes.ending_descendants():
        os.environ["TMPDIR"] = folder
        stage = Stage(plan, Path(folder))

        with contextlib.closing(stage.visitors):
            with SETUP_LOCK:
                stage.set_up()
            return stage.release()
