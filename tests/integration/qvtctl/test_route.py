#!/usr/bin/python3
"""qvtctl route haproxy, against a real qvtd and Debian's HAProxy."""

import collections
import contextlib
import json
import signal
import socket
import subprocess
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

from imports import harness
import certificates
import homes_case
from example_routes import silos_of
from exit_codes import DONE, REFUSED, UNREACHABLE, USAGE
from haproxy import Caller, is_open
from harness import PATIENCE_S, qvtctl, until
from route_case import IDS, RouteCase

pb = harness.messages()
ODD_TYPE = "Or;der %41 #1,'a' \"b\" $X\\ (ü)"


class Routing(RouteCase):
    def test_each_id_reaches_the_holder_that_a_find_names_by_header_path_and_cookie(self):
        self.server = self.serve("--home-lease=5s", long_leases=False)
        silos = [self.silo(self.server, name) for name in "abc"]
        for silo in silos:
            moved = pb.SiloInfo(address="127.0.0.1", port=self.service(silo.id).port)
            self.server.stub().UpdateSilo(pb.UpdateSiloRequest(silo_id=silo.id, silo=moved))
        self.port = self.haproxy.configure("Cart", "--header=x-cart", "--path-segment=2", "--cookie=cart")
        self.haproxy.start()
        self.assertNotRegex(self.haproxy.log(), "WARNING(?!.* was started as)")  # HAProxy 3 warns if it runs as root
        self.route("Cart", "--caller=edge")

        def is_settled():
            moves = homes_case.homes(self.server).moves
            for silo in silos:
                silo.end_moves(moves)
            return not moves and sorted(homes_case.shares(self.server).values()) == [341, 341, 342]

        until(is_settled)
        holders = {actor_id: self.found(actor_id, "Cart")[0] for actor_id in IDS}
        with Caller(self.port) as caller:
            until(lambda: all(caller.get(x_cart=each) == holders[each] for each in IDS), what="the holder for each id")
            for each in IDS[:100]:
                self.assertEqual(holders[each], caller.get(f"/carts/{urllib.parse.quote(each, safe='+')}/a?b=c"), each)
                self.assertEqual(holders[each], caller.get("/carts/other", x_cart=each, cookie="cart=third"), each)
                if not set(each) & set(",;"):
                    self.assertEqual(holders[each], caller.get(cookie=f"a=b; cart={each}; c=d"), each)
            self.assertEqual(holders["100%"], caller.get("/carts/100%"))
            self.assertEqual(set("abc"), {caller.get() for _ in range(100)})

        source = next(silo for silo in silos if silo.id == holders["Zoë"])
        target = next(silo for silo in silos if silo is not source)
        self.server.stub().MoveActor(pb.MoveActorRequest(actor_type="Cart", actor_id="Zoë", to_silo_id=target.id))
        self.assertEqual(source.id, self.get("", "/carts/Zo%C3%AB"))
        source.end_moves(homes_case.homes(self.server).moves)
        until(lambda: self.get("", "/carts/Zo%C3%AB") == target.id)
        # libqvt reports its finds only after some seconds, so this check is in the longest test.
        until(lambda: "edge" in self.server.curl("POST", "/v1/stop-check", {"siloIds": list("abc")}).body)

    def test_a_rollout_is_sticky_and_equal_silos_share_the_ids(self):
        self.begin()
        for silo_id in ("old-1", "old-2"):
            self.add(silo_id)
        router = self.route()
        router.until_says("silos 2,")
        before = self.places(IDS[:400])
        self.assertGreater(min(collections.Counter(before.values())[name] for name in ("old-1", "old-2")), 150)
        start = "rollout start Order 2.0.0 --steps 25%:1h,100% --endpoint"
        self.server.stub().SetPolicy(pb.SetPolicyRequest(policy=pb.Policy(min_ready=1)))
        code, out, err = qvtctl(*start.split(), self.server.grpc)
        self.assertEqual(DONE, code, out + err)
        self.add("new-1", version="2.0.0")
        router.until_says("silos 3,")
        after = self.places(IDS[:400])
        for actor_id, silo_id in after.items():
            self.assertIn(silo_id, self.found(actor_id))
            self.assertIn(silo_id, (before[actor_id], "new-1"))
        self.assertIn("new-1", after.values())

    def test_grpc_calls_reach_their_silo(self):
        self.begin(flags=["--grpc"])
        for name in "ab":
            answer = grpc.unary_unary_rpc_method_handler(lambda request, context, name=name: name.encode())
            service = grpc.server(ThreadPoolExecutor(2), [grpc.method_handlers_generic_handler("S", {"Who": answer})])
            self.offer(name, service.add_insecure_port("127.0.0.1:0"))
            service.start()
            self.addCleanup(service.stop, 0)
        router = self.route()
        router.until_says("silos 2,")
        who = self.enterContext(grpc.insecure_channel(f"127.0.0.1:{self.port}")).unary_unary("/S/Who")
        routes = self.server.stub().GetRoutes(pb.GetRoutesRequest(actor_type="Order"))
        for actor_id in IDS[-100:]:
            got = who(b"", metadata=[("qvt-actor", actor_id)], timeout=PATIENCE_S).decode()
            self.assertEqual(silos_of(routes, "Order", actor_id)[0], got)
        for name in "ab":
            self.server.stub().UnregisterSilo(pb.UnregisterSiloRequest(silo_id=name))
        router.until_says("slots without a silo 1024")
        self.refused("UNAVAILABLE", who, b"", timeout=PATIENCE_S)

    def test_odd_names_stay_text_and_types_share_one_haproxy(self):
        odd_port = self.haproxy.configure(ODD_TYPE)
        self.begin()
        self.add("plain")
        names = ["a; disable frontend qvt.Order", "b #%41 'c' \"d\" \\ <<", "-", "ü/" + ";" * 120]
        for name in names:
            self.add(name, actor_type=ODD_TYPE)
        self.route().until_says("silos 1,")
        self.route(ODD_TYPE).until_says("silos 4,")
        routes = self.server.stub().GetRoutes(pb.GetRoutesRequest(actor_type=ODD_TYPE))
        for actor_id in IDS[:50]:
            self.assertEqual(silos_of(routes, ODD_TYPE, actor_id)[0], self.get(actor_id, port=odd_port))
        self.assertEqual("plain", self.get("x"))

    def test_a_silo_may_change_its_address_to_a_host_name_or_ipv6(self):
        self.begin()
        router = self.route()
        router.until_says("slots without a silo 1024")
        self.assertEqual(503, self.get("x"))
        for host, address in (("127.0.0.1", "127.0.0.1"), ("127.0.0.1", "LocalHost"), ("::1", "[0:0::1]")):
            service = self.service(address, host)
            self.offer("a", service.port, address)
            until(lambda: self.get("x") == address and self.haproxy.servers() == [f"a_{host}_{service.port}"])


