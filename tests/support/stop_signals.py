"""Stop signals for qvtd, `silo run`, the proxy and silos with libqvt.

These programs ignore a stop signal that comes within REPEAT_S of the first one (common/base/stop_signal.h).
"""

import re
import subprocess
import time
from pathlib import Path
from typing import Any

import harness

REPEAT_S = 1


def outlast_repeats() -> None:
    """Waits until a second stop signal counts. Call it only when the program has shown that it got the first one."""
    time.sleep(REPEAT_S)


def send_twice(process: "subprocess.Popen[Any]", number: int) -> None:
    """Sends the signal again when a program in a slow language has had time to handle the first one."""
    process.send_signal(number)
    time.sleep(0.1)
    process.send_signal(number)


def repeat_until_end(process: "subprocess.Popen[Any]", number: int, pause_s: float = 0.001) -> int:
    """Sends the signal again and again, so that it also arrives in each step of the exit. Returns the exit code."""
    deadline = time.monotonic() + harness.PATIENCE_S
    while process.poll() is None:
        assert time.monotonic() < deadline, f"the process does not end after signal {number}"
        process.send_signal(number)
        time.sleep(pause_s)
    return process.wait()


def is_pending(pid: int, number: int) -> bool:
    masks = re.findall(r"(?m)^ShdPnd:\s+(\w+)$", Path(f"/proc/{pid}/status").read_text())
    return bool(int(masks[0], 16) >> (number - 1) & 1)


def send_with_repeat(process: "subprocess.Popen[Any]", number: int) -> None:
    """Sends the signal twice, as quickly as possible. Returns when the process has taken both, or has ended.

    The kernel would merge the repeat with a signal that is still pending, so the repeat waits for the first one.
    """
    deadline = time.monotonic() + harness.PATIENCE_S
    for _ in range(2):
        process.send_signal(number)
        while process.poll() is None and is_pending(process.pid, number):
            assert time.monotonic() < deadline, f"the process does not take signal {number}"
            time.sleep(0.001)
