#!/usr/bin/python3
"""`qvtctl release` with --try and --test, through HAProxy. The unit tests trial_* have the rules for single answers."""

import gzip
import subprocess
from pathlib import Path

from imports import harness
from exit_codes import FROZEN, REFUSED, ROLLED_BACK, TIME_OVER, USAGE
from fake_kubectl import KUBECTL
from qvtctl_case import last_line
from trial_case import SITE, Case, answer, page

AS_TESTER = f'curl -s -o /dev/null -H "$QVT_TESTER_HEADER" {SITE}/tested'


def redirect(location):
    return answer(status=302, location=location)


def never_end(request):
    answer()(request)
    while True:
        request.wfile.write(bytes(65536))


class Pages(Case):
    def test_a_good_build_passes_after_its_warm_up_and_the_trial_leaves_no_trace(self):
        """A pin on the old silo would hold its drain for half an hour."""
        foreign = self.web_server("foreign")
        elsewhere = f"//127.0.0.1:{foreign.server_port}"
        command_lines = []

        def warm_up(request):
            command_lines.append(subprocess.check_output(["ps", "-ww", "-C", "curl", "-o", "args"], text=True))
            del self.new.routes["/cold"]
            answer(status=503)(request)

        def hint_early(request):
            request.wfile.write(b"HTTP/1.1 103 Early Hints\r\n\r\n")
            answer('"<script src=no.js></script>"', "application/json")(request)

        self.old.routes = {"/": redirect("/home?qvt-tester=TOKEN"), "/login": redirect(f"{elsewhere}/TOKEN/.."),
                           "/api": hint_early}
        self.new.routes = {
            **self.old.routes,
            "/cold": warm_up,
            "/home": page("big.js", "[1-3] ä.js", "cdn.js", f"{elsewhere}/a.js", title="&#27;[2J TOKEN"),
            "/big.js": answer(gzip.compress(bytes(5 << 20)), "Text/JavaScript; charset=utf-8", content_encoding="gzip"),
            "/cdn.js": redirect(f"{elsewhere}/TOKEN"),
        }
        Path(self.folder, ".curlrc").write_text("location\ncookie = a=b\n")

        flags = f"--try={SITE}/{{,login,api,cold}}"
        output = self.release(0, flags)
        self.assertIn(f'/home has the title "\\x1b[2J {"x" * 32}" and 3 assets', output)
        self.assertIn("/api has no title and 0 assets", output)
        self.assertRegex(last_line(output), r"the trial of 3 pages \(no page was seen .*\), and is current")
        self.assertEqual(last_line(output), last_line(self.release(0, f"--try {SITE}/api")))

        self.assertEqual([], foreign.requests)
        self.assertIn("/[1-3]%20%C3%A4.js", [request.path for request in self.new.requests])
        with_cookies = {request.path for request in self.new.requests + self.old.requests if "cookie" in request.headers}
        self.assertEqual({"/home"}, with_cookies)
        self.assertEqual([], self.rollout()["endpoints"])
        logs = self.succeed("cat *.log; qvtctl audit -o json")
        self.assertNotIn(self.new.requests[0].headers["qvt-tester"], command_lines[0] + logs)

    def test_cookies_last_through_one_chain_of_redirects(self):
        def require_cookie(request):
            route = page("/app.js") if "seen=1" in request.headers.get("cookie", "") else redirect("/enter")
            route(request)

        self.old.routes = self.new.routes = {
            "/": require_cookie,
            "/enter": answer(status=302, location="/more", set_cookie="seen=1; HttpOnly"),
            "/more": answer("\nqvt-cookies\n", status=302, location="/", set_cookie="narrow=1; Path=/more"),
        }
        self.assertIn("the trial of 1 page,", last_line(self.release(0, f"--try {SITE} --for 25s")))

        for server in self.old, self.new:
            cookies = [request.headers.get("cookie", "") for request in server.requests]
            self.assertEqual([False, False, True, True], ["seen=1" in text for text in cookies[:4]])
            self.assertNotIn("narrow", cookies[3])

    def test_a_broken_build_is_rolled_back_with_its_first_fault(self):
        self.new.routes = {
            "/busy": answer(status=429),
            "/": page("gone.js"),
            "/gone.js": answer(status=404),
            "/spa": page("fallback"),
            "/loop": redirect("/loop"),
            "/closed": lambda request: None,
            "/cut": answer("a", content_length="9"),
            "/endless": never_end,
        }
        output = self.release(ROLLED_BACK, f"--try={SITE}/{{busy,,spa,loop,closed,cut,endless}} --test 'touch tested'")
        for fault in ("429 because", '"text/html", and the old', "redirect loop, and the old",
                      "/closed answered 50[23], and the old", "/cut .*, and the old", "more than 32 MiB"):
            self.assertRegex(output, fault)

        for shown in last_line(output), self.succeed("qvtctl rollout status shop"), self.succeed("qvtctl audit"):
            self.assertIn("GET /gone.js answered 404, and the old build's scripts load", shown)
        self.assertFalse(Path(self.folder, "tested").exists())

    def test_a_build_is_not_compared_with_itself(self):
        """The old server ends in the middle of the trial, so neither the tracker nor the proxy knows that yet."""
        def end_old_server(request):
            self.old.shutdown()
            self.old.server_close()
            answer(status=404)(request)

        self.new.routes = {"/app.js": end_old_server}
        self.assertIn("404, but with the old build, GET / answered 503", self.interrupt_at("tries again", f"--try {SITE}"))
        self.assertNotIn("step", self.rollout())

        self.new.routes = {}
        self.assertIn("the trial of 1 page,", last_line(self.release(0, f"--try {SITE} --keep")))


