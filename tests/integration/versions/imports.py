"""The helpers that the stories share with other suites."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))

import harness  # noqa: E402
import manual  # noqa: E402
import nginx  # noqa: E402
import redis_harness  # noqa: E402
import side_by_side  # noqa: E402
import stock_clients  # noqa: E402
import terminal  # noqa: E402
from harness import until  # noqa: E402

__all__ = ["harness", "manual", "nginx", "redis_harness", "side_by_side", "stock_clients", "terminal", "until"]
