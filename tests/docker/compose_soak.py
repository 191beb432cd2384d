#!/usr/bin/python3
"""The long stories of releases with Compose. `./dev soak compose` runs them on two engines."""

import errno
import json
import re
import socket
import unittest

from project import docker, inspect, until
from test_habits import PAGE, Shop, manual
from test_release import Slow, SlowAgent, Visitors, WithAgent  # noqa: F401 (unittest runs the first two)

NETWORKS = r"""
networks:
  back:
    labels: {odd: "5$$ <é> \" } \\", name: x}
    driver_opts: {com.docker.network.driver.mtu: 1400}
    x-note: {default: {}}
  storage:
  jobs:
  apart:
"""
CHANGED_NETWORKS = (
    "default: {driver_opts: {com.docker.network.driver.mtu: 1300}}",
    "default: {ipam: {config: [{subnet: 172.16.81.0/24}]}}",
    "default: {labels: {team: shop}}",
    "default: {driver: macvlan}",
    "default: {driver: bridge}",
    "default: {enable_ipv6: true}",
    "default: {attachable: true}",
    "default: {name: '${COMPOSE_PROJECT_NAME}-renamed'}",
    "default: {name: '${COMPOSE_PROJECT_NAME}_apart', external: true}",
    "back: {internal: true}",
    "back: {driver_opts: !reset {}}",
    "back: {name: '${COMPOSE_PROJECT_NAME}-renamed'}",
    "storage: {internal: true}",
    "jobs: {internal: true}",
)


class Networks(WithAgent):
    def setUp(self):
        super().setUp()
        project = self.project
        project.write("compose.yaml", (project.folder / "compose.yaml").read_text() + NETWORKS)
        self.add_to_shop("networks: [default, back]")
        project.replace("/app worker}", "/app worker, networks: [jobs]}")
        project.replace("  db:\n", "  other: {extends: db, networks: !override [apart]}\n  db:\n    networks: [back, storage]\n")

    def processes(self, services=""):
        return docker("inspect", "--format", "{{.Name}} {{.State.Pid}}", *sorted(self.project.containers(services))).stdout

    def test_each_kind_of_change_is_refused_but_an_added_network_is_released(self):
        project = self.project
        self.start()
        self.build(2)
        before = self.processes()

        for change in CHANGED_NETWORKS:
            project.write("more.yaml", f"networks: {{{change}}}")
            output = self.release(None, "-f compose.yaml -f more.yaml")
            self.assertEqual(before, self.processes(), f"{change}\n{output}")
            self.assertIn("cannot change a network", output, change)

        project.shell("sed 's/default, back/back/' compose.yaml >moved.yaml")
        output = project.shell("QVT_APP_NETWORK=back ./qvtctl release compose shop -f moved.yaml", 2)
        self.assertIn("changed the network between shop and qvt-", output)

        # No service of the release is on the network `apart`.
        other = self.processes("other")
        project.replace("[default, back]", "[default, back, added]")
        project.replace("  apart:\n", "  apart: {internal: true}\n  added:\n")
        with Visitors(self.proxy) as answers:
            self.release()
        self.assertEqual(({"1", "2"}, other), (set(answers), self.processes("other")))

    def test_a_change_during_the_rollout_stops_nothing_and_down_and_up_apply_it(self):
        project = self.project
        self.start("0%:approval,100%:1s")
        self.build(2)
        before = self.processes("worker db")

        release = self.begin_release("approv")
        project.replace("  jobs:\n", "  jobs: {internal: true}\n")
        project.shell("./qvtctl rollout approve shop")
        self.assertIn("cannot change a network", self.end_release(release, 1))
        self.assertEqual(before, self.processes("worker db"))

        project.compose("down")
        project.up()
        self.assertIn("is current", self.release())


class Sources(WithAgent):
    def test_a_source_that_the_release_builds_keeps_its_build(self):
        project = self.project
        self.add_to_shop("pull_policy: build")
        self.start()
        del project.environment["BUILDX_NO_DEFAULT_ATTESTATIONS"]

        first = project.containers("shop")
        self.release()
        self.assertEqual(first, project.containers("shop"))

        project.replace("VERSION=1", "VERSION=2", "image/Dockerfile")
        self.assertIn("COMPLETED", self.release())
        project.replace("VERSION=2", "VERSION=1", "image/Dockerfile")
        self.assertIn("takes no steps", self.release())


