#!/usr/bin/python3
"""Tests the rules of docs/reference/release-compose.md. compose_soak.py has the long stories.

The tests of the wrapper follow docs/tasks/compose-without-agent.md while visitors log in and buy. The image has no shell.
The shop keeps its logins in memory, and has no cookie of its own. So the test adds pins as docs/tasks/memory.md says.
"""

import re
import unittest

from release_case import Release, Visitors, WithAgent, volume_at


class Quick(Release):
    def test_a_good_release_logs_nobody_out_and_a_bad_one_is_removed(self):
        self.start_shop()
        first = self.containers()
        with Visitors(self.proxy) as answers:
            print(self.shell(self.upgrade))
            good = self.containers()
            self.compose("up -d")
        self.assertEqual(({"1", "2"}, 1, set()), (set(answers), len(good), first & good))
        print(f"0 of {len(answers)} requests of users with a login failed")

        self.shell("./qvtctl policy set shop --steps 50%:1h,100%")
        with Visitors(self.proxy):
            print(output := self.release(21, "QVT_SERVICE:", "BROKEN: x\n      QVT_SERVICE:"))
        self.assertRegex(output, r"(?s)ROLLED_BACK.*ends with:\n  \| .*rolled back: [^\n]*answered 500 ")
        self.assertEqual((good, "2"), (self.containers(), Visitors(self.proxy).visit()))


class Agent(WithAgent):
    def test_files_that_cannot_work_are_refused(self):
        for setting, error in (("container_name: one", "container_name"), ('ports: ["81:80"]', "publishes a port"),
                               ("network_mode: bridge", "network_mode"), ("network_mode: 'service:db'", "another container's"),
                               ("networks: {back: {ipv4_address: 10.9.9.9}}", "ipv4_address"),
                               ("mac_address: '02:00:00:00:00:01'", "has a mac_address"),
                               ("networks: {default: {mac_address: '02:00:00:00:00:01'}}", "has a mac_address"),
                               ("pre_start: [{command: /app migrate}]", "pre_start"),
                               ("pre_start: [{command: /app migrate}], environment: [QVT_BUILD]", "pre_start"),
                               ("networks: [back]", "shares no network with qvt-agent")):
            self.project.write("more.yaml", f"services: {{shop: {{{setting}}}}}\nnetworks: {{back: }}\n")
            self.assertIn(error, self.release(2, "-f compose.yaml -f more.yaml"))
        self.project.write("more.yaml", "services: {worker: {network_mode: 'service:shop'}}")
        self.assertIn("worker would lose its network", self.release(2, "-f compose.yaml -f more.yaml"))
        self.assertIn("agent compose worker:PORT", self.project.shell("./qvtctl release compose worker", 2))
        self.assertIn("qvt-agent does not run", self.release(1))
        self.assertEqual(set(), self.project.containers())

    def test_a_release_keeps_uploads_migrates_first_and_updates_the_worker_last(self):
        project = self.project
        project.replace("USER root", "USER root\nVOLUME /uploads /scratch", "image/Dockerfile")
        self.add_to_shop("tmpfs: [/scratch]", "post_start: [{command: touch /started}]",
                         "pre_stop: [{command: [sh, -c, '/app $$HOOK'], environment: {HOOK: pre_stop}}]")
        self.start()
        project.compose("exec -T shop sh -c 'echo photo >/uploads/file'")
        before, db, volume = project.containers(), project.containers("db"), volume_at(*project.containers("shop"), "/uploads")

        project.replace("hunter2", "hunter3", ".env")
        output = self.release(0, "--empty-volume /uploads/")
        self.assertEqual(["secret password"], re.findall(r"the (\w+ \w+) has changed", output))

        self.build(2)
        refusal = self.release(2)
        self.assertRegex(refusal, r"\.\.\. --empty-volume /uploads`$")
        self.assertEqual((before, []), (project.containers(), self.take_events()))
        project.write("compose.override.yaml", refusal.split("\n\n")[1])

        project.write("journal/fail", "")
        self.assertRegex(self.release(1), r"(?s)\| the table is locked.*migrate has failed.*do not run `docker compose up`")
        self.assertEqual(["migrate 2"], self.take_events())

        project.shell("rm journal/fail")
        project.replace("sleep 1000", "sleep 2000")
        self.assertIn("may bypass", self.release())
        self.assertEqual(["migrate 2", "shop 2", "pre_stop 1", "shop stops 1", "worker stops 1", "worker 2"],
                         self.take_events("worker 2"))
        self.assertEqual("photo\nhunter3hello for 5$",
                         project.compose("exec -T shop cat /uploads/file /run/secrets/password /greeting /started"))
        self.assertEqual(db, project.containers("db"))

        project.shell("./qvtctl policy set shop --steps 0%:approval,100%:1s")
        self.build(3)
        release = self.begin_release("approv")
        project.shell("./qvtctl rollout rollback shop")
        self.assertRegex(self.end_release(release, 21), r"migration stays \(migrate\).*still names the bad image.*\n$")
        self.release(21)
        self.assertEqual(["migrate 3", "shop 3", "pre_stop 3", "shop stops 3"], self.take_events())
        project.shell(f"docker compose rm -sf shop; docker volume rm {volume}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