class Failures(RouteCase):
    def test_a_drain_waits_for_haproxy_and_a_request_in_flight_ends_well(self):
        self.begin("--cache-ttl=10m")
        services = {name: self.add(name) for name in "ab"}
        router = self.route()
        router.until_says("silos 2,")
        drained = self.get("x")
        slow = self.enterContext(ThreadPoolExecutor()).submit(self.get, "x", "/slow")
        self.addCleanup(services[drained].may_answer.set)
        self.assertTrue(services[drained].has_slow_request.wait(PATIENCE_S))
        self.haproxy.signal(signal.SIGSTOP)
        self.drain(self.server, drained, timeout="600s")
        router.until_says("HAProxy hangs")
        self.assertEqual("ANNOUNCED", self.phase(self.server, drained))
        self.haproxy.signal(signal.SIGCONT)
        self.until_drain(self.server, drained, "UNREACHABLE")
        self.assertNotIn(drained, self.places().values())
        services[drained].may_answer.set()
        self.assertEqual(drained, slow.result())
        until(lambda: len(self.haproxy.servers()) == 1)

    def test_either_side_may_restart_and_the_tracker_may_be_away(self):
        self.begin()
        for name in "abc":
            self.add(name)
        router = self.route()
        router.until_says("silos 3,")
        before = self.places()
        self.assertEqual(DONE, router.stop())
        self.assertEqual(before, self.places())
        self.server.stub().UnregisterSilo(pb.UnregisterSiloRequest(silo_id="c"))
        router = self.route()

        def has_forgotten_c():
            self.assertLessEqual(set(self.places().values()), set("abc"))
            return len(self.haproxy.servers()) == 2

        until(has_forgotten_c)
        after = self.places()
        self.assertEqual({each for each in before if before[each] == "c"},
                         {each for each in before if before[each] != after[each]})
        router.until_says("silos 2,")

        self.server.kill()
        self.haproxy.reload()
        router.until_says("silos 2,")
        until(lambda: len(self.haproxy.servers()) == 2 and self.haproxy.processes[0].poll() is not None)
        until(lambda: self.places() == after)
        self.haproxy.kill()
        self.haproxy.start()
        until(lambda: len(self.haproxy.servers()) == 2 and self.places() == after)

        self.assertEqual(DONE, router.stop())
        self.route().until_says("HAProxy keeps its routes")
        self.assertEqual(after, self.places())

    def test_after_a_loss_a_drain_acts_at_once_and_a_silo_that_is_missing_keeps_its_requests(self):
        self.begin()
        drained = self.add("drained")
        self.add("missing")
        self.route().until_says("silos 2,")
        self.server.restart(crash=True, same_ports=True)
        self.offer("drained", drained.port)
        self.server.stub().DrainSilo(pb.DrainSiloRequest(silo_id="drained"))
        until(lambda: set(self.places(IDS[:20]).values()) == {"missing"}, what="the drain")

    def test_a_request_that_comes_before_the_routes_waits(self):
        self.port = self.haproxy.configure("Order")
        self.haproxy.start()
        began = time.monotonic()
        self.assertEqual(503, self.get("x"))
        self.assertGreater(time.monotonic() - began, 0.9)

    def test_without_qvtctl_an_empty_haproxy_uses_the_fallback(self):
        self.port = self.haproxy.configure("Order", f"--fallback=127.0.0.1:{self.service('fallback').port}")
        self.haproxy.start()
        self.assertEqual("fallback", self.get("x"))

    def test_the_port_is_closed_while_there_are_no_routes(self):
        self.begin()
        self.server.kill()
        self.route()
        until(lambda: not is_open(self.port))
        self.server.restart(crash=True, same_ports=True)
        self.add("a")
        until(lambda: is_open(self.port) and self.get("x") == "a")

    def test_wrong_flags_and_wrong_sockets_get_clear_errors(self):
        def fails(expected, words, *flags, actor_type="Order", path=self.haproxy.socket):
            code, out, err = qvtctl("route", "haproxy", actor_type, "--socket", path, "--endpoint", self.server.grpc, *flags)
            self.assertEqual((expected, ""), (code, out), err)
            self.assertIn(words, err)

        def stranger(name, answer):
            listener = self.enterContext(socket.create_server(f"{self.folder}/{name}", family=socket.AF_UNIX))

            def serve():
                with listener.accept()[0] as connection, contextlib.suppress(OSError):
                    connection.sendall(answer)
                    while connection.recv(100):
                        pass

            threading.Thread(target=serve, daemon=True).start()
            return listener.getsockname()

        with open(self.haproxy.config, "a") as config:
            config.write(f"    stats socket {self.folder}/user.sock level user\n")
            config.write("backend bare\n    timeout connect 1s\n    timeout server 1s\n")
        self.begin()
        for flag in ("--header=a)", "--query=a)", "--cookie-attributes=%[src]", "--cookie-attributes=SameSite=None",
                     "--cookie=a b", "--backend=a;b", "--listen=a\nb:1", "--listen=80", "--path-segment=101",
                     "--server-options=ssl; shutdown frontend a", "--run", "--fallback=shop", "--check-path=health",
                     "--check-path=/a b", "--status-listen=80", "--listen-options=a#", "--access-log=file",
                     "--config-dir=/a'b", "--server-timeout=600h", "--check-host=", "--check-host=a b",
                     "--check-host=https://shop", "--check-host=%[src]", "--check-host=shop:port"):
            fails(USAGE, flag.split("=")[0], flag, "--print-config")
        fails(USAGE, "--backend", actor_type="x" * 1000)
        fails(USAGE, "version", "--version=x")
        fails(USAGE, "actor_type", actor_type="")
        fails(USAGE, "--socket", "--print-config", path="/a'b")
        fails(USAGE, "--socket", path="x" * 200)
        fails(UNREACHABLE, "No such file", "--timeout=100ms", path=f"{self.folder}/none")
        fails(UNREACHABLE, "the socket is not HAProxy's", "--timeout=100ms", path=stranger("silent", b""))
        fails(REFUSED, "does not answer as HAProxy does", path=stranger("other", b"-ERR unknown command\r\n"))
        fails(REFUSED, "level admin", path=f"{self.folder}/user.sock")
        fails(REFUSED, "lacks the backend qvt.Cart", actor_type="Cart")
        fails(REFUSED, "lacks the map of the backend bare", "--backend=bare")
        fails(REFUSED, "cluster", "--cluster=a b")