class Recipe(unittest.TestCase):
    def start_shop(self, version="1", override="services: {}"):
        shop = Shop()
        self.addCleanup(docker, "rmi", "-f", f"{shop.name}:1")
        self.addCleanup(shop.remove)
        shop.build(version)
        shop.write("compose.override.yaml", override)
        shop.add_qvt()
        shop.wait_for(version)
        return shop

    def release(self, shop, version):
        """Builds and releases a version while visitors come, and returns the output."""
        old = shop.upload()
        shop.build(version)
        with shop.visitors() as answers:
            output = shop.release()
        self.assertEqual({old, version}, set(answers.values()))
        return output

    def test_a_good_release_prints_at_most_eight_lines_beside_those_of_compose(self):
        output = self.release(self.start_shop(), "2")
        own_lines = [line for line in output.splitlines() if not line.startswith(" Container ")]
        self.assertLessEqual(len(own_lines), 8, output)

    def test_an_unchanged_or_earlier_source_is_no_new_build(self):
        shop = self.start_shop()
        self.release(shop, "2")
        before = shop.containers("shop")
        self.release(shop, "2")
        self.assertEqual(before, shop.containers("shop"))

        self.release(shop, "3")
        self.assertIn("takes no steps", self.release(shop, "2"))

    def test_two_projects_on_one_network_reach_their_own_sites(self):
        first = self.start_shop("first")
        second = self.start_shop("second", f"networks: {{default: {{external: true, name: {first.name}_default}}}}")
        self.release(second, "third")
        first.compose("up -d --force-recreate qvt-proxy")
        first.wait_for("first")

        def ask(url):
            script = f"for _ in $(seq 40); do curl -sS -X POST {url}/file; echo; done"
            return set(first.compose(f"exec worker sh -c '{script}'").split())

        url = re.search("http://[^;]+", manual.block(PAGE, "nginx", "proxy_pass"))[0]
        self.assertEqual([{"first"}, {"third"}], [ask(shop.localize(url)) for shop in (first, second)])

    def test_the_proxy_takes_both_families_and_passes_each_address_as_it_is(self):
        shop = self.start_shop(override="networks: {default: {enable_ipv6: true, ipam: {config: [{subnet: 'fd00:79::/64'}]}}}")
        self.release(shop, "2")
        (worker,) = inspect(*shop.containers("worker"))["NetworkSettings"]["Networks"].values()
        self.assertEqual(worker["IPAddress"], shop.compose("exec worker curl -sS -4 qvt-proxy:8080/client"))
        self.assertEqual(worker["GlobalIPv6Address"], shop.compose("exec worker curl -sS -6 qvt-proxy:8080/client"))

    def test_the_proxy_serves_without_ipv6(self):
        """First the container has no IPv6. Then a filter lets socket() fail as on a kernel without IPv6."""
        shop = self.start_shop(override="services: {qvt-proxy: {sysctls: {net.ipv6.conf.all.disable_ipv6: 1}}}")

        rule = {"names": ["socket"], "args": [{"index": 0, "op": "SCMP_CMP_EQ", "value": socket.AF_INET6}],
                "action": "SCMP_ACT_ERRNO", "errnoRet": errno.EAFNOSUPPORT}
        shop.write("filter.json", json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [rule]}))
        shop.write("compose.override.yaml", "services: {qvt-proxy: {security_opt: [seccomp=filter.json]}}")
        shop.compose("up -d qvt-proxy")
        self.assertIn("family not supported",
                      shop.compose("exec qvt-proxy python3 -c 'import socket; socket.socket(socket.AF_INET6)'", 1))
        shop.wait_for("1")

    def test_a_secured_tracker_refuses_strangers_and_releases_go_on(self):
        shop = self.start_shop()
        shop.environment["HOME"] = str(shop.folder)
        shop.write("compose.override.yaml", manual.block(PAGE, "yaml", "QVT_AUTH_FILE"))
        shop.follow("Secure the tracker", "Other setups")
        shop.wait_for("1")

        self.assertIn("TOKEN_MISSING", shop.shell("env -u QVT_TOKEN_FILE ./qvtctl policy delete shop", None))
        self.assertNotIn("warning", self.release(shop, "2"))
        until(lambda: len(shop.shell("./qvtctl silo list --status active -o name").split()) == 1, "the old silo leaves")
        self.assertNotRegex(shop.compose("logs qvt-proxy qvt-agent"), "PERMISSION_DENIED|NOT_ALLOWED")


