#!/usr/bin/python3
"""Each test blocks a release, a rollout or a command beside a running caller, and pastes the printed commands."""

import os
import re
import signal
import subprocess
import time
from pathlib import Path

from imports import harness
import homes_case
from advice_case import AdviceCase, new_process, schema
from fake_kubectl import KUBECTL
from guard_case import GuardCase
from haproxy import Browser
from harness import until
from homes_case import pb
from login_shop import Shop
from qvtctl_case import last_line

RELEASE_FLAGS = "--start true --stop true --for 50s"
RELEASE = f"release orders v2 {RELEASE_FLAGS}"
HOMED = {"info": {"homed": "HOMED_STOP"}, "peerPort": 2, "peerCertificate": "pem"}


class RolloutCase(AdviceCase):
    def report(self, silo_id, failed):
        self.heartbeat(silo_id, calls=[{"actorType": "Order", "version": "1.0.0", "ok": 1000 - failed, "failed": failed}])

    def progress(self):
        return self.ok("GET", "actor-types/orders/rollout").get("progress", {})

    def until_waits_for(self, wait):
        """Returns what `rollout status` prints then."""
        until(lambda: self.progress().get("wait") == f"ROLLOUT_WAIT_{wait}", what=wait)
        return self.do("rollout status orders")

    def until_completed(self):
        until(lambda: self.state() == "COMPLETED", what="the end of the rollout")

    def raise_suspicion(self):
        self.do("policy set --steps 100%:1h")
        self.build("v1")
        self.report("v1", failed=0)
        self.build("v2")
        self.call()

        until(lambda: set(self.caller.next_picks()) == {"v2"})
        self.report("v2", failed=400)
        self.until_waits_for("FRESH_CALLS")


