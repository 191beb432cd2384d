"""How long a change takes to reach HAProxy, and what `qvtctl route haproxy` costs at rest and for each request."""

import contextlib
import functools
import json
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import process
import rounds
import table
import tracker
from homes import ask

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))

import haproxy  # noqa: E402
import harness  # noqa: E402

COLUMNS = ["median, ms", "at most, ms", "at rest, % CPU"]
COST_COLUMNS = ["CPU, µs", "of it qvtctl", "p99, ms", "requests/s"]
GOAL_MS, GOAL_RATIO, REST_S = 100, 1.4, 5
OURS, PLAIN = "qvtctl and HAProxy", "plain HAProxy"

# Like our proxy, both peers choose the silo by the user, keep their connections, and add X-Forwarded-For.
PLAIN_CONFIG = """
listen site
    bind 127.0.0.1:{port}
    mode http
    timeout connect 5s
    timeout client 1m
    timeout server 1m
    log stdout format raw local0
    option httplog
    option forwardfor
    option redispatch
    balance hdr(user)
    hash-type consistent
    default-server check inter 1s
{servers}"""

NGINX_CONFIG = """
daemon off;
master_process off;
pid nginx.pid;
events {{ worker_connections 4096; }}
http {{
    access_log nginx.log;
    client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
    keepalive_requests 1000000;
    upstream silos {{
        hash $http_user consistent;
        keepalive 1000;
        keepalive_requests 1000000;
        {servers}
    }}
    server {{
        listen 127.0.0.1:{port};
        location / {{
            proxy_pass http://silos;
            proxy_http_version 1.1;
            proxy_set_header Connection "";
            proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
        }}
    }}
}}
"""


def change_ms(qvtd: tracker.Tracker, router: haproxy.Router, scheduling: str) -> float:
    """From the operator's call until qvtctl says that HAProxy has the new map."""
    began = time.monotonic()
    ask(qvtd, "UpdateSilo", silo_id="silo-0", silo={"scheduling": scheduling})
    router.until_says("HAProxy has the routes")
    return (time.monotonic() - began) * 1000


def cpu_at_rest_percent(pid: int) -> float:
    before = process.cpu_ns(pid)
    time.sleep(REST_S)
    return (process.cpu_ns(pid) - before) / 1e7 / REST_S


def start_tracker(bench: Any, stack: contextlib.ExitStack, ports: list[int]) -> tracker.Tracker:
    """Registers a silo for each port."""
    qvtd = tracker.Tracker(bench.qvtd, bench.folder("routing"), bench.messages, ["--lease-ttl=10m"])
    stack.callback(qvtd.stop)
    for number, port in enumerate(ports):
        request = qvtd.messages.RegisterSiloRequest(silo={"silo_id": f"silo-{number}", "port": port})
        request.silo.address = "127.0.0.1"
        request.silo.actor_type_versions["Order"].version = "1.0.0"
        qvtd.register(request.silo.SerializeToString())
    return qvtd


def start_quick_silos(stack: contextlib.ExitStack, folder: Path, count: int) -> list[int]:
    """Another HAProxy answers for them, on the ports that this returns."""
    holders = [harness.hold("127.0.0.1:0") for _ in range(count)]
    ports = [holder.getsockname()[1] for holder in holders]
    config = folder / "silos.cfg"
    config.write_text("frontend silos\n    mode http\n    timeout client 1m\n    http-request return status 200\n"
                      + "".join(f"    bind 127.0.0.1:{port}\n" for port in ports))
    command = [haproxy.PROGRAM, "-db", "-f", config]
    stack.callback(process.Server("silos", command, ports[-1], folder / "silos.out", core=process.LOAD_CORE).stop)
    for holder in holders:
        holder.close()  # the harness uses select(), which takes only the first 1,024 descriptors
    return ports


def measure_changes(bench: Any, silos: int) -> None:
    with contextlib.ExitStack() as stack:
        proxy = haproxy.Haproxy(stack.enter_context(tempfile.TemporaryDirectory()), harness.BIN_DIR / "qvtctl")
        qvtd = start_tracker(bench, stack, start_quick_silos(stack, proxy.folder, silos))
        stack.callback(proxy.kill)
        proxy.configure("Order")
        proxy.start()
        router = haproxy.Router(proxy, f"127.0.0.1:{qvtd.port}", "Order")
        stack.callback(router.stop)
        router.until_says("HAProxy has the routes")
        there_and_back = ["SCHEDULING_CORDONED", "SCHEDULING_SCHEDULABLE"] * (5 if bench.quick else 50)
        times = [change_ms(qvtd, router, scheduling) for scheduling in there_and_back]
        figures = statistics.median(times), max(times), cpu_at_rest_percent(router.process.pid)
        table.print_row(f"{silos} silos", COLUMNS, *(table.figure(each, 1) for each in figures),
                        note=table.at_most(GOAL_MS, max(times), "ms"))


