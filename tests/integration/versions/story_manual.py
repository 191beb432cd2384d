"""Runs the commands of docs/tasks/upgrade-versions.md."""

from pathlib import Path

from imports import manual


class Main(manual.Reader):
    def test_the_upgrade_from_1_0_to_1_1_leaves_no_find_without_a_silo(self):
        self.follow(manual.read("tasks/upgrade-versions.md"))

        finds = Path(self.folder, "build/finds.log").read_text()
        self.assertNotRegex(finds, "(?m)^none")
        for silo in ("orders-1.0.0", "orders-1.1.0", "orders2-2.0.0"):
            self.assertRegex(finds, rf"(?m)^{silo} ")