class Advice(WithAgent):
    """Each test pastes the printed commands. Only the release's flags name the project, so the advice must repeat them."""

    def paste(self, command, code=0):
        return self.project.shell(f"PATH=$PWD:$PATH; export COMPOSE_FILE=missing COMPOSE_PROJECT_NAME=other; {command}", code)

    def flags(self):
        return f"-f compose.yaml -p {self.project.name}"

    def release(self, code=0, flags=""):
        return self.paste(f"qvtctl release compose shop {self.flags()} {flags}", code)

    def follow(self, output, words, code=0):
        """Pastes the last command with these words. The advice has "..." in place of the user's flags."""
        commands = [command for command in re.findall("`(.*?)`", output) if words in command]
        self.assertTrue(commands, output)
        return self.paste(commands[-1].replace("...", self.flags()), code)

    def test_a_wrong_name_and_a_wrong_cluster(self):
        self.start()
        with Visitors(self.proxy) as answers:
            refusal = self.paste(f"qvtctl release compose shoe {self.flags()}", None)
            self.assertIn("shop", self.follow(refusal, "config").split())

            refusal = self.release(1, "--cluster elsewhere --start-timeout 10s")
            self.assertIn("qvt-agent-1", self.follow(refusal, "logs"))
        self.assertEqual({"1"}, set(answers))

    def test_an_agent_that_stops_before_and_during_a_release(self):
        self.start("0%:approval,100%:1s")
        self.build(2)
        with Visitors(self.proxy) as answers:
            self.project.compose("stop qvt-agent")
            self.follow(self.release(1), "up -d")

            release = self.begin_release("approv")
            self.project.compose("kill qvt-agent")
            warning = next(line for line in release.stdout if "the agent has stopped" in line)
            self.project.shell(re.search("`(.*)`", warning)[1])
            self.project.shell("./qvtctl rollout approve shop")
            self.end_release(release, 0)
        self.assertEqual({"1", "2"}, set(answers))

    def test_a_new_volume_and_a_migration_that_hangs_and_fails(self):
        project = self.project
        self.start()
        self.build(2)
        with Visitors(self.proxy) as answers:
            project.write("journal/hang", "")
            self.follow(self.release(1, "--start-timeout 20s"), "stop migrate")
            self.assertEqual("", project.compose("ps -q migrate"))

            project.shell("mv journal/hang journal/fail")
            refusal = self.release(1)
            project.shell("rm journal/fail")
            self.follow(refusal, "release compose")

            project.replace("USER root", "USER root\nVOLUME /cache", "image/Dockerfile")
            self.build(3)
            self.follow(self.release(2), "--empty-volume")
        self.assertEqual({"1", "2", "3"}, set(answers))

    def test_a_rejected_image_and_images_that_differ(self):
        project = self.project
        self.start("0%:approval,100%:1s")
        self.build(2)
        with Visitors(self.proxy) as answers:
            project.replace("VERSION=2", "VERSION=3", "image/Dockerfile")
            warning = re.search(".*the images of.*", self.release(None, "--for 1s"))[0]
            project.shell("./qvtctl rollout rollback shop")
            rejection = self.release(21)

            self.follow(warning, " build")
            self.assertEqual("3", project.shell(f"docker run --rm {project.name}-shop printenv VERSION"))

            project.replace("VERSION=3", "VERSION=1", "image/Dockerfile")
            self.follow(rejection, " build")
            self.assertEqual("1", project.shell(f"docker run --rm {project.name}-shop printenv VERSION"))
        self.assertEqual({"1"}, set(answers))

    def test_a_missing_network_and_a_changed_one(self):
        project = self.project
        self.add_to_shop("networks: [default, back]")
        project.replace("\nsecrets:", "\nnetworks: {back: {}}\nsecrets:")
        self.start()

        project.replace("[default, back]", "[back]")
        refusal = self.release(2)
        self.assertIn("requests then fail", refusal)
        project.shell("echo QVT_APP_NETWORK=back >>qvt.env")
        self.follow(refusal, "up -d")
        self.proxy = project.compose("port qvt-proxy 8080")
        self.await_version("1")
        self.release()

        self.build(2)
        project.replace("{back: {}}", "{back: {labels: {colour: red}}}")
        refusal = self.release(2)
        self.assertIn("takes the site away", refusal)
        self.follow(refusal, " down")
        self.proxy = project.compose("port qvt-proxy 8080")
        self.await_version("2")

    def test_a_first_build_that_fails_the_check_of_docker(self):
        project = self.project
        self.add_to_shop("profiles: [released]", "healthcheck: {test: 'expr 6000 + 789; false', interval: 1s, retries: 1}")
        project.up()

        output = self.release()
        self.assertIn("has not passed Docker's health check", output)
        until(lambda: '"Output": "6789' in self.follow(output, "docker inspect"), "the output of the check")


if __name__ == "__main__":
    unittest.main(verbosity=2)
