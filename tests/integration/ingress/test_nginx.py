#!/usr/bin/python3
"""The manual's configuration in a real nginx."""

import json
import re
import signal
import subprocess
import time

import grpc

from imports import harness
from ingress_case import IngressCase, describe_silo
from nginx import Nginx


class BehindNginx(IngressCase):
    def start_nginx(self, changes=None):
        self.nginx = Nginx(self.tracker, changes)
        self.nginx.start()
        self.addCleanup(self.nginx.close)
        self.endpoint = self.nginx.grpc

    def stub(self):
        return harness.messages().grpc_stub(self.enterContext(grpc.insecure_channel(self.endpoint)))

    def write_from_page(self, origin):
        """Sends the headers that a browser sends over plain HTTP."""
        command = ["curl", "-sSi", f"http://{self.nginx.http}/v1/silos", "--json", json.dumps(describe_silo("a")),
                   "-H", "Host: qvt.internal:8080", "-H", f"Origin: {origin}"]
        return harness.parse_http(subprocess.check_output(command, timeout=harness.PATIENCE_S))

    def test_only_the_console_may_write(self):
        self.start_nginx()
        self.assertEqual("CROSS_ORIGIN", self.write_from_page("http://other.example").reason)
        self.assertEqual(200, self.write_from_page("http://qvt.internal:8080").status)

    def test_the_refusal_shows_that_nginx_has_replaced_the_host(self):
        self.start_nginx({"proxy_set_header Host $http_host;": ""})
        self.assertIn(f'the Origin "http://qvt.internal:8080" does not match the Host "{self.tracker.http}"',
                      self.write_from_page("http://qvt.internal:8080").json["message"])

    def test_the_console_gets_events(self):
        self.start_nginx()
        self.register("a")
        curl = self.start("curl", "-sN", f"http://{self.nginx.http}/v1/watch", "-H", "Accept: text/event-stream")
        events = harness.LineStream(curl)
        self.assertIn("data", events.read_event() | events.read_event())

    def test_each_stream_has_a_connection_of_its_own(self):
        self.start_nginx()
        stub = self.stub()
        watches = [stub.Watch(iter([harness.messages().WatchRequest()]), timeout=harness.PATIENCE_S) for _ in range(5)]
        for watch in watches:
            next(watch)

        metrics = self.tracker.curl("GET", "/metrics").body
        self.assertEqual(["5"], re.findall(r'(?m)^qvt_connections{protocol="grpc"} (\d+)', metrics))

    def test_a_stream_of_heartbeats_may_exceed_a_megabyte(self):
        self.start_nginx()
        self.register("a")
        heartbeat = harness.messages().HeartbeatRequest(silo_id="a", incarnation=int(self.get("silos/a")["silo"]["incarnation"]))
        heartbeat.MergeFromString(b"\xc2\x3e\x80\x80\x01" + bytes(16384))  # the unknown field 1000, as padding

        answers = self.stub().HeartbeatStream(iter([heartbeat] * 100), timeout=harness.PATIENCE_S)
        self.assertEqual(100, len(list(answers)))

    def test_a_silo_that_stops_during_a_restart_drains(self):
        self.start_nginx()
        silo = self.start_qvtctl("silo", "run", "a", "--address", f"127.0.0.1:{harness.free_port()}", "--type=Order=1.0.0",
                                 "--check=true", "--timeout=25s", "--", "sleep", "120")
        self.until_active("a")

        self.tracker.stop()
        silo.terminate()
        harness.until(lambda: self.nginx.bad_gateways("UpdateSilo"), what="the answer of nginx")
        time.sleep(1)
        self.tracker.restart(same_ports=True)

        self.finish(silo, code=128 + signal.SIGTERM)
        self.assertRegex(self.tracker.log(), "(?s)drain began.*silo left")


if __name__ == "__main__":
    harness.main()
