#!/usr/bin/python3
"""The long stories of releases with Compose. `./dev soak compose` runs them on two engines."""

import os
import re
import shutil
import signal
import unittest

import imports  # noqa: F401
import manual
from compose_shop import PAGE, Shop
from harness import until
from project import COMPOSE, NO_IPV6_FILTER, PATIENCE_S, docker, inspect
from release_case import NAME, Release, Visitors, WithAgent, volume_at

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

        shop.write("filter.json", NO_IPV6_FILTER)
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
        until(lambda: len(shop.shell("./qvtctl silo list --status active -o name").split()) == 1,
              PATIENCE_S, "the old silo leaves")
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
        until(lambda: '"Output": "6789' in self.follow(output, "docker inspect"), PATIENCE_S, "the output of the check")


class Slow(Release):
    def test_scales_standbys_reverts_and_builds_that_do_not_start(self):
        self.start_shop()
        with Visitors(self.proxy) as answers:
            self.assertIn("is current", self.release(0, "stop_grace", "scale: 2\n    stop_grace"))
            first = self.containers()
            self.assertEqual(2, len(first))
            self.assertIn("ValueError", self.release(21, "QVT_SERVICE:", "PORT: x\n      QVT_SERVICE:"))
            self.assertIn("has not come up", self.release(1, "PORT: x", "PORT: 9999", "--start-timeout 10s"))
            self.release(22, "PORT: 9999", "OTHER: x", "--for 0")
            self.assertIn("standby", self.release(0, "scale: 2", "scale: 1", "--keep"))
            self.assertEqual(1, len(self.containers() ^ first))
        self.assertEqual({"1"}, set(answers))

        # A revert ends the pins, so it would log visitors out.
        self.assertIn("takes no steps", self.release(0, "OTHER: x", ""))
        self.assertLess(self.containers(), first)
        with Visitors(self.proxy) as answers:
            self.build_image(1, "rebuilt")
            self.release(0, "", "")
        self.assertEqual({"1", "rebuilt"}, set(answers))

    def test_a_container_that_is_ending_starts_again_and_one_that_hangs_is_killed(self):
        self.start_shop()
        first = self.containers()
        docker("kill", "--signal", "TERM", *first)
        until(lambda: "DRAINING" in self.shell("./qvtctl silo list"), PATIENCE_S, "the drain")
        self.release(0, "", "")
        until(lambda: Visitors(self.proxy).visit() == "1", PATIENCE_S, "a visit")
        self.shell("./qvtctl policy set shop --steps 50%:1h,100%")
        with Visitors(self.proxy):
            self.release(21, "QVT_SERVICE:", "BROKEN: x\n      DEAF: x\n      QVT_SERVICE:")
        self.assertEqual(first, self.containers())

    def test_files_that_cannot_work_and_containers_from_a_plain_up(self):
        self.start = self.start.replace("./qvtctl release compose shop", f"{' '.join(COMPOSE)} up -d shop; echo is current")
        self.start_shop()
        text, first = self.file.read_text(), self.containers()
        for line, error in (("container_name: one", "container_name"), ('ports: ["81:80"]', "publishes"),
                            ('ports: ["127.0.0.1:81:80"]', "publishes"), ("network_mode: host", "host's network")):
            self.assertIn(error, self.release(2, "stop_grace_period: 31m", line))
            self.file.write_text(text)
        self.assertIn("without a value", self.release(2, "QVT_BUILD:", "QVT_BUILD: fixed"))
        self.shell("./qvtctl release compose shops", 3)
        with Visitors(self.proxy) as answers:
            self.release(0, "QVT_BUILD: fixed", "QVT_BUILD:")
        self.assertEqual(({"1"}, set()), (set(answers), first & self.containers()))

    def test_a_migration_runs_first_and_an_anonymous_volume_is_refused(self):
        self.file.write_text(self.file.read_text().replace('qvtctl:ro"', 'qvtctl:ro", /uploads'))
        self.start_shop()
        first = self.containers()
        volume = volume_at(*first, "/uploads")
        migration = ("    labels: {revision: two}\n    depends_on: {migrate: {condition: service_completed_successfully}}\n"
                     f"  migrate: {{image: '{NAME}:2', command: ls /missing, profiles: [released]}}\n  proxy:")
        refusal = self.release(2, "  proxy:", migration)
        self.assertRegex(refusal, f"(?s){volume}.*/uploads is an anonymous volume")
        self.assertNotIn("migration", refusal)
        self.assertRegex(self.release(2, ", /uploads", ""), f"(?s){volume}.*/uploads is an anonymous volume")

        named = f"volumes: {{uploads: {{external: true, name: '{volume}'}}, "
        self.file.write_text(self.file.read_text().replace("volumes: {", named))
        self.assertRegex(self.release(1, 'qvtctl:ro"', 'qvtctl:ro", "uploads:/uploads"'),
                         r"(?s)\| ls: .*migrate has failed with the exit code 2")
        self.assertEqual(first, self.containers())

        self.assertIn("running the migration", self.release(0, "/missing", "/"))
        self.assertEqual(volume, volume_at(*self.containers(), "/uploads"))
        self.assertNotIn("migration", self.release(0, "", ""))
        self.compose("--profile released down --timeout 0")
        docker("volume", "rm", volume)


