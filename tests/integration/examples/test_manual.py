#!/usr/bin/python3
"""Runs the commands of the README and of the manual. tests/README.md says which tests run the other pages."""

import json
import os
import re
import shlex
import socket
import subprocess
from pathlib import Path

import yaml

from imports import harness
from manual import Reader, block, blocks, commands, read, section

OLD, NEW = "9f3c2ab", "41d07e5"

# Answers each request with its build, and with an error if that build is "bad". Each build passes its check.
WEB_SERVICE = """#!/usr/bin/python3
import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(500 if os.environ["QVT_BUILD"] == "bad" and self.path != "/health" else 200)
        self.end_headers()
        self.wfile.write(os.environ["QVT_BUILD"].encode() + b" ")
http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
"""

SHOP_WITH_LOGIN = """
import sys, flask
app = flask.Flask("shop")
app.secret_key = "only-for-this-test"

@app.get("/")
def home():
    return "Log out" if flask.session else "Log in"

@app.post("/login")
def log_in():
    flask.session["user"] = flask.request.form["user"]
    return flask.redirect("/")

app.run(port=int(sys.argv[1]))
"""


class Tours(Reader):
    """Pages that start their own tracker."""

    def test_the_readme_with_curl_and_a_silo_in_c(self):
        """tests/docker/test_single.py runs the commands for Compose."""
        page = read("../README.md")
        with_curl = section(page, "Register and find with curl", "A silo in C")
        in_c = section(page, "A silo in C", "Clean up")
        Path(self.folder, "cart.c").write_text(block(in_c, "c", "main"))
        self.link_repository()
        self.succeed("qvtd 2>qvtd.log &")
        self.repeat_until("qvtctl status")

        self.follow(with_curl)
        find = list(commands(with_curl))[-1][0]
        answer, shown = json.loads(self.succeed(find)), json.loads(block(with_curl, "json", "silos"))
        del answer["position"], answer["dropped"], answer["silos"][0]["incarnation"]
        self.assertEqual(shown, answer)

        self.follow(in_c)
        self.repeat_until("qvtctl find CartActor | tr -d 0-9", re.sub(r"\d", "", block(in_c, "text", "cart-1")))

        self.follow(section(page, "Clean up", "Docker Compose"))
        self.assertNotIn("critical", self.succeed("qvtctl status"))

    def test_the_five_operations(self):
        self.link_repository()
        self.follow(read("start/operations.md"))
        self.assertEqual(self.succeed("build/operations 2>operations.log").splitlines(), [
            "orders-1 serves CartActor 1.4.0", "orders-1 serves OrderActor 2.1.0",
            "actor types of orders-1: 2", "actor types of orders-2: 1", "actor types of orders-c: 2",
            "orders-2 is compatible", "CartActor in this process: 1.4.0", "OrderActor on orders-1: 2.1.0"])

    def test_a_canary_for_actors_works_when_it_is_pasted_whole(self):
        pasted = list(commands(read("start/actors.md")))
        output = self.succeed("\n".join(command for command, _ in pasted))
        expected = [shows for _, shows in pasted if shows]
        self.assertGreaterEqual(len(expected), 5)
        for shows in expected:
            self.assertIn(shows, output)
            output = output.split(shows, 1)[1]

    def test_a_canary_for_a_web_service(self):
        page = read("start/web-service.md")
        self.succeed("export QVT_LEASE_TTL=6s QVT_CACHE_TTL=100ms")
        self.follow(page[: page.index("## 3.")])
        first = self.succeed("visit").split()
        self.assertEqual(({"one", "two"}, first), (set(first), self.succeed("visit").split()))
        self.follow(section(page, "3. Finish the release"))
        self.repeat_until("visit", "two\n" * 20)

    def test_state_moves_to_the_next_build(self):
        page = read("tasks/keep-state.md")
        Path(self.folder, "chat.py").write_text(block(page, "python", "Flask"))
        self.succeed("export QVT_CACHE_TTL=100ms")
        # The drain makes 2,048 requests. A busy machine needs more than the default of 60 s for that.
        self.patience_s = 600
        self.follow(page.replace("--homed", "--homed --drain-timeout 10m"))
        self.assertEqual(self.succeed("curl -so /dev/null -w '%{http_code}' 127.0.0.1:8000/slots/7"), "404")

    def test_the_proxy_in_production_and_the_way_out(self):
        first_step = read("start/web-service.md").partition("## 2.")[0]
        self.follow(re.sub(r"(?m)^(qvtctl route|sleep).*\n", "", first_step))
        self.repeat_until("qvtctl silo list", "ACTIVE")
        self.succeed("openssl req -x509 -newkey ed25519 -nodes -subj /CN=localhost -keyout - >site.pem")
        page, way_out = read("tasks/haproxy.md").split("## Take qvt out again")
        self.follow(page)
        self.repeat_until("test -s shop.routes && cat access.log", "GET /version")
        self.succeed("until test -e enough; do curl -sS 127.0.0.1:8000/version; done >answers 2>&1 & visitor=$!")
        self.follow(way_out)
        self.succeed("for job in '%?--run' '%?silo run' %qvtd; do pid=$(jobs -p \"$job\"); kill $pid; wait $pid; done")
        self.assertEqual({"one"}, set(self.succeed("touch enough; wait $visitor; cat answers").split()))

    def test_a_quiet_site(self):
        Path(self.folder, "shop.py").write_text(SHOP_WITH_LOGIN)
        Path(self.folder, "login.txt").write_text("user=probe&password=secret")
        Path(self.folder, "start.sh").write_text(
            "port=$(cat $QVT_BUILD.port)\n"
            "qvtctl silo run --port $port -- python3 shop.py $port >$QVT_BUILD.log 2>&1 & echo $! >$QVT_BUILD.pid\n")
        Path(self.folder, "stop.sh").write_text("kill $(cat $QVT_BUILD.pid)\n")
        for build in ("first", "41d07e5", "9f3c2ab"):
            Path(self.folder, f"{build}.port").write_text(str(harness.free_port()))

        self.succeed("chmod +x start.sh stop.sh; QVT_CACHE_TTL=100ms qvtd --store memory 2>qvtd.log &")
        self.succeed("qvtctl route haproxy shop --run --listen 127.0.0.1:8000 --cookie visitor 2>proxy.log &")
        self.succeed("qvtctl release shop first --start ./start.sh --stop ./stop.sh")
        self.repeat_until("curl -fsS 127.0.0.1:8000", "Log in")

        page = read("tasks/quiet.md").replace("https://shop.example.com", "http://127.0.0.1:8000")
        self.follow(page.replace("100%:30s", "100%:1s"))
        self.succeed("grep 'POST /login' 9f3c2ab.log")

    def test_a_secured_tracker(self):
        self.follow(section(read("tasks/secure.md"), "1. Make a CA and a certificate", "If the tracker is a service"))
        # Python checks as strictly since 3.13.
        self.succeed("openssl verify -x509_strict -CAfile authority.pem server.pem")

    def test_several_trackers(self):
        self.follow(read("tasks/several-trackers.md"))

    def test_a_silo_in_ten_minutes(self):
        self.follow(section(read("actors/silo.md"), "In ten minutes", "The smallest silo"))

    def test_rollouts_by_hand(self):
        self.succeed("export QVT_CACHE_TTL=1s")
        page = read("reference/type-rollouts.md").replace("--step-time 10s", "--step-time 1s")
        # With such short steps, the rollout may end a second after its last silo has started. So the status comes first.
        page, swaps = re.subn(r"(upgrade_silo orders-6 .*\n)(qvtctl rollout status .*\n)", r"\2\1", page)
        self.assertEqual(1, swaps)
        planned, emergency = page.split("### Emergency stop")
        self.follow(planned)
        # Only a cancelled drain may make a silo refuse calls.
        self.succeed("! grep redirected build/calls.log")

        # This silo has certainly begun to refuse, and the second caller comes before its next heartbeat.
        self.succeed("qvtctl silo drain orders-5 --wait")
        self.assertNotIn("failed", self.succeed("qvtctl drain cancel orders-5 && upgrade_caller --rounds 1"))
        self.follow(emergency)