class Releases(RolloutCase):
    def begin_release(self):
        self.log = Path(self.folder, "release.log")
        command = [harness.QVTCTL, *RELEASE.split(), "--cluster", self.cluster, "--endpoint", self.server.grpc]
        with self.log.open("w") as log:
            release = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

        self.addCleanup(release.wait)
        self.addCleanup(release.kill)
        return release

    def until_printed(self, words):
        """Returns the first line of the release that has these words."""
        return until(lambda: re.search(f".*{words}.*\n", self.log.read_text()), what=words)[0]

    def release_again(self, advice, more=""):
        """The advice has "..." in place of the user's flags."""
        shown = self.follow(advice.replace("...", f"{RELEASE_FLAGS} {more} --cluster {self.cluster}"), "release")
        self.assertIn("current", last_line(shown))
        self.assertEqual("COMPLETED", self.state())

    def test_the_hint_after_a_success(self):
        self.rollout("100%:1ms")
        self.keep_alive("v1", empty=True)
        self.call()
        self.assertRegex(self.follow(last_line(self.do(RELEASE)), "services"), "v2 +PROVEN")

    def test_a_drain_that_times_out(self):
        self.rollout("100%:1ms")
        self.call()
        advice = last_line(self.output_of(f"{RELEASE} --drain-time 1ms"))
        self.assertIn("TIMED_OUT", self.follow(advice, "drain status"))

        self.keep_alive("v1", empty=True)
        until(lambda: "EMPTY" in self.follow(advice, "drain status"))
        self.release_again(advice, "--drain-time 1ms")

    def test_a_replaced_rollout(self):
        self.rollout()
        self.call()
        self.begin_release()
        self.until_printed("step 1/2")

        self.build("v3")
        self.assertIn("v3", self.follow(self.until_printed("follow the other build"), "rollout status"))

    def test_a_tracker_that_does_not_answer(self):
        self.rollout("100%:1ms")
        self.call()
        self.server.process.send_signal(signal.SIGSTOP)
        try:
            advice = last_line(self.output_of("release orders v2 --start true --stop true --for 0 --timeout 200ms"))
        finally:
            self.server.process.send_signal(signal.SIGCONT)

        self.assertIn("no tracker has answered", advice)
        self.follow(advice, "status")
        self.keep_alive("v1", empty=True)
        self.release_again(advice)

    def begin_with_homes(self, steps):
        self.paste("qvtctl cluster create blue")
        self.do(f"policy set --steps {steps}")
        self.build("v1", instanceId=new_process(), **HOMED)
        self.keep_alive("v1")
        self.call()
        until(lambda: None not in self.caller.next_picks())

    def cut_off_callers(self):
        self.begin_with_homes("50%:1h,100%")
        self.do("find Order --version 1.0.0 --caller v1")
        self.build("v2", version="1.1.0", instanceId=new_process(), **HOMED)
        self.keep_alive("v2")

        advice = last_line(self.output_of(RELEASE))
        self.assertIn("remove that cause", advice)
        return advice

    def test_a_release_that_would_cut_off_callers_is_rolled_back(self):
        self.follow(self.cut_off_callers(), "rollout rollback")
        self.assertEqual("ROLLED_BACK", self.state())

    def test_a_release_that_would_cut_off_callers_goes_on_without_the_cause(self):
        advice = self.cut_off_callers()
        lost = self.caller.lost
        self.follow(advice, "policy update")

        self.assertIn("`qvtctl release orders v2 ...` again", advice)
        self.begin_release()
        self.until_printed("step 1/2")
        self.caller.next_picks()
        self.assertEqual(("RUNNING", lost), (self.state(), self.caller.lost))

    def leave_trial_undecided(self):
        """Testers cannot reach a build whose types all have homes."""
        self.begin_with_homes("0%:approval,100%:1h")
        self.build("v2", instanceId=new_process(), **HOMED)
        self.keep_alive("v2")

        advice = last_line(self.output_of(f"{RELEASE} --test true"))
        self.assertIn("the trial cannot tell", advice)
        return advice

    def test_an_undecided_trial_is_approved(self):
        self.follow(self.leave_trial_undecided(), "rollout approve")
        until(lambda: "2/2" in self.do("rollout status orders"))

    def test_an_undecided_trial_is_rolled_back(self):
        self.follow(self.leave_trial_undecided(), "rollout rollback")
        self.assertEqual("ROLLED_BACK", self.state())

    def test_the_hints_at_a_step_for_testers(self):
        self.rollout("0%:approval,100%:1ms")
        self.keep_alive("v1", empty=True)
        self.call()
        release = self.begin_release()

        self.assertIn("qvt-tester", self.follow(self.until_printed("for testers"), "rollout status"))
        self.follow(self.until_printed("until somebody runs"), "rollout approve")
        self.assertEqual(0, release.wait(harness.PATIENCE_S), self.log.read_text())

    def test_the_hint_at_a_suspicion(self):
        self.raise_suspicion()
        self.begin_release()
        self.assertIn("seem to fail", self.follow(self.until_printed("to check a suspicion"), "rollout status"))


class Kubernetes(AdviceCase):
    # The real kubectl also takes these two flags after the command.
    LATE_FLAGS = """for word; do
    case $word in --context=*) context=${word#*=} ;; --namespace=*) namespace=${word#*=} ;; esac
done
"""

    def test_an_undo_that_has_failed(self):
        folder = Path(self.folder)
        (folder / "kubectl").write_text(KUBECTL.replace("while :", self.LATE_FLAGS + "while :"))
        (folder / "kubectl").chmod(0o700)
        (folder / "kubeconfig").write_text("live web\n")
        (folder / "undos").write_text("exit 1\n" * 100)
        shell = f"cd {folder}; PATH={folder}:$PATH;"

        self.build("a", service="shop")
        self.call()
        advice = last_line(self.paste(f"{shell} ! qvtctl release kubernetes shop --start-timeout 5s --cluster blue 2>&1"))
        self.assertIn("undo of deployment shop is not done", advice)

        (folder / "kubeconfig").write_text("staging other\n")
        (folder / "undos").write_text("touch undone\n")
        (folder / "calls").write_text("")
        self.paste(shell + re.search("`(kubectl .*?)`", advice)[1])
        self.caller.next_picks()
        self.assertEqual(("undo to 1\n", 0), ((folder / "calls").read_text(), self.caller.lost))


