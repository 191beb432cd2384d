#!/usr/bin/python3
"""Which clients reach `route haproxy --listen [::]:PORT`. tests/docker/compose_soak.py tries it without IPv6."""

import contextlib
import http.client
import re

from imports import harness
from route_case import RouteCase


class Families(RouteCase):
    def listen(self, address, *flags):
        self.server = self.serve()
        self.port = self.haproxy.configure("Order", *flags, address=address)
        self.haproxy.start()
        self.add("a")
        self.route().until_says("silos 1,")

    def forwarded_for(self, host):
        with contextlib.closing(http.client.HTTPConnection(host, self.port, timeout=harness.PATIENCE_S)) as connection:
            connection.request("GET", "/headers")
            return re.findall(r"(?i)x-forwarded-for: (\S+)", connection.getresponse().read().decode())

    def assert_both_keep_their_addresses(self):
        for host in "127.0.0.1", "::1":
            self.assertEqual([host], self.forwarded_for(host))

    def test_clients_of_both_families_keep_their_addresses(self):
        self.listen("[::]")
        self.assert_both_keep_their_addresses()

    def test_the_spelling_of_haproxy_means_the_same(self):
        self.listen("::", "--listen-options", "v4v6")
        self.assert_both_keep_their_addresses()

    def test_v6only_keeps_ipv4_closed(self):
        self.listen("[::]", "--listen-options", "v6only")
        self.assertEqual(["::1"], self.forwarded_for("::1"))
        self.assertRaises(ConnectionRefusedError, self.forwarded_for, "127.0.0.1")


if __name__ == "__main__":
    harness.main()
