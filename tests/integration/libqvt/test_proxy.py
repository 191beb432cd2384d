#!/usr/bin/python3
"""A silo, a watch and the snapshot behind a proxy that answers for a tracker that is not there, while clocks are set."""

import re
import urllib.request

from imports import harness
from faults import Proxy
from fleet import Silo

ACTIVE = "0"
HOUR_S = 3600


class BehindAProxy(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.proxy = Proxy(None)
        self.proxy.turn(404)
        self.addCleanup(self.proxy.close)

    def start(self):
        silo = Silo("silo-1", [self.proxy.address], program="libqvt_proxied")
        self.addCleanup(silo.close)
        return silo

    def ask(self, silo, question, answer):
        since = len(silo.lines)
        silo.say(question)
        return silo.await_line(answer, since=since).words[1:]

    def await_log(self, silo, event, status):
        """Waits for a new line that names the HTTP status."""
        since = len(silo.lines)

        def found():
            wanted = f'event="{event}" status=UNAVAILABLE .*HTTP status {status}'
            return any(re.search(wanted, " ".join(line.words)) for line in silo.lines[since:] if line.words[0] == "log")

        silo.until(found)

    def register(self, server, silo_id):
        messages = harness.messages()
        info = messages.SiloInfo(silo_id=silo_id, address=silo_id, port=9000)
        info.actor_type_versions["Proxied"].version = "1.0.0"
        server.stub().RegisterSilo(messages.RegisterSiloRequest(silo=info), timeout=20, wait_for_ready=True)

    def connect(self, silo):
        """To a tracker that starts now."""
        server = self.serve()
        self.proxy.target = server.grpc
        self.proxy.turn(Proxy.PASS)
        silo.await_line("phase", ACTIVE)
        return server

    def test_silo_joins_whatever_the_proxy_answered_before(self):
        silo = self.start()
        self.ask(silo, f"clock {HOUR_S}", "clock")
        self.await_log(silo, "silo not registered", 404)
        self.ask(silo, "clock 0", "clock")
        self.await_log(silo, "silo not registered", 404)
        self.proxy.turn(500)
        self.await_log(silo, "silo not registered", 500)
        self.proxy.turn(Proxy.SILENT)
        self.ask(silo, f"clock -{HOUR_S}", "clock")
        self.connect(silo)
        self.assertEqual(0, silo.end())

    def test_answers_and_watches_go_on_whatever_the_proxy_answers_meanwhile(self):
        silo = self.start()
        server = self.connect(silo)
        silo.await_line("walked")
        self.await_found(silo, "1", "fresh")
        self.await_snapshot(silo, server)
        for status in 404, 500:
            self.proxy.turn(status)
            self.await_log(silo, "watch interrupted", status)
            self.await_found(silo, "1", "aged")
        self.proxy.turn(Proxy.SILENT)
        self.assertEqual(["1", "aged"], self.ask(silo, "find", "found"))
        self.ask(silo, f"clock {HOUR_S}", "clock")
        self.register(server, "silo-2")
        since = len(silo.lines)
        self.proxy.turn(Proxy.PASS)
        silo.await_line("change", since=since)
        self.await_found(silo, "2", "fresh")
        self.assertEqual(0, silo.end())
        told = [line.words for line in silo.lines]
        self.assertNotIn(["lease", "lost"], told)
        self.assertEqual([["closed", "OK"]], [words for words in told if words[0] == "closed"])

    def await_snapshot(self, silo, server):
        """Until a find no longer reaches the tracker."""

        def finds():
            with urllib.request.urlopen(f"http://{server.http}/metrics") as page:
                return [line for line in page if b"FindCompatibleSilos" in line]

        before = None
        while before != (before := finds()):
            self.await_found(silo, "1", "fresh")

    def await_found(self, silo, *words):
        """Every find has an answer, and one of them this."""
        while (found := self.ask(silo, "find", "found")) != list(words):
            self.assertRegex(" ".join(found), r"^\d (aged|fresh)$")


if __name__ == "__main__":
    harness.main()
