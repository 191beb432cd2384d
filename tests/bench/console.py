"""How long an operator waits for the console, in Chromium without a graphics processor."""

import json
import os
import statistics
import subprocess
from pathlib import Path
from typing import Any

import table

SCRIPT = Path(__file__).resolve().parent.parent / "integration/console/measure.js"
COLUMNS = ("median ms", "worst ms")


def run(bench: Any) -> list[str]:
    environment = dict(os.environ, QVT_BIN_DIR=str(bench.qvtd.resolve().parent))
    rounds = json.loads(subprocess.check_output(["node", str(SCRIPT), "1" if bench.quick else "5"], env=environment))
    table.print_title("The console with 1,000 silos of 50 actor types", *COLUMNS)
    for name in rounds[0]:
        times = [one[name] for one in rounds]
        median = statistics.median(times)
        goal = "" if "frame" in name else table.at_most(1000, median, "ms")
        table.print_row(name, COLUMNS, table.figure(median, 0), table.figure(max(times), 0), note=goal)
    return []