class Waits(RolloutCase):
    def test_approval(self):
        self.rollout("0%:approval,100%")
        self.call("v2")
        self.until_waits_for("APPROVAL")
        self.assertIn("qvt-tester", self.follow(self.progress()["waitsFor"], "rollout status"))

    def test_callers(self):
        self.do("policy set --steps 100%:1ms")
        self.build("v1", types=["Order", "Coupon"])
        self.call(actor_type="Coupon")
        self.build("v2")

        advice = self.until_waits_for("CALLERS")
        self.assertIn("their calls may fail", advice)
        self.paste_all(re.findall("`(qvtctl rollout advance.*?)`", advice), may_lose_calls=True)
        self.until_completed()

    def test_comparison(self):
        self.silo("old")
        self.do("rollout start Order 1.1.0 --steps 50%:1ms,100%:1h --require-comparison")
        self.silo("new", "1.1.0")
        self.call(version="")

        until(lambda: "requires a comparison" in self.do("rollout status Order"))
        self.assertIn("2/2", self.follow(self.do("rollout status Order"), "rollout advance"))

    def test_recovery(self):
        self.raise_suspicion()
        until(lambda: "v1" in self.caller.next_picks())
        self.report("v1", failed=400)
        self.report("v2", failed=400)

        self.follow(self.until_waits_for("RECOVERY"), "rollout advance")
        self.until_completed()

    def test_heartbeats(self):
        """Both builds lose silos. If only the target did, its silos would expire in spite of the pause."""
        self.server = self.serve("--lease-ttl=6s", "--preserve-silos=2")
        self.do("policy set --steps 50%:1h,100%")
        self.build("v1", leaseTtl="600s")
        self.build("v1", "a")
        self.build("v2", "b", "c")
        stop_silos = self.keep_alive(*"abc")
        time.sleep(13)  # the tracker counts only silos that have lived for two leases
        self.call()

        stop_silos()
        self.follow(self.until_waits_for("HEARTBEATS"), "expiry resume")
        until(lambda: all("DEAD" in self.do(f"silo get {silo_id}") for silo_id in "abc"))
        self.assertNotEqual("ROLLOUT_WAIT_HEARTBEATS", self.progress().get("wait"))
        self.assertEqual({"v1"}, set(self.caller.next_picks()))


class PinnedUsers(GuardCase):
    """The callers are browsers behind HAProxy."""

    def start_shop(self, build):
        shop = self.service(build)
        shop.RequestHandlerClass, shop.logins, shop.save_status = Shop, {}, 200
        self.spawn("silo", "run", build, f"--address=127.0.0.1:{shop.port}", "--service=Order", "--build", build,
                   "--", "sleep", "600")

    def test_the_wait_for_earlier_users(self):
        def save():
            return {user.get("/save") for user in users}

        self.begin(flags=["--pin"])
        self.ctl("policy", "set", "Order", "--steps=100%:1s", "--tolerate-latency=2s")
        self.start_shop("old")
        self.route().until_says("silos 1,")
        users = [Browser(self.port) for _ in range(30)]
        for user in users:
            user.get("/login")
        save()

        self.start_shop("new")
        until(lambda: save() and "GET /save" in (self.progress("waitsFor") or ""))
        self.assertEqual("ROLLOUT_WAIT_EARLIER_USERS", self.progress("wait"))

        [command] = re.findall("`(qvtctl rollout advance.*?)`", self.progress("waitsFor"))
        variables = {"PATH": str(harness.BIN_DIR), "QVT_ENDPOINTS": self.server.grpc}
        subprocess.run(command, shell=True, check=True, stdout=subprocess.DEVNULL, timeout=60, env=os.environ | variables)
        self.until_state("COMPLETED")
        self.assertEqual({"old"}, save())


