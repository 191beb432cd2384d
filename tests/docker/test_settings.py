#!/usr/bin/python3
"""Releases with settings of Compose 5: providers, profiles that Compose cannot load on this host, and hooks."""

import os
import re
import unittest

from release_case import WithAgent

PROVIDER = """#!/bin/sh
case " $* " in
*" metadata "*) echo '{}' ;;
*" up "*) test ! -e "$0.fails" && echo "{\\"type\\": \\"setenv\\", \\"message\\": \\"KEY=$(sh "$0.key")\\"}" ;;
esac
"""
PROVIDERS = """services:
  shop: {depends_on: {queue: {condition: service_started}, unused: {condition: service_started, required: false}}}
  migrate: {depends_on: [queue]}
  worker: {depends_on: [queue]}
  queue: {provider: {type: rent}}
  unused: {provider: {type: missing}, profiles: [cloud]}
"""
PROFILES = """services:
  debug: {image: debug, env_file: missing.env, profiles: [dev]}
  mock: {image: mock, container_name: "${COMPOSE_PROJECT_NAME}-mail", profiles: [demo]}
  mail: {extends: {file: compose.yaml, service: db}, container_name: "${COMPOSE_PROJECT_NAME}-mail", profiles: [live]}
  worker: {profiles: [jobs], depends_on: [queue]}
  queue: {extends: {file: compose.yaml, service: db}, profiles: [queues]}
"""


class Providers(WithAgent):
    def test_new_containers_get_the_variables_of_a_provider_unless_these_keep_changing(self):
        project = self.project
        project.shell("mkdir bin; touch bin/rent; chmod +x bin/rent")
        project.write("bin/rent", PROVIDER)
        project.write("bin/rent.key", "echo sesame")
        project.write("compose.override.yaml", PROVIDERS)
        project.environment["PATH"] = f"{project.folder}/bin:{os.environ['PATH']}"
        self.start()

        self.build(2)
        self.assertIn("COMPLETED", self.release())
        self.take_events("worker 2")
        for service in "shop", "migrate", "worker":
            variables = project.shell(f"docker inspect --format '{{{{.Config.Env}}}}' {project.containers(service).pop()}")
            self.assertLessEqual({"VERSION=2", "QUEUE_KEY=sesame"}, set(variables.strip("[]").split()), service)

        self.build(3)
        before = project.containers()
        project.write("bin/rent.key", "echo $$")
        self.assertIn("depends on a provider whose variables change", self.release(2))

        project.write("bin/rent.fails", "")
        self.assertRegex(self.release(1), r"\| .*failed to create service provider")
        self.assertEqual(before, project.containers())
        project.shell("rm compose.override.yaml")


class Profiles(WithAgent):
    def test_only_the_profiles_that_compose_cannot_load_are_left_out(self):
        """The worker runs although its profile is off, and it needs a second profile."""
        project = self.project
        project.write("compose.override.yaml", PROFILES)
        self.addCleanup(project.shell, "rm compose.override.yaml")
        project.environment["COMPOSE_PROFILES"] = "live,jobs,queues"
        self.start()

        project.environment["COMPOSE_PROFILES"] = "live"
        self.build(2)
        output = self.release()
        commands = dict(re.findall(r"leaving out the profile (\w+), because `(.*)` fails", output))
        self.assertEqual({"demo", "dev"}, set(commands), output)
        self.assertIn("missing.env", project.shell(commands["dev"], 1))
        self.take_events("shop 2", "worker 2")

        project.environment["COMPOSE_PROFILES"] = "dev"
        self.assertIn("missing.env", self.release(1))


class Hooks(WithAgent):
    def test_a_failed_pre_stop_hook_shows_its_message(self):
        self.add_to_shop("pre_stop: [{command: [sh, -c, 'echo the queue is away >&2; exit 3']}]")
        self.addCleanup(self.project.replace, "exit 3", "exit 0")  # `compose down` runs the hook too
        self.start()

        self.build(2)
        self.assertRegex(self.release(), r"\| the queue is away\n.*a pre_stop hook has failed")


if __name__ == "__main__":
    unittest.main(verbosity=2)
