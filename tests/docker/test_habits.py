#!/usr/bin/python3
"""Follows docs/tasks/compose.md with the running project of habits/, and checks that its owner's habits go on working."""

import os
import shlex
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import imports  # noqa: F401
from compose_shop import Shop
from exit_codes import ROLLED_BACK
from harness import until
from project import PATIENCE_S, ROOT, TAG, docker, inspect


class Habits(unittest.TestCase):
    """The tests share one project, which has had one release. Each test leaves it serving the image that its file names."""

    @classmethod
    def setUpClass(cls):
        cls.shop = shop = Shop()
        cls.addClassCleanup(docker, "rmi", "-f", f"{shop.name}:1", f"{shop.name}:2")
        cls.addClassCleanup(shop.remove)
        shop.build("2")
        docker("tag", f"{shop.name}:1", f"{shop.name}:2")
        shop.build("1")
        shop.compose("up -d")

        shop.add_qvt()
        shop.wait_for("1")

        cls.before_release = cls.inspect_services()
        with shop.visitors() as cls.answers_in_release:
            shop.follow("3. Release", "Send all requests through the proxy")
        cls.after_release = cls.inspect_services()

        shop.compose("up -d")
        cls.after_up = cls.inspect_services()

    @classmethod
    def inspect_services(cls):
        containers = [inspect(container) for container in cls.shop.containers()]
        services = {container["Config"]["Labels"]["com.docker.compose.service"]: container for container in containers}
        assert len(services) == len(containers), "a service has two containers"
        return services

    def setUp(self):
        self.version = self.shop.version_of("shop")
        self.shop.wait_for(self.version)

    def run(self, result):
        faults = len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > faults:
            print(self.shop.compose("logs --timestamps --tail 40", None), self.shop.shell("./qvtctl status", None))

    def restore_image_later(self):
        """containerd's image store forgets an image when a build takes its last tag."""
        image, kept = f"{self.shop.name}:2", f"{self.shop.name}:kept"
        docker("tag", image, kept)
        self.addCleanup(docker, "rmi", kept)
        self.addCleanup(docker, "tag", kept, image)

    def assert_same_process(self, before, after):
        self.assertEqual((before["Id"], before["State"]["StartedAt"]), (after["Id"], after["State"]["StartedAt"]), after["Name"])

    def assert_release_works(self, old, new):
        self.shop.build(new)
        with self.shop.visitors() as answers:
            self.shop.release()
        self.assertEqual({old, new}, set(answers.values()))
        self.assertEqual(1, len(self.shop.containers("shop")))

    def test_a_good_release_loses_no_request_and_no_file(self):
        self.assertEqual({"1", "2"}, set(self.answers_in_release.values()))
        files = self.shop.compose("exec shop ls /uploads").split()
        self.assertEqual(set(), self.answers_in_release.keys() - files)

    def test_a_broken_build_reaches_no_visitor_and_no_worker(self):
        before = self.shop.containers("shop worker")
        self.restore_image_later()
        self.shop.build("broken")
        with self.shop.visitors() as answers:
            output = self.shop.release(ROLLED_BACK)

        self.assertIn("/shop.js answered 404", output)
        self.assertEqual({self.version}, set(answers.values()))
        self.assertEqual(before, self.shop.containers("shop worker"))

    def test_up_after_a_release_changes_nothing(self):
        # Compose runs the migration again at each `up`, as it does without qvt.
        for service in self.after_release.keys() - {"migrate"}:
            self.assert_same_process(self.after_release[service], self.after_up[service])

    def test_up_with_a_changed_image_serves_it_at_0_percent_and_the_next_release_works(self):
        self.shop.build("plain")
        self.shop.compose("up -d")
        self.shop.wait_for("plain")
        self.assert_release_works("plain", "after-plain")

    def test_build_makes_an_image_and_leaves_the_site_alone(self):
        self.restore_image_later()
        self.shop.build("built")
        self.assertIn("VERSION=built", inspect(f"{self.shop.name}:2")["Config"]["Env"])
        self.assertEqual(self.version, self.shop.upload())

    def test_a_changed_network_is_refused_and_the_site_stays(self):
        before = self.inspect_services()
        self.shop.write("compose.override.yaml", "networks: {default: {labels: {changed: 'yes'}}}")
        self.addCleanup((self.shop.folder / "compose.override.yaml").unlink)
        self.assertIn(f"changed the settings of the network {self.shop.name}_default", self.shop.release(2))

        self.assertEqual(self.version, self.shop.upload())
        for service, container in self.inspect_services().items():
            self.assert_same_process(before[service], container)

    def test_pull_skips_the_images_of_qvt(self):
        self.assertIn("Skipped", self.shop.compose("pull qvt-proxy qvt-agent qvt-tracker"))

    def test_run_has_its_own_exit_code_and_gets_no_visitor(self):
        self.shop.compose("run --rm --no-deps --entrypoint sh shop -c 'exit 7'", 7)

        name = f"{self.shop.name}-one-off"
        silos = self.shop.shell("./qvtctl silo list -o name").split()
        self.shop.compose("run --rm --no-deps -e VERSION=one-off shop migrate")
        self.shop.compose(f"run -d --no-deps -e VERSION=one-off --name {name} shop")
        self.addCleanup(docker, "rm", "-f", name)
        until(lambda: inspect(name)["State"]["Health"]["Status"] == "healthy", PATIENCE_S, "a second web server")

        with self.shop.visitors() as answers:
            until(lambda: len(answers) > 60, PATIENCE_S, "enough visits")
        self.assertEqual({self.version}, set(answers.values()))
        self.assertLessEqual(set(self.shop.shell("./qvtctl silo list -o name").split()), set(silos))

    def test_exec_finds_the_secret_and_the_environment_without_variables_of_qvt(self):
        self.assertEqual("sesame", self.shop.compose("exec shop cat /run/secrets/key"))
        environment = self.shop.compose("exec shop env")
        self.assertIn("KEY=sesame", environment)
        self.assertNotIn("QVT_", environment)

    def test_logs_have_only_the_lines_of_the_program(self):
        self.assertEqual({f"shop {self.version} starts"}, set(self.shop.compose("logs --no-log-prefix shop").splitlines()))

    def test_ps_lists_each_running_service_once(self):
        services = self.shop.compose("ps --status running --format '{{.Service}}'").split()
        self.assertCountEqual(["db", "shop", "worker", "qvt-agent", "qvt-proxy", "qvt-tracker"], services)

    def test_restart_brings_the_same_containers_back(self):
        before = self.shop.containers()
        for services in "shop", "":
            self.shop.compose(f"restart {services}")
            self.shop.wait_for(self.version)
        self.shop.await_tracker()
        self.assertEqual(before, self.shop.containers())

    def test_down_removes_everything_and_up_brings_the_site_back(self):
        self.shop.compose("down")
        for kind in "ps -a", "network ls":
            self.assertEqual("", self.shop.shell(f"docker {kind} -q --filter name={self.shop.name}"))

        self.shop.compose("up -d")
        self.shop.wait_for(self.version)
        self.shop.await_tracker()
        self.assertIn("approval", self.shop.shell("./qvtctl policy get shop"))

    def test_depends_on_orders_the_starts_and_the_database_keeps_running(self):
        migrate, shop, worker = (self.after_release[service]["State"] for service in ("migrate", "shop", "worker"))
        times = [self.before_release["shop"]["State"]["StartedAt"], migrate["FinishedAt"], shop["StartedAt"], worker["StartedAt"]]
        self.assertEqual(sorted(times), times)
        self.assert_same_process(self.before_release["db"], self.after_release["db"])

    def test_anchors_give_the_worker_the_new_image_but_no_silo(self):
        self.assertIn("VERSION=2", self.after_release["worker"]["Config"]["Env"])
        silos = self.shop.shell("./qvtctl silo list -o wide")
        self.assertIn(f"{self.shop.name}-shop-", silos)
        self.assertNotIn("worker", silos)

    def test_stop_signal_of_the_image_ends_the_old_build(self):
        host = self.before_release["shop"]["Config"]["Hostname"]
        self.assertEqual("SIGQUIT", self.shop.compose(f"exec shop cat /uploads/stopped-{host}"))

    def test_program_is_process_1(self):
        self.assertEqual("python3\0/shop.py\0web\0", self.shop.compose("exec shop cat /proc/1/cmdline"))

    def test_other_services_reach_the_proxy_but_not_the_tracker(self):
        self.assertEqual(self.version, self.shop.compose("exec worker curl -sS -X POST qvt-proxy:8080/file"))

        (network,) = self.inspect_services()["qvt-tracker"]["NetworkSettings"]["Networks"].values()
        ask = f"curl -sf --connect-timeout 2 {network['IPAddress']}:7080/readyz"
        self.assertIn("ready", self.shop.compose(f"exec qvt-proxy {ask}"))
        self.assertEqual("", self.shop.compose(f"exec worker {ask}", None))

    def test_way_out_gives_the_port_back(self):
        self.addCleanup(self.shop.add_qvt)
        self.shop.remove_qvt()
        self.shop.wait_for(self.version)
        self.assertCountEqual(["db", "migrate", "shop", "worker"], self.inspect_services())


