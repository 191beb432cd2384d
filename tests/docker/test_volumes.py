#!/usr/bin/python3
"""A release with Compose 5 keeps each volume that existed before it, whatever its input says."""

import contextlib
import os
import re
import subprocess
import termios
import unittest

from project import docker
from release_case import Visitors, WithAgent, volume_at

CHANGED = "volumes: {uploads: {labels: {backup: daily}}, rows: {driver_opts: {type: tmpfs, device: tmpfs}}}\n"
KEPT = r"warning: the file has changed the settings of the volume (\S+);"


class NamedVolumes(WithAgent):
    """The shop, its migration and its worker share `uploads`. The database has `rows`, and `odd` never changes."""

    def setUp(self):
        super().setUp()
        project = self.project
        project.replace('"./journal:/journal"', '"./journal:/journal", "uploads:/uploads", "odd:/odd"')
        project.replace("    init: true\n", '    init: true\n    user: root\n    volumes: ["rows:/rows"]\n')
        project.replace("secrets: {", 'volumes: {uploads: , rows: , odd: {labels: {"a b": "5$$ <é>", empty: ""}}}\nsecrets: {')

        self.start()
        project.compose("exec -T shop sh -c 'echo photo >/uploads/file'")
        project.compose("exec -T db sh -c 'echo order >/rows/file'")
        self.uploads, self.rows = f"{project.name}_uploads", f"{project.name}_rows"
        self.before = docker("volume", "inspect", self.uploads, self.rows).stdout

    def change_volumes(self):
        """The database has no container afterwards, so the release starts it too."""
        self.project.compose("rm --stop --force db")
        self.project.write("compose.override.yaml", CHANGED)

    def expect_old_volumes(self):
        self.assertEqual(self.before, docker("volume", "inspect", self.uploads, self.rows).stdout)
        files = [self.project.compose(f"exec -T {service} cat {path}/file")
                 for service, path in (("shop", "/uploads"), ("worker", "/uploads"), ("db", "/rows"))]
        self.assertEqual(["photo", "photo", "order"], files)

    def test_yes_recreates_no_changed_volume(self):
        self.assertNotIn("volume", self.release())
        self.change_volumes()
        self.build(2)

        with Visitors(self.proxy) as answers:
            output = self.project.shell("yes | ./qvtctl release compose shop")
        self.assertEqual({"1", "2"}, set(answers))
        self.assertEqual([self.rows, self.uploads], sorted(re.findall(KEPT, output)), output)
        self.assertIn("data will be lost", output, "Compose has not asked, so the test proves nothing")
        self.assertIn("migrate 2", self.take_events("worker 2"))
        self.expect_old_volumes()

    def release_in_terminal(self, code, on_approval):
        """Types a yes for each question that might come. Returns the output."""
        keyboard, terminal = os.openpty()
        self.addCleanup(os.close, keyboard)
        os.write(keyboard, b"y\n" * 100)
        command = "setsid --ctty --wait ./qvtctl release compose shop --for 3m --start-timeout 1m".split()
        process = subprocess.Popen(command, cwd=self.project.folder, env=self.project.environment,
                                   stdin=terminal, stdout=terminal, stderr=terminal)
        self.addCleanup(process.kill)
        os.close(terminal)

        # Reading fails when the last program has closed the terminal.
        shown = b""
        with contextlib.suppress(OSError):
            while b"approv" not in shown:
                shown += os.read(keyboard, 4096)
            self.project.shell(on_approval)
            while more := os.read(keyboard, 4096):
                shown += more

        output = shown.decode(errors="replace")
        self.assertEqual(code, process.wait(), output)
        self.assertTrue(termios.tcgetattr(keyboard)[3] & termios.ECHO, "the terminal's echo is off")
        return output

    def test_on_a_terminal_a_rollback_and_a_release_keep_the_volumes(self):
        self.project.shell("./qvtctl policy update shop --steps 0%:approval,100%:1s")
        self.change_volumes()

        for version, code, action in (2, 21, "rollback"), (3, 0, "approve"):
            self.build(version)
            output = self.release_in_terminal(code, f"./qvtctl rollout {action} shop")
            self.assertEqual([self.rows, self.uploads], sorted(re.findall(KEPT, output)), output)
            self.expect_old_volumes()
        self.await_version("3")

    def test_a_volume_whose_name_has_changed_keeps_its_data(self):
        self.project.write("compose.override.yaml", f"volumes: {{uploads: {{name: {self.uploads}-new}}}}")
        self.build(2)
        output = self.project.shell("yes | ./qvtctl release compose shop")
        self.assertIn(f"changed the name of the volume {self.uploads} to {self.uploads}-new;", output)

        self.project.shell(f"docker compose rm --stop --force shop migrate worker; docker volume rm {self.uploads}-new")
        self.project.shell("rm compose.override.yaml; docker compose up -d")
        self.expect_old_volumes()


class AnonymousVolumes(WithAgent):
    def test_the_volumes_of_removed_and_stopped_containers_stay(self):
        """The release removes its sample together with that sample's volumes. One of them is borrowed from `files`."""
        project = self.project
        project.replace("USER root", "USER root\nVOLUME /cache", "image/Dockerfile")
        project.replace("  db:\n", '  files: {image: "qvt-any:${QVT_TAG}", command: "true", volumes: [/files]}\n  db:\n')
        self.add_to_shop("volumes_from: [files]")
        self.start()

        places = ("shop", "/cache"), ("worker", "/cache"), ("migrate", "/cache"), ("files", "/files")
        volumes = {volume_at(*project.containers(service), path) for service, path in places}
        self.build(2)
        project.shell("yes | ./qvtctl release compose shop --empty-volume /cache")
        self.take_events("worker 2")
        self.assertEqual(set(), volumes - set(docker("volume", "ls", "--quiet").stdout.split()))

        volumes.add(volume_at(*project.containers("shop"), "/cache"))
        project.compose("down")
        docker("volume", "rm", *volumes)


if __name__ == "__main__":
    unittest.main(verbosity=2)
