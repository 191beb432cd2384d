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
import old_forms
import scene
from stored import CALLERS, FLAGS, HERE, HOME_FLAGS, LABELS, OLD_FORMS, RELEASES, ROLLOUTS, ask, show_records, write_packed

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


def new_tracker(programs, store):
    server = harness.Server(store, FLAGS)
    server.program = programs / "qvtd"
    return server


def write_records(release, server, file):
    """Keeps the records as the release's own tracker shows them."""
    write_packed(file, show_records(server, release).SerializeToString())


def save_snapshot(programs, server, file):
    harness.qvtctl("snapshot", "save", file, server=server, check=True, program=programs / "qvtctl")


def save_redis(redis, folder):
    assert redis.cli("SAVE") == "OK"
    write_packed(folder / "redis.rdb.gz", Path(redis.folder, "dump.rdb").read_bytes())


def write_store(release, programs, store, records_file, snapshot_file=None):
    server = new_tracker(programs, store)
    if release.stores >= ROLLOUTS:
        end_first_hold(server)
        server.args = [*FLAGS, *HOME_FLAGS]

    with server:
        scene.fill(server, release)
        time.sleep(QUIET_S)
        write_records(release, server, records_file)
        if snapshot_file and release.stores >= ROLLOUTS:
            save_snapshot(programs, server, snapshot_file)


def write_killed_store(release, programs, folder, fill):
    """Kills the tracker right after `fill`, so that only the -wal file has the last writes."""
    with tempfile.TemporaryDirectory() as work:
        server = new_tracker(programs, f"sqlite:{work}/killed.db").start()
        try:
            fill(server)
            write_records(release, server, folder / "killed.records.gz")
        finally:
            server.kill()

        for file in Path(work, "killed.db"), Path(work, "killed.db-wal"):
            assert file.stat().st_size > 0, f"{file.name} is empty"
            write_packed(folder / f"{file.name}.gz", file.read_bytes())


def write_scene(release, programs, folder):
    with tempfile.TemporaryDirectory() as work:
        write_store(release, programs, f"sqlite:{work}/qvt.db", folder / "sqlite.records.gz", folder / "snapshot.qvt")
        assert not Path(work, "qvt.db-wal").exists(), "the file is incomplete without its write-ahead log"
        write_packed(folder / "sqlite.db.gz", Path(work, "qvt.db").read_bytes())

    with RedisServer() as redis:
        write_store(release, programs, redis.url, folder / "redis.records.gz")
        assert release.stores < CALLERS or redis.cli("EXISTS", "{qvt:default}:soft:saved") == "1"
        save_redis(redis, folder)

    if release.stores >= LABELS:
        write_killed_store(release, programs, folder, scene.add_silo_after_checkpoint)


def write_old_forms(programs, folder):
    write_killed_store(OLD_FORMS, programs, folder, old_forms.fill)

    with RedisServer() as redis:
        with new_tracker(programs, redis.url) as server:
            old_forms.fill(server)
            write_records(OLD_FORMS, server, folder / "redis.records.gz")
            save_snapshot(programs, server, folder / "snapshot.qvt")
        save_redis(redis, folder)


def make(release):
    programs, folder = build(release), HERE / release.name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()

    if release == OLD_FORMS:
        write_old_forms(programs, folder)
    else:
        write_scene(release, programs, folder)


def main():
    by_name = {release.name: release for release in (*RELEASES, OLD_FORMS)}
    if not sys.argv[1:] or not set(sys.argv[1:]) <= set(by_name):
        sys.exit(f"usage: make.py RELEASE...\nThe releases are: {' '.join(by_name)}")

    for name in sys.argv[1:]:
        make(by_name[name])


if __name__ == "__main__":
    main()