class Refusals(RolloutCase):
    def test_an_unknown_key_and_one_page_of_policies(self):
        self.do("policy set --mode backward")
        self.build("v1")
        self.call()
        self.assertIn("BACKWARD", self.follow(self.output_of("policy update --remove colour"), "policy get").upper())

        page = Path(self.folder, "page.yaml")
        page.write_text("policies: []\nnextPageToken: more\n")
        self.assertIn("BACKWARD", self.follow(self.output_of(f"apply -f {page}"), "policy list").upper())

    def test_no_earlier_build_can_read_the_saved_states(self):
        self.do("policy set --steps 100%:1ms")
        self.build("v1", info=schema(1))
        self.build("v2", info=schema(2))
        self.do("rollout start orders v2 --one-way")
        self.until_completed()
        self.do("policy set --steps 0%:approval,100%:1h")
        self.call("v1")

        refusal = self.output_of("rollout reject orders v2 --why odd")
        self.assertIn("can read the saved states", refusal)
        self.follow(refusal.replace("FIX", "v3"), "rollout skip")
        self.build("v3", info=schema(2))
        until(lambda: set(self.caller.next_picks()) == {"v3"})
        self.assertEqual(0, self.caller.lost)


class Homes(homes_case.HomesCase, AdviceCase):
    cluster = "default"

    def setUp(self):
        super().setUp()
        self.server = self.tracker(lease_s=60)
        homes_case.create(self.server)
        self.old = self.silo(self.server, "old")
        self.settle([self.old], old=1024)

    def end_the_holder(self):
        """Its lease goes on. No silo serves Cart then, so the caller asks for another type."""
        self.silo(self.server, "orders", name="Order")
        self.call()
        until(lambda: None not in self.caller.next_picks())
        self.old.unregister()

    def test_a_silo_without_homes_comes_before_the_last_lease_ends(self):
        self.end_the_holder()
        register = "silo register plain --address plain:1 --type Cart=1.0.0"
        refusal = self.output_of(register)
        self.assertIn("shows no holder", refusal)
        self.assertRegex(self.follow(refusal, "homes"), r"\bold\b")

        until(lambda: not homes_case.shares(self.server), 60 + harness.PATIENCE_S, what="the end of the lease")
        self.assertNotRegex(self.follow(refusal, "homes"), r"\bold\b")
        self.do(register)

    def test_an_actor_without_a_holder(self):
        self.end_the_holder()
        refusal = self.output_of("actor locate Cart alice")
        self.assertIn("no living silo holds", refusal)
        self.assertRegex(self.follow(refusal, "homes"), "waits for .*lease")

    def test_slots_that_a_rollback_leaves_behind(self):
        def fail_saves():
            new.end_moves(homes_case.homes(self.server).moves, given_up=True, failure=pb.MOVE_FAILURE_SAVE_FAILED)
            return sum(silo.unsaved for silo in homes_case.homes(self.server).silos) == 128

        self.do("rollout start Cart 1.1.0 --steps 12.5%:1h,100%")
        new = self.silo(self.server, "new", version="1.1.0")
        self.settle([self.old, new], old=896, new=128)
        self.call(actor_type="Cart", version="")
        self.do("rollout rollback Cart")
        until(fail_saves)

        _, rows = self.do("rollout status Cart").split("left behind")
        self.assertIn("new keeps 128 slots", self.follow(rows, "homes"))
        self.assertIn("128 slots may move", self.follow(rows, "actor move"))
        self.settle([self.old, new], old=1024)
        self.assertNotIn("left behind", self.do("rollout status Cart"))


if __name__ == "__main__":
    harness.main()