class ShopOnItsOwnDaemon(Shop):
    """The daemon has its own network namespace and its own containerd, so it cannot disturb the machine's Docker."""

    def __init__(self):
        self.daemon = None
        super().__init__()
        self.daemon_folder = Path(tempfile.mkdtemp())
        self.use_daemon(f"unix://{self.daemon_folder}/run/docker.sock")
        # daemon.sh would remove containers with the usual name as leftovers of an earlier test.
        self.environment.update(COMPOSE_PROJECT_NAME="shop", QVT_DOCKER_DATA=f"{self.daemon_folder}/data",
                                QVT_DOCKER_RUN=f"{self.daemon_folder}/run")

    def start_daemon(self):
        """The daemon runs until its standard input closes."""
        script = """ip link set lo up
                    mkdir -p /run/containerd
                    mount -t tmpfs none /run/containerd
                    exec docker/daemon.sh sh -c 'echo ready; cat'"""
        self.daemon = subprocess.Popen(["unshare", "--net", "--mount", "sh", "-ec", script], cwd=ROOT, env=self.environment,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.daemon.stdout.readline() == "ready\n", "the daemon has not started"

    def stop_daemon(self):
        daemon, self.daemon = self.daemon, None
        if daemon:
            daemon.communicate()

    def shell(self, command, code=0):
        if self.daemon:
            command = f"nsenter --net --target {self.daemon.pid} sh -ec {shlex.quote(command)}"
        return super().shell(command, code)

    def upload(self, name="file"):
        return self.shell(f"curl -sS -m 60 -X POST {self.address}/{name}", None)

    def remove(self):
        self.stop_daemon()
        shutil.rmtree(self.daemon_folder)
        shutil.rmtree(self.folder)


@unittest.skipUnless(os.geteuid() == 0, "only root can start a Docker daemon")
class RestartOfDocker(unittest.TestCase):
    def test_site_comes_back_by_itself_and_the_next_release_works(self):
        shop = ShopOnItsOwnDaemon()
        self.addCleanup(shop.remove)
        shop.start_daemon()
        docker("save", "-o", shop.folder / "images.tar", f"qvt:{TAG}", f"qvt-any:{TAG}")
        shop.shell("docker load -i images.tar")
        shop.build("1")
        shop.add_qvt()
        shop.wait_for("1")
        before = shop.containers()

        shop.stop_daemon()
        shop.start_daemon()
        shop.wait_for("1")
        self.assertEqual(before, shop.containers())

        shop.build("2")
        shop.release()
        self.assertEqual("2", shop.upload())
        self.assertNotIn("crash", shop.shell("./qvtctl status"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
