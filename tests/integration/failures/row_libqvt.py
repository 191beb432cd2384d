"""The row of callers that pick their silos with libqvt. ActorScene and Callers explain the settings of a scene."""

from dataclasses import replace

from actor_shop import ActorScene, ActorShop, SiloFault
from libqvt_callers import Callers
from scene import after_start, before_end
from table import (Avoided, Counted, Fault, Healthy, Held, Limit, MayBeRejected, MayComplete, MayWait, Passes, Rejected,
                   RolledBack, Stopped)

REPORTED = Counted("libqvt does not see your connections. The fault is **missed** unless the silo "
                   "[counts such a call as failed](../actors/life.md#which-calls-count-as-failed).")
HUNG = Counted("The silo must report the start of each call. It counts a call as failed after `hang_ms` (30 s), "
               "so a step must last longer.")
UNREACHED = Stopped("The silo has no calls to count. But its callers "
                    "[report that it does not answer](guard.md#builds-that-callers-cannot-reach).")


# ---- the manual's table


def table_scene(case, cell, caller_count=4):
    """One call in five meets the fault. With a habit, one search in three goes wrong, on both builds."""
    if isinstance(case, Fault):
        fault, requests = case, {"pay 9.99": 1 / 5}
    else:
        fault, requests = None, {case: 1 / 15, "search easy": 2 / 15}

    # A hang counts only after 30 s, so its first step must last longer.
    steps = "50%:60s,100%:10s" if case == Fault.HANG else "50%:30s,100%:10s"

    callers = Callers(caller_count, rate=25 * caller_count, wait_s=5, requests=requests)
    return ActorScene(cell, fault, callers=callers, silos=1, reports_starts=True, steps=steps, limit_s=300)


TABLE_VARIANTS = {
    "hang_with_one_caller": table_scene(Fault.HANG, Counted(), caller_count=1).with_default_steps(),
    "closed_and_not_counted": replace(table_scene(Fault.CLOSED_BEFORE_ANSWER, Limit()), reports_failures=False),
}

# ---- good builds. In a name, 5x3 means five callers, and three silos of each build.

LAST_CALL_IS_LOST = Callers(is_cut_off=True, begin=before_end(6), calls_max=1)

NOISY_CALLERS = {
    "clean": ActorScene(Passes()),
    "noise_1x1": ActorScene(Passes(), noise=0.01, callers=Callers(rate=40), silos=1),
    "noise_1x3": ActorScene(Passes(), noise=0.02, callers=Callers(rate=60, threads=4)),
    "noise_5x3": ActorScene(Passes(), noise=0.02, callers=Callers(5, rate=40)),
    "idle": ActorScene(Passes(), callers=Callers(end=before_end(6)), more_callers=(LAST_CALL_IS_LOST,)),
    "idle_noise": ActorScene(Passes(), noise=0.02, callers=Callers(5, end=before_end(6)), more_callers=(LAST_CALL_IS_LOST,),
                             silos=1),
    "stuck": ActorScene(Passes(), callers=Callers(rate=50, carts=200, has_stuck_cart=True), silos=4),
}


def cut_off_scene(cell, threads=1, **settings):
    """One caller reaches no silo. For 50 s, nobody else calls the new build."""
    find_carts_of_each_build = Callers(rate=75, begin=after_start(0), calls_max=150)
    call_old_build = Callers(cart_on="old", begin=after_start(4))
    cut_off = Callers(threads=threads, cart_on="new", is_cut_off=True, wait_s=5, begin=after_start(9))
    return ActorScene(cell, callers=Callers(threads=threads, begin=after_start(54)), warm_up_s=0,
                      more_callers=(find_carts_of_each_build, call_old_build, cut_off), **settings)


CUT_OFF_CALLERS = {
    "cut": cut_off_scene(Passes()),
    "cut_at_small_step": cut_off_scene(Passes(), steps="5%:60s,100%:10s", limit_s=130),
    "cut_threads": cut_off_scene(MayBeRejected("The picks of several waiting threads look like answered calls."), threads=4),
}

ONE_VAULT_CALL = Callers(vault_share=1, calls_max=1)
SILENT_VAULT = MayWait("The old build's calls promise over 200 calls of vaults for a long step, so the new build is silent.")

RARE_TYPES = {
    "type_rare": ActorScene(Passes(), noise=0.02, more_callers=(Callers(vault_share=1, rate=1 / 45),)),
    "type_rare_1x1": ActorScene(Passes(), noise=0.02, callers=Callers(vault_share=0.01), silos=1, steps="50%:60s,100%:0s"),
    "type_few": ActorScene(Passes(), noise=0.02, callers=Callers(5, vault_share=0.05, vaults=1)),
    "type_unused": ActorScene(Passes(), noise=0.02, callers=Callers(requests={"browse savings": 0.1}),
                              old_carts_call_vault=True, has_monitor=True, cell_of_default_steps=SILENT_VAULT),
    "type_lost": ActorScene(Passes(), noise=0.02, more_callers=(ONE_VAULT_CALL, replace(LAST_CALL_IS_LOST, vault_share=1)),
                            limit_s=220),
}

