#!/usr/bin/python3
"""The demos of the last release, with some programs of today. A demo judges each call, and ends with 0 if all were right."""

import subprocess
import sys
from pathlib import Path

from releases import TODAY, Case, build_last_release, harness

BEFORE = build_last_release("upgrade_silo", "upgrade_caller", "actors_host", "actors_sender")


class Demos(Case):
    def run_demo(self, name, argument, **commands):
        """commands: shell commands that stand in for some programs of that release."""
        for program in (BEFORE / "bin").iterdir():
            script = Path(self.folder, program.name)
            script.write_text("#!/bin/sh\n" + commands.get(program.name, f'exec "{program}" "$@"'))
            script.chmod(0o755)
        command = [sys.executable, "-B", BEFORE.parents[1] / "examples" / name / "demo.py", self.folder, argument]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(0, done.returncode, done.stdout)

    @staticmethod
    def of_today(*programs):
        return {program: f'exec "{TODAY}/bin/{program}" "$@"' for program in programs}

    def test_the_tracker_of_today_completes_a_good_version_of_old_silos_and_stops_a_bad_one(self):
        self.run_demo("upgrade", "2", **self.of_today("qvtd"))

    def test_the_old_tracker_does_the_same_for_the_programs_of_today(self):
        self.run_demo("upgrade", "2", **self.of_today("qvtctl", "upgrade_silo", "upgrade_caller"))

    def test_actors_move_from_old_silos_to_old_programs_on_the_library_of_today(self):
        host = f'case $1 in silo-[456]) export LD_LIBRARY_PATH="{TODAY}/lib";; esac; exec "{BEFORE}/bin/actors_host" "$@"'
        self.run_demo("actors", "200", actors_host=host, **self.of_today("qvtd"))

    def test_actors_move_to_old_silos_from_the_library_of_today(self):
        host = f'case $1 in silo-[123]) export LD_LIBRARY_PATH="{TODAY}/lib";; esac; exec "{BEFORE}/bin/actors_host" "$@"'
        self.run_demo("actors", "200", actors_host=host, **self.of_today("qvtd"))


if __name__ == "__main__":
    harness.main()
