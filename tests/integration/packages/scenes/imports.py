"""The helpers that these tests share with other suites."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[3] / "support"))

import certificates  # noqa: E402
import credentials  # noqa: E402
import haproxy  # noqa: E402
import harness  # noqa: E402
import redis_harness  # noqa: E402
import side_by_side  # noqa: E402

__all__ = ["certificates", "credentials", "haproxy", "harness", "redis_harness", "side_by_side"]