class Secured(RouteCase):
    def issue_tokens(self):
        """Replaces the token of each role. The tracker's file then has only the new ones."""
        lines = []
        for role, *scope in (("silo", "--silos=*"), ("reader",)):
            made = json.loads(qvtctl("token", "new", f"--name={role}", f"--role={role}", *scope, "-o", "json")[1])
            self.replace(role, made["token"])
            lines.append(made["line"])
        self.replace("credentials", "\n".join(lines))

    def replace(self, name, text):
        Path(self.folder, "new").write_text(text + "\n")
        Path(self.folder, "new").rename(Path(self.folder, name))

    def run_silo(self, name, *flags):
        words = ["silo", "run", name, f"--endpoint={self.server.grpc}", f"--address=127.0.0.1:{self.service(name).port}",
                 "--type=Order=1.0.0", f"--token-file={self.folder}/silo", "--ttl=10m", "--timeout=1m",
                 "--drain-timeout=10m", *flags]
        process = subprocess.Popen([harness.QVTCTL, *words, "--", "sleep", "600"])
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_wrapper_and_router_work_with_tls_and_with_tokens_that_change(self):
        authority = certificates.Authority(self.folder, "authority")
        files = authority.sign("tracker", addresses=["127.0.0.1"])
        tls = f"--tls-ca={authority.files.certificate}"
        self.issue_tokens()
        self.begin(f"--tls-cert={files.certificate}", f"--tls-key={files.key}", f"--auth-file={self.folder}/credentials",
                   "--cache-ttl=10m")
        a, b = self.run_silo("a", tls), self.run_silo("b", tls)
        self.route("Order", tls, f"--token-file={self.folder}/reader").until_says("refuses the proxy's reports")
        until(lambda: set(self.places().values()) == {"a", "b"})
        a.terminate()  # the drain ends only if the router may acknowledge it
        self.assertEqual(128 + signal.SIGTERM, a.wait(PATIENCE_S))
        self.assertEqual({"b"}, set(self.places().values()))

        self.issue_tokens()
        self.server.process.send_signal(signal.SIGHUP)
        until(lambda: "CREDENTIAL_REVOKED" in self.server.log())
        b.terminate()  # HAProxy learns of this only if both commands use their new tokens
        until(lambda: self.get("x") == 503)


if __name__ == "__main__":
    harness.main()
