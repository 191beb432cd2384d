"""The table of incidents and of their harmless look-alikes. test_incidents.py judges each row.

A scene's function sets the service up, and causes the incident. The judge begins to watch when the function returns.
"""

import enum
import re
import signal
import time
from dataclasses import dataclass
from typing import Callable

from imports import until

# A silo learns the standing of its build from the answer to a heartbeat.
TWO_HEARTBEATS_S = 10

# The default of --build-gone-after.
BUILD_GONE_S = 120


class Loss(enum.Enum):
    """What the callers see if no operator acts."""

    NONE = "no call fails"
    BRIEF = "calls fail for less than a minute"
    LASTING = "calls fail for a minute or longer"


@dataclass
class Incident:
    play: Callable
    loss: Loss
    cause: str = ""  # the severity, kind and subject of the problem that names the cause
    follow_text: Callable | None = None  # does what the problem's text advises, if the problem has no command
    needs_redis: bool = False


@dataclass
class LookAlike:
    play: Callable
    loss: Loss
    may_raise: str = ""  # the severity and kind of a problem that is true
    clean_after_s: int | None = None  # from then on, the status has no warning either
    needs_redis: bool = False


# --- incidents


def one_silo_fails(stage):
    stage.run_service()
    stage.switch("a-1", "fails").touch()


def one_silo_with_homes_fails(stage):
    stage.run_service(homes=True)
    stage.switch("a-1", "fails").touch()


def one_silo_hangs(stage):
    stage.run_service()
    stage.switch("a-1", "hangs").touch()


def one_silo_fails_half_of_its_calls(stage):
    stage.run_service()
    stage.switch("a-1", "half-fails").touch()


def drain_the_named_silo(stage, text):
    silo_id, = re.findall('on silo "(.*?)"', text)
    stage.qvtctl("silo", "drain", silo_id)


def a_batch_caller_meets_a_release_with_a_wrong_address(stage):
    stage.deploy("a")
    stage.until_listed("a", "PROVEN +current")
    stage.qvtctl("policy", "update", "orders", "--steps=50%:1h,100%:1h")
    stage.add_caller(batch=100, without_retry=True)
    stage.deploy("b", address="127.0.0.2")


def the_first_build_has_a_wrong_address(stage):
    stage.deploy("a", address="127.0.0.2")
    stage.add_two_callers()


def the_only_caller_meets_a_wrong_address(stage):
    stage.deploy("a", address="127.0.0.2")
    stage.add_caller()


def restart_with_the_right_address(stage, text):
    stage.assertRegex(text, r"127\.0\.0\.2.*restart the silos")
    stage.retire("a")
    stage.deploy("a")


def release_the_right_address(stage, text):
    stage.assertRegex(text, r"127\.0\.0\.2.*release")
    stage.qvtctl("policy", "update", "orders", "--steps=25%:5s,100%:5s")
    stage.release("orders", "b")


def outdate_a_backup(stage):
    """After the backup, b replaces a, and c is rolled back. The silo of c still runs."""
    stage.deploy("a")
    stage.until_listed("a", "PROVEN +current")
    stage.qvtctl("snapshot", "save", str(stage.backup))

    stage.accept("b")
    stage.retire("a")
    stage.reject("c")
    time.sleep(TWO_HEARTBEATS_S)
    stage.add_two_callers()


def the_store_is_lost(stage):
    outdate_a_backup(stage)
    stage.lose_store()


def run_the_quoted_restore(stage, text):
    command, = re.findall(r"qvtctl [^`]+", text)
    stage.assertIn("its current build stays", stage.paste_from_status(command))


def the_restore_comes_before_the_silos(stage):
    outdate_a_backup(stage)
    stage.suspend("b")
    stage.suspend("c")
    until(stage.count_failed_calls, what="a call of a suspended silo")

    stage.lose_store()
    stage.qvtctl("snapshot", "restore", str(stage.backup))
    stage.wake("c")
    stage.wake("b")


