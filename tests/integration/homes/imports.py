"""The helpers that these tests share with other suites and with the demo."""

import sys
from pathlib import Path

SUITES = Path(__file__).resolve().parents[1]
sys.path += [str(SUITES / folder) for folder in ("../support", "libqvt", "../../examples/actors")]

import harness  # noqa: E402
import journal  # noqa: E402
import side_by_side  # noqa: E402
from faults import Proxy, frozen  # noqa: E402
from harness import until  # noqa: E402
from redis_harness import RedisServer, Sentinel  # noqa: E402

__all__ = ["Proxy", "RedisServer", "Sentinel", "frozen", "harness", "journal", "side_by_side", "until"]
