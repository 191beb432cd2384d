#!/usr/bin/python3
"""What `qvtctl release` prints for a site behind HAProxy, and what its last line admits."""

import json
import re
from pathlib import Path

from imports import harness
from exit_codes import FROZEN, ROLLED_BACK, TIME_OVER
from haproxy import Browser
from harness import until
from qvtctl_case import last_line
from trial_case import SITE, Case, answer


class Output(Case):
    def begin(self, steps, flags=""):
        self.succeed(f"qvtctl policy set shop --tolerate-latency 5s --steps {steps}")
        self.succeed(f": >b.log; ({self.command(flags)} &>b.log; echo $? >b.code) & job=$!")
        self.repeat_until("cat b.log", "step 1/")

    def has_ended(self):
        return Path(self.folder, "b.code").exists()

    def end(self, code):
        output = self.succeed("wait $job; cat b.log")
        self.assertEqual(code, int(Path(self.folder, "b.code").read_text()), output)
        return output

    def browser(self):
        return Browser(int(self.localize("8000")))

    def new_users(self, count, path="/"):
        """Returns users who have come back with their pin. The same ids always get the same slots."""
        users = [self.browser() for _ in range(count)]
        for number, user in enumerate(users):
            user.cookies["id"] = f"user-{number}"
            user.get("/")
            user.get(path)
        return users

    def wait_for_new_build(self):
        """A static file gets no pin, so these requests hold no drain."""
        self.new.routes["/new.css"] = answer("new", "text/css")
        self.old.routes["/new.css"] = answer("old", "text/css")
        until(lambda: self.browser().get("/new.css") == "new")

    def test_a_good_release_with_a_trial_has_at_most_eight_lines(self):
        self.succeed("qvtctl policy set shop --steps 0%:approval,5%:1s,25%:1s,50%:1s,100%:1s")
        output = self.release(0, f"--try {SITE}")
        self.assertLessEqual(len(output.splitlines()), 8, output)
        self.assertIn("COMPLETED", output)
        self.assertNotRegex(output, "approv|fail|their pin")
        self.assertRegex(self.release(0, "-o wide"), r"shop +a +b +COMPLETED")

    def test_a_freeze_names_its_finding_once(self):
        self.new.routes["/save"] = answer(status=500)
        self.begin("50%:1h,100% --on-bad-version freeze")
        self.wait_for_new_build()
        until(lambda: self.new_users(60, "/save") and self.has_ended())

        output = self.end(FROZEN)
        self.assertEqual(1, output.count("answered 500"), output)
        self.assertIn("GET /save answered 500", last_line(output))
        self.assertRegex(output, r"FROZEN.*\n(.*\n)*ENDPOINT.*\nGET /save .* failed.*\nqvtctl: ")

    def test_the_last_line_names_failures_that_are_too_few_for_a_finding(self):
        def fail_two_users(request):
            is_unlucky = re.search(r"user-1[89]\b", request.headers["cookie"])
            answer("saved", status=500 if is_unlucky else 200)(request)

        self.new.routes["/save"] = fail_two_users
        self.begin("100%:approval")
        self.wait_for_new_build()
        self.new_users(20, "/save")
        self.repeat_until("qvtctl rollout status shop", "users, 2 failed")
        self.assertIn("it waits for approval", last_line(self.release(TIME_OVER, "--for 0")))
        self.succeed("qvtctl rollout approve shop")
        self.assertRegex(last_line(self.end(0)), r"is current; GET /save failed for 2 of \d+ users;")

        result = json.loads(self.release(0, "-o json 2>warnings"))
        self.assertEqual("ROLLOUT_STATE_COMPLETED", result["rollout"]["state"])
        self.assertIn("GET /save failed", self.succeed("cat warnings"))

    def test_the_last_line_counts_the_users_whom_the_drain_cuts_off(self):
        """The last step does not wait for so few users. A client that returns no cookie loses nothing."""
        self.new_users(3)
        self.browser().get("/")
        output = self.release(0, f"--try {SITE} --drain-time 5s")
        self.assertNotIn("movedUsers", self.rollout())
        self.assertIn("about 3 users lost their pin", last_line(output))
        self.assertLessEqual(len(output.splitlines()), 8, output)

    def test_the_last_line_counts_the_users_of_a_rejected_build(self):
        self.begin("100%:approval")
        self.wait_for_new_build()
        self.new_users(2)
        self.repeat_until("qvtctl rollout status shop", "2 users")
        self.succeed("qvtctl rollout rollback shop")
        self.assertIn("about 2 users lost their pin", last_line(self.end(ROLLED_BACK)))


if __name__ == "__main__":
    harness.main()