class FailedCheck(Case):
    proxy_flags = "--check-path /health"

    def test_the_status_is_printed_once_and_the_release_waits_on(self):
        self.new.routes = {"/health": answer(status=500)}
        output = self.release(TIME_OVER, f"--try {SITE} --for 8s")
        self.assertEqual(1, output.count("may still be starting: a silo answers the proxy's check with 500"), output)
        self.assertIn("check with 500", last_line(output))

        self.new.routes = {}
        self.assertIn("the trial of 1 page,", last_line(self.release(0, f"--try {SITE}")))


class WithoutTrial(Case):
    """The service has no build yet, and no step of 0 %."""
    proxy_flags = "--check-path /health"

    def start_site(self):
        self.start_proxy()


class FirstBuild(WithoutTrial):
    def test_the_release_names_a_failing_check(self):
        self.old.routes = {"/health": answer(status=500)}
        self.release(0, "", build="a")
        self.repeat_until("cat proxy.log", "fail their checks")  # HAProxy starts only with the first silo

        again = "qvtctl release shop a --start true --stop true"
        self.assertRegex(self.succeed(f"{again} 2>&1 >/dev/null"), "warning: .*fails its health check: .* with 500")

        self.old.routes = {}
        self.repeat_until("cat proxy.log", "passes its checks now")
        self.assertNotIn("warning", self.succeed(again))

    def test_its_pages_are_loaded(self):
        self.assertIn("the pages of --try load", last_line(self.release(0, f"--try {SITE} --test false", build="a")))
        self.assertEqual({"/", "/app.js"}, {request.path for request in self.old.requests} - {"/health"})

        self.old.routes = {"/": answer(status=500)}
        again = f"{harness.BIN_DIR}/qvtctl release shop a --start true --stop true --try {SITE}"
        code, output = self.type(f"{again} --for 3s")
        self.assertEqual(TIME_OVER, code, output)
        self.assertIn("is current, but GET / answered 500", last_line(output))
        self.assertIn("warning: --try needs curl", self.succeed(f"PATH=/none {again}"))

    def test_a_failure_names_the_proxy_that_curl_has_used(self):
        self.release(0, f"--try {SITE}", build="a")
        closed = f"127.0.0.1:{harness.free_port()}"
        self.old.routes = {"/": answer(status=500)}

        for variables, url, expected in (
            (f"http_proxy=http://ann:secret@{closed}", SITE, f"with http_proxy=http://{closed}, GET / got no answer"),
            (f"HTTPS_PROXY=ann:secret@{closed}", "https://127.0.0.1:8000", f"with HTTPS_PROXY={closed}, GET"),
            (f"all_proxy=odd://ann:a@secret@{closed} no_proxy=shop", SITE, f"with all_proxy=odd://{closed}, GET"),
            (f"http_proxy={closed} no_proxy=127.0.0.0/8", SITE, "GET / answered 500"),
            (f"HTTP_PROXY={closed} https_proxy={closed}", SITE, "GET / answered 500"),
        ):
            again = f"{variables} qvtctl release shop a --start true --stop true --try {url}"
            self.succeed(f": >release.log; {again} &>release.log &")
            self.repeat_until("cat release.log", f"trial: {expected}")
            self.assertNotRegex(self.succeed("kill $!; cat release.log"), "ann:|secret")


