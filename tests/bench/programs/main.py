"""Releases good and bad builds of Tomcat, Django, Gitea and a Vite app while visitors use them, and counts the wrong verdicts.

The exit code is 1 if a scene could not be played. Such a scene is missing from the totals.
"""

import argparse
import multiprocessing
import os
import signal
import sys
import traceback
from fnmatch import fnmatch
from pathlib import Path

import gitea
from browser import Failure
from processes import SceneError, free_ports
from results import Result, describe, is_wrong, totals
from scenes import SCENES, Scene
from stage import Plan, play

BUILD = Path(__file__).resolve().parents[3] / "build"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench programs", description=__doc__)
    add = parser.add_argument
    add("patterns", metavar="SCENE", nargs="*", default=["*"], help="a name, or a pattern such as 'tomcat-*' (all)")
    add("--list", action="store_true", help="print the names of the scenes, and end")
    add("--parallel", metavar="N", type=int, default=16, help="how many scenes run side by side (16)")
    add("--bin", metavar="DIR", type=Path, default=BUILD / "release/bin", help="has qvtd and qvtctl (build/release/bin)")
    add("--logs", metavar="DIR", type=Path, default=BUILD / "bench/programs", help="gets the logs (build/bench/programs)")
    add("--steps", help="steps for the scenes without a trial, such as 50%%:30s,100%%:30s")
    add("--pin", action="store_true", help="scenes with pins use --pin in place of --pin-cookie")
    add("--strict", action="store_true", help="also exit with 1 after a wrong verdict, unless no proxy can see the fault")
    options = parser.parse_args()

    if options.parallel < 1:
        parser.error(f"--parallel must be at least 1, not {options.parallel}")
    for pattern in options.patterns:
        if not any(fnmatch(scene.name, pattern) for scene in SCENES):
            parser.error(f"no scene matches {pattern}; --list prints their names")
    for program in ("qvtd", "qvtctl"):
        if not options.list and not os.access(options.bin / program, os.X_OK):
            parser.error(f"{options.bin} has no program {program}")
    return options


def make_plans(scenes: list[Scene], options: argparse.Namespace) -> list[Plan]:
    unused = free_ports()
    plans = []
    for scene in scenes:
        ports = {server: next(unused) for server in ("tracker", "proxy", "old", "new")}
        plans.append(Plan(scene, ports, options.bin.resolve(), options.logs.resolve() / scene.name, options.steps, options.pin))
    return plans


def play_or_explain(plan: Plan) -> tuple[Scene, Result | str]:
    """Returns the scene with its result, or with the reason why it has none."""
    try:
        return plan.scene, play(plan)
    except (SceneError, Failure) as error:
        return plan.scene, str(error)
    except Exception:
        return plan.scene, traceback.format_exc()


def play_all(plans: list[Plan], parallel: int) -> dict[Scene, Result]:
    # Only this process gets Ctrl-C, because each worker has its own session. The pool then sends SIGTERM to the workers.
    # They inherit this handler, so they clean up.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: sys.exit(128 + received))

    results = {}
    with multiprocessing.get_context("fork").Pool(parallel, initializer=os.setsid, maxtasksperchild=1) as pool:
        for scene, outcome in pool.imap_unordered(play_or_explain, plans):
            if isinstance(outcome, Result):
                results[scene] = outcome
                print(describe(scene, outcome), flush=True)
            else:
                print(f"{scene.name}: ERROR: {outcome}", flush=True)
    return results


def main() -> int:
    options = parse_options()
    scenes = [scene for scene in SCENES if any(fnmatch(scene.name, pattern) for pattern in options.patterns)]
    if options.list:
        print("\n".join(scene.name for scene in scenes))
        return 0

    if any(scene.program is gitea.Gitea for scene in scenes):
        gitea.install()

    parallel = min(options.parallel, len(scenes))
    print(f"scenes: {len(scenes)}, side by side: {parallel}, logs: {options.logs}", flush=True)
    results = play_all(make_plans(scenes, options), parallel)

    errors = len(scenes) - len(results)
    if errors:
        print(f"ERROR: {errors} of {len(scenes)} scenes could not be played")

    tried = {scene: result for scene, result in results.items() if scene.has_trial}
    if 0 < len(tried) < len(results):
        print(f"only the scenes with a trial: {totals(tried)}")
    print(totals(results))

    if options.strict and any(scene.is_detectable and is_wrong(scene, result) for scene, result in results.items()):
        return 1
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