class Tasks(Reader):
    """Pages for people who have a tracker."""

    def setUp(self):
        super().setUp()
        self.succeed("qvtd --store memory --cache-ttl 100ms --lease-ttl 6s 2>qvtd.log &")
        self.repeat_until("qvtctl status")

    def start_silos(self, build, *numbers):
        for number in numbers:
            self.succeed(f"QVT_SERVICE=orders QVT_BUILD={build} upgrade_silo orders-{number} 1.0.0 2 &")
            self.repeat_until(f"qvtctl silo get orders-{number}", "ACTIVE")

    def start_rollout(self):
        self.start_silos(OLD, 1, 2, 3)
        self.start_silos(NEW, 4, 5)
        self.repeat_until("qvtctl rollout list", "RUNNING")

    def write_program(self, name, text):
        Path(self.folder, name).write_text(text)
        Path(self.folder, name).chmod(0o700)

    def test_register_and_find_with_curl(self):
        self.follow(read("start/curl.md"))
        self.assertIn("DEAD", self.succeed("qvtctl silo get invoices-1"))

    def test_operate_with_curl(self):
        page = read("tasks/curl.md")
        self.follow(section(read("start/curl.md"), "1. Register a silo", "2. Find it"))
        self.start_rollout()

        self.follow(page)

        self.assertRegex(self.succeed("qvtctl services orders"), NEW + " +REJECTED")
        self.assertIn("10%", self.succeed("qvtctl rollout status InvoiceActor"))
        self.assertIn("new disk", self.succeed("qvtctl audit"))

    def test_a_policy_that_curl_has_changed_keeps_its_other_keys_and_follows_the_default(self):
        def in_force():
            return json.loads(self.succeed("api actor-types/OrderActor/policy"))["policy"]

        page = read("tasks/curl.md")
        self.succeed("qvtctl policy update --mode patch --max-load 3")
        self.succeed("qvtctl policy update OrderActor --selector latest --keep-current=false")
        self.start_silos(OLD, 3)
        self.follow(page[: page.index("## Start a rollout")])

        self.succeed("qvtctl policy update --mode major --max-load 5 --keep-current --no-older")
        policy = in_force()
        self.assertEqual((3, "SELECTOR_LATEST"), (policy["minReady"], policy["selector"]))
        self.assertFalse(policy["rollout"].get("keepCurrent"))
        self.assertEqual(("COMPATIBILITY_MODE_MAJOR", True, 5), (policy["mode"], policy["noOlder"], policy["rollout"]["maxLoad"]))

        code, output = self.type("api policy -X PUT -d @change.json")
        self.assertTrue(code != 0 and "ETAG_MISMATCH" in output, output)

        self.succeed("change_policy OrderActor 'del(.minReady)' && change_policy '' '.minReady = 4'")
        self.assertEqual((4, "COMPATIBILITY_MODE_MAJOR"), (in_force()["minReady"], in_force()["mode"]))

    def test_let_an_old_version_go(self):
        self.follow(read("start/old-version.md"))
        self.assertNotIn("critical", self.succeed("qvtctl status"))

    def test_choose_silos_by_label_or_zone(self):
        page = read("tasks/labels.md")
        Path(self.folder, "render.c").write_text(block(page, "c", "main"))
        self.link_repository()
        self.follow(page)
        self.assertNotIn("critical", self.succeed("qvtctl status"))

    def test_a_silo_over_http(self):
        self.follow(section(read("reference/languages.md"), "HTTP and JSON", "What a silo must do"))

    def test_roll_back(self):
        self.start_rollout()
        self.follow(read("tasks/roll-back.md"))

    def test_in_an_incident(self):
        self.start_rollout()
        self.repeat_until("qvtctl rollout advance orders", "COMPLETED")
        self.start_silos("c0ffee1", 6)
        self.follow(read("tasks/incident.md"))
        self.follow(section(read("reference/services.md"), "Skipping the steps"))
        self.assertRegex(self.succeed("qvtctl services orders"), OLD + r" +PROVEN +current +3 +100%")

    def test_troubleshooting(self):
        self.start_rollout()
        self.follow(read("troubleshooting.md"))

    def test_drain(self):
        self.start_silos(OLD, 1, 2, 3, 4)
        self.follow(section(read("tasks/drain.md"), "1. Ask whether the other silos are enough", "Decommission a service"))

    def test_decommission_a_service(self):
        self.start_silos(OLD, 1)
        self.succeed("qvtctl policy update orders --keep-current")
        look, delete = section(read("tasks/drain.md"), "Decommission a service").split("Stop the service's proxy")
        self.follow(look)
        self.succeed("! qvtctl service delete orders && kill %2 && wait %2")
        self.follow(delete)
        self.assertNotIn("orders", self.succeed("qvtctl services -o name && qvtctl policy list -o name"))

    def test_see_what_runs_and_who_changed_it(self):
        self.start_silos(OLD, 1)
        self.succeed("curl -fsS 'localhost:7080/v1/actor-types/OrderActor/compatible-silos?version=1.0.0&caller=checkout'")
        self.follow(section(read("tasks/monitor.md"), "See which versions are running"))

    def test_undo_a_policy_change(self):
        undo = section(read("tasks/approve.md"), "Undo a policy change")
        show = "qvtctl policy list -o json | jq '.policies[] | del(.etag, .modRevision)'"
        self.succeed("qvtctl policy update orders --steps 1%:10m,25%:approval,100% --keep-current=false")
        before = self.succeed(show)
        self.assertIn("steps", before)

        code, output = self.type(block(undo, "sh", "audit"))
        self.assertNotEqual(code, 0, f"a new policy has no earlier values\n{output}")

        for change in ("update orders --steps 100% --keep-current --max-load 3", "delete orders"):
            self.succeed(f"qvtctl policy {change}")
            self.follow(undo)
            self.assertEqual(before, self.succeed(show))

    def test_turn_off_the_confirmation_prompt(self):
        self.succeed("qvtctl silo register orders-1 --address 127.0.0.1:11111 --type OrderActor=1.1.0 --ttl 10m")
        self.succeed("qvtctl policy update OrderActor --mode backward")
        self.succeed("curl -fsS 'localhost:7080/v1/actor-types/OrderActor/compatible-silos?version=1.0.0&caller=checkout'")
        self.succeed("! qvtctl policy update OrderActor --mode strict")
        self.follow(section(read("tasks/ci.md"), "Turn off the confirmation prompt", "If the job rolls back"))

    def test_back_up(self):
        self.start_silos(OLD, 1)
        page = read("tasks/back-up.md")
        self.follow(section(page, "Save", "Restore"))
        self.succeed("kill %2; wait %2; qvtctl cluster delete default")
        self.follow(section(page, "Restore", "With Compose"))

    def test_the_commands_around_an_upgrade_of_qvt(self):
        """tests/packaging upgrades the packages, and tests/integration/before replaces the trackers of the last release."""
        self.start_silos(OLD, 1)
        self.follow(re.sub(r"(?m)^(sudo apt install .*|sleep 5)\n", "", read("tasks/upgrade-qvt.md")))

    def test_policies(self):
        page = read("reference/policies.md")
        self.follow(page)
        for key in ("tolerate", "keepCurrent"):
            Path(self.folder, "qvt.yaml").write_text(block(page, "yaml", key))
            self.succeed("qvtctl apply -f qvt.yaml")
            self.assertIn(key, self.succeed("qvtctl policy get orders -o yaml"))

    def test_the_policy_for_orleans(self):
        self.follow(read("reference/orleans.md"))

    def test_a_release_with_the_unit_for_systemd(self):
        """systemd checks the units. A script runs the silo's command in place of systemctl. tests/systemd has a real host."""
        page = re.sub("/(etc|opt)/orders", rf"{self.folder}/\1", read("tasks/systemd.md"))
        page = self.localize(page).replace("/usr/bin", str(harness.BIN_DIR))
        unit = block(page, "ini", "silo run")
        Path(self.folder, "orders@.service").write_text(unit)
        Path(self.folder, "orders-proxy.service").write_text(block(page, "ini", "route haproxy"))
        self.assertNotIn("orders", self.succeed("systemd-analyze verify --man=no ./orders@1.service ./orders-proxy.service"))
        values = dict(re.findall(r"(?m)^(\w+)=(.*)", unit.replace("%i", "${3#*@}")))
        self.write_program("systemctl", f"""#!/bin/sh -ea
            [ "$1" = enable ] || {{ kill $(cat "$3.pid"); exit; }}
            {values["Environment"]}; . {values["EnvironmentFile"]}
            {values["ExecStart"].replace(" -- ", " --check true -- ")} >"$3.log" 2>&1 & echo $! >"$3.pid"
            """)
        self.write_program("sync", "#!/bin/sh\n")  # the real one would wait for the files of all other tests
        for script in "start.sh", "stop.sh":
            self.write_program(script, block(page, "sh", f"# {script}"))
        self.succeed("PATH=$PWD:$PATH; qvtctl policy set orders --steps 5%,25%,50%,100% --step-time 100ms")
        for build in OLD, NEW:
            Path(self.folder, "opt", build).mkdir(parents=True)
            self.write_program(f"opt/{build}/orders", "#!/bin/sh\nexec sleep 1000\n")
            self.follow(section(page, "4. Release").replace(NEW, build))
            self.repeat_until(f"qvtctl services | grep -E '{build} +PROVEN +current +2 '")
        self.repeat_until("qvtctl silo list | grep -c DEAD", "2")
        self.assertEqual([f"{NEW}-1", f"{NEW}-2"], sorted(os.listdir(Path(self.folder, "etc"))))

    def start_pod(self, manifest, name, build="", port=8080):
        """Runs the command of a Deployment's container as a local process. Returns the container."""
        (container,) = manifest["spec"]["template"]["spec"]["containers"]
        fields = {"metadata.labels['pod-template-hash']": build}
        variables = {each["name"]: each.get("value") or fields[each["valueFrom"]["fieldRef"]["fieldPath"]]
                     for each in container["env"]}
        command = shlex.join([f"PORT={port}", *map("=".join, variables.items()), *container["command"]])
        command = command.replace("--port=8080", f"--port={port}")
        command = command.replace("/var/lib/qvt/", f"{name}-").replace("orders:80", "127.0.0.1:8001")
        self.succeed(f"env {re.sub('qvtd-stable:|0.0.0.0:', '127.0.0.1:', command)} &>{name}.log &")
        return container

    def test_the_pods_of_a_web_service_get_a_guarded_release(self):
        """tests/docker gives the same manifests to Kubernetes. In the canary for a web service, the guard itself decides."""
        page = read("tasks/kubernetes-web-service.md").replace("/qvt/qvtctl", "qvtctl")
        web, proxy = (next(yaml.safe_load_all(text)) for text in blocks(page, "yaml"))
        self.write_program("orders", WEB_SERVICE)
        self.follow(section(page, "2. Keep the old pods during a release", "3. Change the Deployment"))
        self.start_pod(proxy, "proxy")
        probe = self.start_pod(web, "old", OLD, 8001)["readinessProbe"]["exec"]["command"]
        probe = shlex.join(probe).replace("/dev/shm/", "$PORT-").replace("8080", "$PORT")
        self.repeat_until(f"PORT=8001; {probe}")

        # `visit` ends at the first error. One failed call is too few for the guard, so the test decides when the rollout stops.
        self.succeed('visit() { for n in $(seq 100); do printf "%s\\n" next fail-with-body "cookie visitor=$n"'
                     ' "url 127.0.0.1:8000"; done | tail -n +2 | curl --fail-early -sK -; }')
        self.start_pod(web, "new", "bad", 8002)
        self.repeat_until("! visit", "bad")
        self.assertNotEqual(self.type(f"PORT=8002; {probe}")[0], 0)
        self.repeat_until("qvtctl rollout status orders | grep 'new bad'", ", 1 failed")
        self.assertIn("ROLLED_BACK", self.succeed("qvtctl rollout freeze orders --why 'a call failed'"))
        self.repeat_until("visit", f"{OLD} " * 100)

        # Without the tracker, the old pod stays in the Service, and a new pod of the proxy sends visitors there.
        self.succeed("kill %1 %2; wait %1 %2")
        self.succeed(f"PORT=8001; {probe}")
        ready = self.start_pod(proxy, "next-proxy")["readinessProbe"]["httpGet"]
        self.repeat_until(f"curl -sf 127.0.0.1:{ready['port']}{ready['path']}")
        self.assertIn(f"{OLD} " * 100, self.succeed("visit"))


