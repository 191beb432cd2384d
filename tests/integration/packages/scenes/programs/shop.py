"""What the programs in Python share. stage.py describes their variables and their answers."""

import json
import os
import time
from pathlib import Path

import qvt
import xxhash

SILO_ID = os.environ.get("QVT_SILO_ID", "unwrapped")
FAULT = os.environ.get("FAULT")
SLOW_S = 0.3
TIMEOUT_S = float(os.environ["TIMEOUT_S"])
JOURNAL = Path(os.environ["JOURNAL"])

orders = qvt.Service("orders", **json.loads(os.environ["NEED"])) if "NEED" in os.environ else None


def note(event, call):
    with JOURNAL.open("a") as journal:
        journal.write(f"{event} {call} {SILO_ID} {os.getpid()}\n")


def count_runs():
    """The two totals for the flag --calls."""
    runs = sum(line.startswith("ran ") and f" {SILO_ID} " in line for line in JOURNAL.read_text().splitlines())
    return f"{runs} 0"


def is_home_of(actor):
    if "SLOTS_FILE" not in os.environ:
        return True

    held = json.loads(Path(os.environ["SLOTS_FILE"]).read_text())
    slot = xxhash.xxh64_intdigest(f"orders\0{actor}".encode()) % 1024
    return time.time() < held["until"] and slot in held["slots"].get("orders", [])


def describe_answer(status, text):
    return (text, 200) if status == 200 else (f"status {status}", 502)


def describe_error(error):
    kind = "not run" if isinstance(error, qvt.NotRun) else "unanswered"
    return f"{kind}: {error!r}", 502