class SlowAgent(WithAgent):
    def test_a_revert_runs_no_migration_and_scales_stay(self):
        project = self.project
        self.add_to_shop("deploy: {replicas: 2}")
        project.replace("build: image", "build: image\n  image: ${COMPOSE_PROJECT_NAME}-shop")
        project.replace("  db:\n", "  idle: {<<: *app, command: /app worker}\n  other: {<<: *app, command: /app db}\n  db:\n")
        project.shell("echo QVT_AGENT_FLAGS=other:8080 >>qvt.env")
        self.build(1)
        self.start()
        project.shell("docker compose up -d --no-deps --scale worker=2 worker; docker compose stop idle db")
        untouched = project.containers("idle other db")

        with Visitors(self.proxy) as answers:
            self.build(2)
            output = self.release()
            self.assertIn("starting the dependency db", output)
            self.assertNotIn("bypass", output)
            self.assertIn("migrate 2", self.take_events("worker 2", "worker 2"))
            released = project.containers()
            project.compose("up -d --scale worker=2 shop worker")
            self.assertEqual((released, 4), (project.containers(), len(project.containers("shop worker"))))

            self.build(1)
            project.replace("replicas: 2", "replicas: 1")
            self.assertIn("takes no steps", self.release())
            self.assertNotIn("migrate 1", self.take_events("worker 1", "worker 1"))
        self.assertEqual(({"1", "2"}, 1), (set(answers), len(project.containers("shop"))))
        self.assertEqual(untouched, project.containers("idle other db"))

    def test_optional_and_hanging_migrations_and_changed_configs(self):
        project = self.project
        project.replace("{db: {", "{seed: {condition: service_completed_successfully, required: false}, db: {")
        project.replace("  db:\n", "  seed: {<<: *app, command: sh -c '/app seed; false', profiles: [seed]}\n  db:\n")
        project.replace("{environment: PASSWORD}", "{file: .env}")
        self.add_to_shop("environment: {STOP_TIME: 12}", "stop_grace_period: 1m")
        self.start()
        self.assertNotIn("has changed", self.release())
        project.replace("hello", "welcome")
        project.replace("hunter2", "hunter3", ".env")
        self.assertRegex(self.release(), "(?s)config greeting has changed.*secret password has changed.*change a label")

        self.add_to_shop("labels: {revision: two}")
        project.write("journal/hang", "")
        self.assertRegex(self.release(1, "--start-timeout 10s"), "(?s)leaving out seed.*migrate has not ended")
        release = self.begin_release("runs already")
        project.shell("rm journal/hang")
        self.end_release(release, 0)
        self.assertEqual(["migrate 1", "shop 1", "shop stops 1"], self.take_events())

        self.build(2)
        project.environment["COMPOSE_PROFILES"] = "seed"
        project.compose("kill shop")
        self.assertIn("warning: the migration seed has failed", self.release())
        self.assertEqual(["seed 2", "migrate 2", "shop 2", "worker stops 1", "worker 2"], self.take_events("worker 2"))

    def test_a_plain_up_leaves_a_way_back_and_workers_get_no_untried_image(self):
        project = self.project
        self.start("0%:approval,100%:1s")
        self.build(2)
        project.compose("up -d")
        self.await_version("2")

        self.build(3)
        with Visitors(self.proxy) as answers:
            release = self.begin_release("approv")
            project.shell("./qvtctl rollout rollback shop")
            self.end_release(release, 21)
        self.assertEqual({"2"}, set(answers))

        workers = project.containers("worker")
        self.build(4)
        release = self.begin_release("approv")
        self.build(5)
        project.shell("./qvtctl rollout approve shop")
        self.assertIn("changed during the release", self.end_release(release, 1))
        self.assertEqual(workers, project.containers("worker"))

    def test_builds_that_do_not_start_leave_no_container(self):
        project = self.project
        self.start("0%:approval,100%:1s")
        project.write("compose.override.yaml", "services: {shop: {command: sleep 1000, init: true}}")
        project.shell("docker compose up -d; rm compose.override.yaml")
        until(lambda: "RUNNING" in project.shell("./qvtctl rollout list"), PATIENCE_S, "the rollout")
        self.assertIn("rejecting build", self.release())
        self.await_version("1")

        good = project.containers("shop")
        self.add_to_shop("post_start: [{command: 'false'}]")
        self.assertIn("no new container of shop is left", self.release(1))
        self.assertEqual((1, good), (len(good), project.containers("shop")))

    def test_a_release_ends_without_its_agent_and_the_next_run_finishes_it(self):
        project = self.project
        self.start("0%:approval,100%:1s")
        self.build(2)
        with Visitors(self.proxy) as answers:
            release = self.begin_release("approv")
            project.compose("kill qvt-agent")
            self.assertIn("qvt-agent does not run", self.end_release(release, 1))
        self.assertEqual({"1"}, set(answers))

        project.compose("up -d --no-deps qvt-agent")
        release = self.begin_release("approv")
        project.shell("./qvtctl rollout approve shop")
        self.end_release(release, 0)
        self.assertEqual(["migrate 2", "shop 2", "shop stops 1", "worker stops 1", "worker 2"], self.take_events("worker 2"))

    def test_ctrl_c_leaves_no_sample_behind(self):
        """A script before the real docker sends the signal, just when the sample exists."""
        project = self.project
        self.start()
        project.replace("USER root", "USER root\nVOLUME /new", "image/Dockerfile")
        self.build(2)
        self.assertIn("  shop-new: {}\n", self.release(2))

        before, real = project.containers(), shutil.which("docker")
        project.write("docker", f"""#!/bin/bash
{real} "$@" || exit
if [[ $* = *--no-start* ]]; then
    {real} inspect -f '{{{{range .Mounts}}}}{{{{.Name}}}}{{{{end}}}}' {project.name}-shop-2 >volume
    kill -INT -- -$PPID
fi
""")
        project.shell("chmod +x docker")
        project.environment["PATH"] = f"{project.folder}:{os.environ['PATH']}"
        # A shell may have told this test to ignore the signal, and the release would inherit that.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        self.end_release(self.begin_release("interrupted"), -signal.SIGINT)

        volume = project.shell("cat volume")
        self.assertEqual((before, 64), (project.containers(), len(volume)))
        self.assertNotIn(volume, docker("volume", "ls").stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