def a_machine_wakes_after_four_releases(stage):
    """The machine has two silos. If three fell silent at once, the tracker could pause the expiry of their leases."""
    stage.deploy("a", count=2)
    stage.until_listed("a", "PROVEN +current")
    stage.accept("b")
    stage.suspend("a")
    until(lambda: all(stage.get(f"silos/{silo.name}")["silo"]["status"] == "SILO_STATUS_DEAD"
                      for silo in stage.silos_of("orders-a-")), what="the end of the leases")

    for old, new in ("bc", "cd", "de"):
        stage.accept(new)
        stage.retire(old)

    stage.wrong_builds.add("a")
    stage.add_two_callers()
    stage.wake("a")


def deploy_a_build_from_four_releases_ago(stage):
    stage.deploy("a")
    stage.until_listed("a", "PROVEN +current")
    for old, new in ("ab", "bc", "cd", "de"):
        stage.accept(new)
        stage.retire(old)
    stage.deploy("a")


def a_silo_wakes_after_a_return_to_an_old_build(stage):
    deploy_a_build_from_four_releases_ago(stage)
    sleeper, *others = stage.silos_of("orders-e-")
    sleeper.process.send_signal(signal.SIGSTOP)
    for silo in others:
        silo.stop()
    until(lambda: stage.is_listed("a", "PROVEN +current"), 2 * BUILD_GONE_S, what="the return to a")

    stage.wrong_builds.add("e")
    stage.add_two_callers()
    sleeper.process.send_signal(signal.SIGCONT)
    stage.until_listed("e", r"\S+ +\S+ +1 ")


def a_release_of_an_old_build_is_cancelled(stage):
    deploy_a_build_from_four_releases_ago(stage)
    stage.add_two_callers()
    stage.qvtctl("rollout", "start", "orders", "a")
    stage.retire("a")
    until(lambda: stage.rollout_state("orders") != "RUNNING", 2 * BUILD_GONE_S, what="the end of the rollout")


def a_silo_stops_while_the_trackers_are_down(stage):
    stage.run_service()
    stage.kill_trackers()
    stage.silos["orders-a-1"].stop()
    stage.start_trackers()


def a_silo_stops_while_the_trackers_hang(stage):
    stage.run_service()
    stage.signal_trackers(signal.SIGSTOP)
    stage.silos["orders-a-1"].stop()
    stage.signal_trackers(signal.SIGCONT)


# --- look-alikes


def all_silos_share_an_outage(stage):
    stage.run_service()
    for silo in ("a-1", "a-2", "a-3"):
        stage.switch(silo, "fails").touch()


def a_quiet_service_fails_a_few_calls(stage):
    stage.deploy("a")
    stage.switch("a-1", "fails").touch()
    stage.add_caller(every_ms=1500)


def one_call_in_thirty_fails(stage):
    stage.deploy("a", bad_actor="poisoned")
    stage.add_two_callers(actor="poisoned", actor_every=30)


def an_outage_ends(stage):
    all_silos_share_an_outage(stage)
    time.sleep(15)
    for silo in ("a-1", "a-2", "a-3"):
        stage.switch(silo, "fails").unlink()


def one_actor_is_stuck(stage):
    """The only caller avoids each silo on which it has met the actor, so that silo cannot show that it works."""
    stage.deploy("a", stuck_actor="stuck")
    stage.add_caller(actor="stuck", actor_every=6, every_ms=200, timeout_ms=1000)


def the_cluster_is_deleted_on_purpose(stage):
    stage.deploy("a")
    stage.until_listed("a", "PROVEN +current")
    stage.qvtctl("cluster", "delete", "default", "--force")

    until(lambda: "orders" in stage.run_qvtctl("services").stdout, what="a silo that has registered again")
    stage.until_listed("a", "PROVEN +current +3")
    stage.set_mode("backward")
    stage.add_two_callers()


def the_callers_pause(stage):
    stage.deploy("a")
    stage.add_two_callers(every_ms=None)


def a_canary_fails(stage):
    stage.run_service()
    stage.switch("b-1", "fails").touch()
    stage.deploy("b", count=1)