class Pages(harness.TestCase):
    def test_each_recipe_is_in_the_table_of_contents(self):
        pages = [*harness.ROOT.glob("docs/start/*.md"), *harness.ROOT.glob("docs/tasks/*.md")]
        self.assertTrue(pages)
        for page in pages:
            self.assertIn(f"({page.parent.name}/{page.name})", read("README.md"))


class Manifest(harness.TestCase):
    """What Kubernetes would run in the containers of docs/tasks/kubernetes.md."""

    def setUp(self):
        super().setUp()
        page = read("tasks/kubernetes.md", "reference/kubernetes.md").replace("/qvt/qvtctl", "qvtctl")
        self.pod = next(yaml.safe_load_all(block(page, "yaml", "# orders.yaml")))["spec"]["template"]["spec"]
        self.container = self.pod["containers"][0] | yaml.safe_load(block(page, "yaml", "preStop"))
        self.curl = re.search(r"`(curl -sf [^`]*\$HOSTNAME/ready\")`", page)[1]
        self.server = self.serve("--cache-ttl=100ms", long_leases=False)
        self.environment = {"PATH": f"{harness.BIN_DIR}:{os.environ['PATH']}", "QVT_ENDPOINTS": self.server.grpc}

    def run_in(self, pod, command):
        return subprocess.run(command, env={**self.environment, "HOSTNAME": pod}, stdout=subprocess.DEVNULL).returncode

    def test_a_pod_becomes_ready_and_leaves_in_good_order(self):
        probe = [word.replace("/dev/shm", self.folder) for word in self.container["readinessProbe"]["exec"]["command"]]
        curl = ["sh", "-c", self.curl.replace("qvtd-stable:7080", self.server.http)]
        before = self.container["lifecycle"]["preStop"]["exec"]["command"]
        pod = socket.gethostname()
        self.assertNotIn(0, (self.run_in(pod, probe), self.run_in(pod, curl)))
        silo = subprocess.Popen([harness.BIN_DIR / "upgrade_silo", pod, "2.0.0", "2"], env=self.environment,
                                stdout=subprocess.PIPE, text=True)
        self.addCleanup(silo.communicate)
        self.addCleanup(silo.kill)
        self.assertEqual("ready\n", silo.stdout.readline())
        self.assertEqual((0, 0), (self.run_in(pod, probe), self.run_in(pod, curl)))
        self.assertIn("sleep 10", before[-1])
        self.assertEqual(0, self.run_in(pod, [*before[:-1], before[-1].replace("sleep 10", "sleep 0.1")]))
        silo.terminate()
        self.assertEqual(0, silo.wait(harness.PATIENCE_S))
        self.assertEqual("SILO_STATUS_DEAD", self.server.curl("GET", f"/v1/silos/{pod}").json["silo"]["status"])


class BuildKeys(harness.TestCase):
    def test_the_tracker_gives_builds_the_keys_of_the_manual(self):
        page = read("reference/services.md")
        rows = re.findall(r"(?m)^\|(.*)\|(.*)\|(.*=.*)\| (\d+) \|$", page.replace("`", ""))
        server = self.serve()
        self.assertEqual(len(rows), 6)
        for number, (service, build, types, key) in enumerate(rows):
            versions = {name: {"version": version} for name, version in re.findall(r"(\w+)=([^, ]+)", types)}
            # The key of silos without a service shows when a service takes them for its current build.
            for index, name in enumerate([service.strip()] if service.strip() else ["", "orders"]):
                silo = {"siloId": f"s{index}", "address": f"s{index}", "port": 1, "service": name, "buildId": build.strip(),
                        "actorTypeVersions": versions}
                self.assertEqual(server.curl("POST", f"/v1/clusters/c{number}/silos", {"silo": silo}).status, 200)
            (found,) = server.curl("GET", f"/v1/clusters/c{number}/services").json["services"]
            self.assertEqual(found["builds"][0]["key"], key)


if __name__ == "__main__":
    harness.main()