class LastingFaults(WithoutTrial):
    def test_a_first_build_may_start_slowly_and_only_a_lasting_5xx_fails_a_current_one(self):
        """All releases run side by side, because each takes 30 s. Those with --start-timeout do not wait for the silo."""
        self.old.routes = {"/health": answer(status=503), "/": answer(status=503), "/gone": answer(status=404),
                           "/broken": page("gone", "broken.js"), "/broken.js": answer(status=500)}
        self.succeed(self.command(f"--try {SITE}", build="a") + " &>first.log & first=$!")
        self.repeat_until("cat first.log", "check with 503")

        again = f"qvtctl release shop a --start true --stop true --start-timeout 10s --try {SITE}"
        self.succeed(f"{again}/gone &>gone.log & gone=$!")
        self.succeed(f"{again}/broken &>broken.log & broken=$!")

        self.assertRegex(self.succeed("wait $gone && cat gone.log"), "warning: .*GET /gone answered 404")
        self.assertEqual(REFUSED, self.type("wait $broken")[0])
        self.assertIn("is current, but GET /broken.js answered 500", last_line(self.succeed("cat broken.log")))

        self.old.routes = {}
        self.assertIn("the pages of --try load", last_line(self.succeed("wait $first && cat first.log")))


class OwnTest(Case):
    def test_an_exit_code_counts_only_if_the_test_has_reached_the_build(self):
        for flags, reason in ((f"--try {SITE} --test true", "code 0, but no request"),
                              (f"--test '{AS_TESTER}; ./missing'", "cannot start"),
                              ("--test false", "code 1, but no request"),
                              ("--test 'sleep 1000' --start-timeout 1s -o json", "has not ended")):
            self.assertRegex(last_line(self.release(FROZEN, flags)), f"{reason}.*rollout approve.*rollout rollback")
        self.release(TIME_OVER, "--test 'sleep 1000' --for 3s")
        self.assertNotIn("step", self.rollout())
        self.assertIn("exit code 137", last_line(self.release(ROLLED_BACK, f"--test '{AS_TESTER}; kill -9 $$'")))

    def test_the_trial_approves_no_later_step(self):
        self.succeed("qvtctl policy set shop --steps 0%:approval,100%:approval")
        self.interrupt_at("without --try or --test", "")
        self.succeed(self.command(f"--keep --test '{AS_TESTER}; qvtctl rollout advance shop'") + " &>b.log & job=$!")
        self.repeat_until("cat b.log", "step 2/2: waits for approval")

        self.succeed(f"curl -s -b id=ann {SITE}")
        self.repeat_until("qvtctl rollout status shop", "1 user")
        self.assertNotIn("approved", self.rollout()["stepState"])
        output = self.succeed("qvtctl rollout approve shop; wait $job && cat b.log")
        self.assertIn("the trial with --test, has served about 1 user, and is current", last_line(output))


class Refusals(Case):
    def test_nothing_starts_if_a_trial_is_due_and_cannot_run(self):
        flags = f"--try {SITE}"
        self.assertIn("URL number 2 must begin", self.release(USAGE, f"{flags} --try /cart"))
        self.assertIn("is empty", self.release(USAGE, "--test ' '"))
        self.assertIn("needs the role deployer", self.release(REFUSED, flags, token="guest"))
        self.assertIn("needs curl", self.succeed(f"! PATH=/none {self.command(flags)}"))
        self.succeed("qvtctl policy set shop --steps 10%:1h,100%")
        self.assertRegex(self.release(REFUSED, flags),
                         "nothing was started.*policy update shop --steps 0%:approval,10%:1h,100% --token-file ci`")
        self.assertFalse(Path(self.folder, "b.pid").exists())

        Path(self.folder, "kubectl").write_text(KUBECTL)
        self.succeed("chmod +x kubectl; echo live web >kubeconfig")
        self.assertIn("has begun already", self.succeed(f"! PATH=$PWD:$PATH qvtctl release kubernetes shop {flags}"))

        # A skipped build and a revert have no trial.
        self.succeed("qvtctl rollout skip shop b --why hotfix")
        for build in "b", "a":
            self.release(0, f"{flags} --keep", build=build)
        self.assertEqual([], self.old.requests + self.new.requests)


if __name__ == "__main__":
    harness.main()
