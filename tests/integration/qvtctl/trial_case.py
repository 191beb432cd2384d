"""A site behind a proxy, whose new builds `qvtctl release` tries."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from imports import harness
from manual import Reader
from qvtctl_case import last_line

SITE = "http://127.0.0.1:8000"
TOKEN = '(?<!storeId":")[0-9a-f]{32}'


def answer(body="", kind="text/html", status=200, **headers):
    """Returns a route. In its texts, TOKEN stands for what the tester has sent."""
    def send(request):
        token = request.headers.get("qvt-tester", "")
        request.send_response(status)
        for name, value in {"content_type": kind, **headers}.items():
            request.send_header(name.replace("_", "-"), value.replace("TOKEN", token))
        request.end_headers()
        request.wfile.write(body if isinstance(body, bytes) else body.replace("TOKEN", token).encode())
    return send


def page(*scripts, title="Shop"):
    return answer(f"<title>{title}</title>" + "".join(f"<script src='{script}'></script>" for script in scripts))


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append(self)
        path = self.path.partition("?")[0]
        usual = answer(kind="text/javascript") if path.endswith(".js") else page("/app.js")
        try:
            self.server.routes.get(path, usual)(self)
        except ConnectionError:
            pass  # the trial hangs up on an answer that is too large

    def log_message(self, *_):
        pass


class Case(Reader):
    """Build a is current. The builds' web servers run in this process."""
    proxy_flags = ""

    def setUp(self):
        super().setUp()
        self.old, self.new = self.web_server("a"), self.web_server("b")
        for name, rights in ("ops", "admin"), ("ci", "deployer --services shop --silos '*'"), ("guest", "reader"):
            self.succeed(f"umask 77; qvtctl token new --name {name} --cluster default --role {rights} >new")
            self.succeed(f"sed -n 's/^token *//p' new >{name}; sed -n 's/^line *//p' new >>auth")
        self.succeed("qvtd --store memory --cache-ttl 100ms --auth-file auth 2>qvtd.log & export tracker=$! QVT_TOKEN_FILE=ops")
        self.repeat_until("qvtctl status")
        self.start_site()

    def start_proxy(self):
        self.succeed("PATH=$PATH:/usr/sbin TMPDIR=$PWD qvtctl route haproxy shop --run --listen 127.0.0.1:8000"
                     " --cookie id --pin --access-log access.log --status-listen 127.0.0.1:8404"
                     f" {self.proxy_flags} &>proxy.log &")

    def start_site(self):
        self.assertIn("--try", last_line(self.release(0, "", build="a")))
        self.start_proxy()
        self.repeat_until("curl -sf 127.0.0.1:8404/healthz")
        self.succeed("qvtctl policy set shop --steps 0%:approval,100%:100ms --tolerate-latency 10s")

    def web_server(self, name):
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.routes, server.requests = {}, []
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        Path(self.folder, f"{name}.port").write_text(str(server.server_port))
        return server

    def command(self, flags, build="b", token="ci"):
        start = "qvtctl silo run --address 127.0.0.1:$(cat $QVT_BUILD.port) -- sleep 1000 >>silos.log 2>&1 &"
        return (f"{harness.BIN_DIR}/qvtctl release shop {build} --token-file {token} {flags}"
                f" --start '{start} echo $! >$QVT_BUILD.pid' --stop 'kill $(cat $QVT_BUILD.pid)'")

    def release(self, code, flags, **words):
        result, output = self.type(self.command(flags, **words))
        self.assertEqual(code, result, output)
        self.assertNotRegex(output, TOKEN)
        return output

    def interrupt_at(self, words, flags):
        self.succeed(f": >release.log; {self.command(flags)} &>release.log & job=$!")
        self.repeat_until("cat release.log", words)
        return self.succeed("kill -9 $job; wait $job; cat release.log")

    def rollout(self):
        return json.loads(self.succeed("qvtctl rollout status shop -o json"))["rollout"]