def start_ours(folder: Path, qvtd: tracker.Tracker) -> process.Server:
    port = harness.free_port()
    command = [harness.BIN_DIR / "qvtctl", "route", "haproxy", "Order", "--run", f"--listen=127.0.0.1:{port}", "--header=user",
               f"--access-log={folder}/ours.log", f"--endpoint=127.0.0.1:{qvtd.port}"]
    return process.Server(OURS, command, port, folder / "ours.out", says="HAProxy has the routes")


def start_plain(folder: Path, silos: list[int]) -> process.Server:
    port, config = harness.free_port(), folder / "plain.cfg"
    config.write_text(PLAIN_CONFIG.format(port=port, servers="".join(f"    server {each} 127.0.0.1:{each}\n" for each in silos)))
    return process.Server(PLAIN, [haproxy.PROGRAM, "-db", "-f", config], port, folder / "plain.log")


def start_nginx(folder: Path, silos: list[int]) -> process.Server:
    port, config = harness.free_port(), folder / "nginx.conf"
    config.write_text(NGINX_CONFIG.format(port=port, servers=" ".join(f"server 127.0.0.1:{each};" for each in silos)))
    command = [shutil.which("nginx") or "/usr/sbin/nginx", "-p", folder, "-c", config, "-e", "stderr"]
    return process.Server("nginx", command, port, folder / "nginx.out")


def with_descendants(pid: int) -> list[int]:
    children = " ".join(path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/children")).split()
    return [pid, *(each for child in children for each in with_descendants(int(child)))]


def visit(proxy: process.Server, seconds: int) -> dict[str, float]:
    """The processor time includes what the proxy costs at rest, such as its checks."""
    script = Path(__file__).with_name("visitors.lua")
    load = ["wrk", "-t1", "-c16", f"-d{seconds}", "-s", script, f"http://127.0.0.1:{proxy.port}"]
    before = {pid: process.cpu_ns(pid) for pid in with_descendants(proxy.process.pid)}
    done = json.loads(subprocess.check_output(process.pinned(process.LOAD_CORE, load)).splitlines()[-1])
    if done["failed"] or not done["requests"]:
        raise RuntimeError(f"{proxy.name}: {done['failed']} of {done['requests']} requests failed")
    costs_us = [(process.cpu_ns(pid) - used) / 1000 / done["requests"] for pid, used in before.items()]
    return {"cpu_us": sum(costs_us), "parent_us": costs_us[0], "p99_ms": done["p99_ms"],
            "rate": done["requests"] / done["seconds"]}


def measure_requests(bench: Any, silos: int) -> None:
    """Each proxy has one core, and so one thread. The load and the silos share the other core."""
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        ports = start_quick_silos(stack, folder, silos)
        visits = {}
        for start, source in ((start_ours, start_tracker(bench, stack, ports)), (start_plain, ports), (start_nginx, ports)):
            proxy = start(folder, source)
            stack.callback(proxy.stop)
            visit(proxy, 1)  # to warm up
            visits[proxy.name] = functools.partial(visit, proxy, 3)
        results = rounds.interleaved(visits, 1 if bench.quick else 7)
    table.print_title(f"a request through a proxy with an access log; {silos} silos, 16 connections", *COST_COLUMNS)
    for name, result in results.items():
        is_ours = name == OURS
        table.print_row(name, COST_COLUMNS, table.figure(result["cpu_us"], 1),
                        table.figure(result["parent_us"] if is_ours else None, 1), table.figure(result["p99_ms"], 2),
                        table.figure(result["rate"], 0),
                        note=table.beside(PLAIN, GOAL_RATIO, result["cpu_us"], results[PLAIN]["cpu_us"]) if is_ours else "")


def run(bench: Any) -> list[str]:
    """Prints the tables; returns what did not run, as sentences."""
    harness.BIN_DIR = bench.qvtd.parent
    table.print_title("a change reaches HAProxy; the tracker on SQLite", *COLUMNS)
    for silos in (3, 100, 1000):
        measure_changes(bench, silos)
    for silos in (3, 100):
        measure_requests(bench, silos)
    return []