# ---- bad builds

ONE_BROKEN_SILO = {
    "kill_one": ActorScene(Avoided(), SiloFault.CRASH, faulty_silos=1, fault_after_s=30, limit_s=70),
    "kill_noise": ActorScene(Avoided(), SiloFault.CRASH, faulty_silos=1, fault_after_s=30, noise=0.02, callers=Callers(rate=60),
                             steps="100%:60s", limit_s=70),
    "hang_one": ActorScene(Avoided(), SiloFault.HANG_ALL, faulty_silos=1, fault_after_s=10, callers=Callers(threads=3, wait_s=2)),
}

# Nobody listens at the address that the new silos register.
WRONG_ADDRESSES = {
    "address_rare": ActorScene(Rejected(), Fault.CLOSED_PORT, callers=Callers(rate=1 / 12), limit_s=200),
    "address_1": ActorScene(Rejected(), Fault.CLOSED_PORT, callers=Callers(rate=2), silos=1),
    "address_12": ActorScene(Rejected(), Fault.CLOSED_PORT, callers=Callers(rate=5), silos=12),
    "address_noise": ActorScene(Rejected(), Fault.CLOSED_PORT, noise=0.02, callers=Callers(5)),
}

HANGING_BUILDS = {
    "hang_3": ActorScene(Rejected(), SiloFault.HANG_ALL, callers=Callers(wait_s=5)),
    "hang_12": ActorScene(Rejected(), SiloFault.HANG_ALL, callers=Callers(wait_s=5), silos=12, limit_s=200),
    "hang_late": ActorScene(Rejected(), SiloFault.HANG_ALL, fault_after_s=50, callers=Callers(5, wait_s=1), silos=1),
}


def drop_scene(callers, **settings):
    """The new build drops 4 % of its calls. Both builds answer 1 % with an error."""
    callers = replace(callers, rate=120, requests={"browse odd": 0.04, "browse busy": 0.01})
    return ActorScene(Rejected(), SiloFault.DROP, callers=callers, steps="50%:80s,100%:20s", limit_s=150, **settings)


DROPPED_CALLS = {
    "drop_1x1": drop_scene(Callers(threads=4), silos=1),
    "drop_1x3": drop_scene(Callers(threads=4), noise=0.01),
    "drop_5x3": drop_scene(Callers(5), noise=0.01),
    "drop_one_thread": drop_scene(Callers(wait_s=0.2), silos=1),
    "hide": ActorScene(MayComplete("The silos do not report the calls that they drop, and they answer most calls."),
                       SiloFault.DROP, callers=Callers(requests={"browse odd": 0.04}), reports_failures=False),
}

# This caller has so many threads that a hang hardly delays its other calls.
MANY_THREADS = Callers(threads=40, vault_share=0.05, wait_s=5)

HANGING_TYPES = {
    "type_hang_5": ActorScene(Held(), SiloFault.HANG_VAULT, callers=Callers(threads=4, vault_share=0.05)),
    "type_hang_20": ActorScene(Held(), SiloFault.HANG_VAULT, callers=Callers(threads=4, vault_share=0.2)),
    "type_hang_long": ActorScene(Held(), SiloFault.HANG_VAULT, callers=Callers(threads=4, vault_share=0.2, wait_s=5),
                                 limit_s=400),
    "type_hang_late": ActorScene(Held(), SiloFault.HANG_VAULT, fault_after_s=20, noise=0.02,
                                 callers=Callers(5, vault_share=0.05)),
    "type_hang_threads": ActorScene(Held(), SiloFault.HANG_VAULT, callers=MANY_THREADS, steps="50%:40s,100%:5s"),
    "type_hang_reported": ActorScene(RolledBack(), SiloFault.HANG_VAULT, callers=MANY_THREADS, reports_starts=True, limit_s=200),
}

# ---- no release. In both scenes, one call in 1,000 gets no answer.

HEALTHY_SERVICES = {
    "healthy_noise": ActorScene(Healthy(), callers=Callers(rate=160, loses_every=1000, carts=997), silos=4),
    "healthy_stuck": ActorScene(Healthy(), callers=Callers(rate=85, wait_s=1, has_stuck_cart=True), silos=4),
}


class Libqvt(ActorShop):
    caller = "libqvt"
    cells = {Fault.CLOSED_BEFORE_ANSWER: REPORTED, Fault.CLOSED_DURING_ANSWER: REPORTED, Fault.MISSING_METHOD: REPORTED,
             Fault.UNREADABLE_REQUEST: REPORTED, Fault.HANG: HUNG, Fault.CLOSED_PORT: UNREACHED}
    scenes = (TABLE_VARIANTS | HANGING_TYPES | HANGING_BUILDS | WRONG_ADDRESSES | DROPPED_CALLS | ONE_BROKEN_SILO
              | NOISY_CALLERS | CUT_OFF_CALLERS | RARE_TYPES | HEALTHY_SERVICES)
    scene_of = staticmethod(table_scene)