def one_busy_actor_always_fails(stage):
    """Silos report their calls one after the other. If the actor's silo were the first ever to report, most known calls
    of the build would have failed. So the actor gets its calls when the tracker knows calls of each silo."""
    stage.run_service(bad_actor="poisoned")
    until(lambda: all("ok" in silo.get("recentCalls", {}) for silo in stage.get("silos")["silos"]), what="a report of each silo")
    stage.add_caller(actor="poisoned")


def one_caller_is_cut_off_from_one_silo(stage):
    stage.run_service()
    stage.add_caller(cut_off_from="orders-a-1", without_retry=True)


def one_caller_is_cut_off_from_all_silos(stage):
    stage.run_service()
    stage.add_caller(cut_off_from="orders-")


def the_trackers_restart(stage):
    stage.run_service()
    stage.kill_trackers()
    stage.start_trackers()


def the_trackers_refill_a_flushed_redis(stage):
    stage.run_service()
    stage.assertEqual("OK", stage.redis.cli("FLUSHALL"))


SCENES = [
    Incident(one_silo_fails, Loss.LASTING, "CRITICAL SILO_FAILS orders-a-1"),
    Incident(one_silo_with_homes_fails, Loss.LASTING, "CRITICAL SILO_FAILS orders-a-1"),
    Incident(one_silo_hangs, Loss.LASTING, "CRITICAL SILO_FAILS orders-a-1"),
    Incident(one_silo_fails_half_of_its_calls, Loss.LASTING, "WARNING CURRENT_BUILD_LOSES_CALLS orders",
             follow_text=drain_the_named_silo),
    Incident(a_batch_caller_meets_a_release_with_a_wrong_address, Loss.BRIEF),
    Incident(the_first_build_has_a_wrong_address, Loss.LASTING, "CRITICAL CURRENT_BUILD_UNREACHED orders",
             follow_text=release_the_right_address),
    Incident(the_only_caller_meets_a_wrong_address, Loss.LASTING, "WARNING CURRENT_BUILD_UNREACHED orders",
             follow_text=restart_with_the_right_address),
    Incident(the_store_is_lost, Loss.LASTING, "CRITICAL STORE_LOST default", follow_text=run_the_quoted_restore),
    Incident(the_restore_comes_before_the_silos, Loss.BRIEF),
    Incident(a_machine_wakes_after_four_releases, Loss.NONE),
    Incident(a_silo_wakes_after_a_return_to_an_old_build, Loss.NONE),
    Incident(a_release_of_an_old_build_is_cancelled, Loss.NONE),
    Incident(a_silo_stops_while_the_trackers_are_down, Loss.NONE),
    Incident(a_silo_stops_while_the_trackers_hang, Loss.NONE),

    LookAlike(all_silos_share_an_outage, Loss.LASTING, may_raise="CRITICAL CURRENT_BUILD_FAILS"),
    LookAlike(a_quiet_service_fails_a_few_calls, Loss.LASTING),
    LookAlike(one_call_in_thirty_fails, Loss.LASTING, clean_after_s=0),
    LookAlike(an_outage_ends, Loss.BRIEF, may_raise="CRITICAL CURRENT_BUILD_FAILS", clean_after_s=65),
    LookAlike(one_actor_is_stuck, Loss.LASTING, may_raise="WARNING SILO_FAILS"),
    LookAlike(the_cluster_is_deleted_on_purpose, Loss.NONE, clean_after_s=0),
    LookAlike(the_callers_pause, Loss.NONE),
    LookAlike(a_canary_fails, Loss.BRIEF),
    LookAlike(one_busy_actor_always_fails, Loss.LASTING),
    LookAlike(one_caller_is_cut_off_from_one_silo, Loss.LASTING),
    LookAlike(one_caller_is_cut_off_from_all_silos, Loss.LASTING),
    LookAlike(the_trackers_restart, Loss.NONE),
    LookAlike(the_trackers_refill_a_flushed_redis, Loss.NONE, needs_redis=True),
]
