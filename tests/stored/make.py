#!/usr/bin/python3
"""Lets releases of qvt write their folders of stored data. It builds each release from the repository's history.

usage: make.py RELEASE...    the names are in stored.py
"""

import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from imports import harness
import scene
from stored import CALLERS, FLAGS, HERE, HOME_FLAGS, RELEASES, ROLLOUTS, ask, show_records, write_packed

from redis_harness import RedisServer

# Longer than the time for which callers may cache a find, so that the drain reaches its last open phase.
QUIET_S = 12


def build(release):
    command = [harness.ROOT / "tests/integration/before/build.sh", release.commit, "qvtd", "qvtctl"]
    return Path(subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip(), "bin")


def end_first_hold(server):
    """A new cluster assigns no slots for one lease of homes. So its first tracker has a short lease, and a silo that dies."""
    server.args = [*FLAGS, "--home-lease=2s"]
    with server:
        scene.register_home(server, "first-home")
        harness.until(lambda: "holdLeft" not in ask(server, "GET", "actor-types/Cart/homes"))
        harness.until(lambda: ask(server, "GET", "silos/first-home")["silo"].get("leaseOver"))


def write_store(release, programs, store, records_file, snapshot_file=None):
    """Plays the scene, and keeps the records as the release's own tracker shows them."""
    server = harness.Server(store, FLAGS)
    server.program = programs / "qvtd"
    if release.stores >= ROLLOUTS:
        end_first_hold(server)
        server.args = [*FLAGS, *HOME_FLAGS]

    with server:
        scene.fill(server, release)
        time.sleep(QUIET_S)
        write_packed(records_file, show_records(server, release).SerializeToString())
        if snapshot_file and release.stores >= ROLLOUTS:
            harness.qvtctl("snapshot", "save", snapshot_file, server=server, check=True, program=programs / "qvtctl")


def make(release):
    programs, folder = build(release), HERE / release.name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()

    with tempfile.TemporaryDirectory() as work:
        write_store(release, programs, f"sqlite:{work}/qvt.db", folder / "sqlite.records.gz", folder / "snapshot.qvt")
        assert not Path(work, "qvt.db-wal").exists(), "the file is incomplete without its write-ahead log"
        write_packed(folder / "sqlite.db.gz", Path(work, "qvt.db").read_bytes())

    with RedisServer() as redis:
        write_store(release, programs, redis.url, folder / "redis.records.gz")
        assert release.stores < CALLERS or redis.cli("EXISTS", "{qvt:default}:soft:saved") == "1"
        assert redis.cli("SAVE") == "OK"
        write_packed(folder / "redis.rdb.gz", Path(redis.folder, "dump.rdb").read_bytes())


def main():
    by_name = {release.name: release for release in RELEASES}
    if not sys.argv[1:] or not set(sys.argv[1:]) <= set(by_name):
        sys.exit(f"usage: make.py RELEASE...\nThe releases are: {' '.join(by_name)}")

    for name in sys.argv[1:]:
        make(by_name[name])


if __name__ == "__main__":
    main()
