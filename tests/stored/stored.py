"""What make.py and the test share: the releases, the flags of their trackers, and the files of records."""

import gzip
from collections import namedtuple
from pathlib import Path

from imports import harness

import homes_case

pb = harness.messages()
HERE = Path(__file__).resolve().parent
CLUSTERS = ("default", "staging")

# No lease ends while a test looks at the records. The short history moves most records into SQLite's table `records`.
FLAGS = (harness.LONG_LEASES, "--history-changes=8")
HOME_FLAGS = ("--home-lease=10m", "--move-overdue=10m")

# What a release can store. Each release also stores everything that the one before it does.
SILOS, ROLLOUTS, STEPS, SERVICES, FINDINGS, CALLERS, LABELS = range(7)

Release = namedtuple("Release", "name commit stores")
RELEASES = (
    Release("0.1.0-early", "d63d2b7", SILOS),
    Release("0.1.0-late", "98141e6", ROLLOUTS),
    Release("0.2.0", "ca7bfb4", STEPS),
    Release("0.3.0", "de8478f", SERVICES),
    Release("0.4.0", "59506a1", FINDINGS),
    Release("0.5.0", "e2b8fc9", FINDINGS),
    Release("0.6.0", "9fef7d2", FINDINGS),
    Release("0.7.0", "1068592", CALLERS),
    Release("0.8.0", "c986045", CALLERS),
    Release("0.9.0", "566efce", CALLERS),
    Release("0.10.0", "3c6bcbc", LABELS),
)

# A second folder of 0.9.0. It has the scene of old_forms.py.
OLD_FORMS = Release("0.9.0-old-forms", "566efce", CALLERS)


def ask(server, method, path, body=None):
    answer = server.curl(method, f"/v1/{path}", body)
    assert answer.status == 200, f"{method} {path}: {answer}"
    return answer.json


def read_audit(server, cluster):
    entries = server.stub().ListAuditEntries(pb.ListAuditEntriesRequest(cluster=cluster)).entries
    return [pb.Record(kind=pb.RECORD_KIND_AUDIT, key=f"{entry.number:020}", audit=entry) for entry in entries]


def show_records(server, release):
    """All records of the server: those that a watch delivers, and the audit log. The SnapshotFile is only their container."""
    shown = pb.SnapshotFile()
    for cluster in CLUSTERS:
        records = homes_case.records(server, cluster=cluster, record_kinds=pb.RecordKind.values()[1:])
        if release.stores >= ROLLOUTS:
            records += read_audit(server, cluster)

        part = shown.snapshots.add(cluster=cluster, records=[pb.SnapshotRecord(record=record) for record in records])
        part.time.GetCurrentTime()
    return shown


def write_packed(path, content):
    path.write_bytes(gzip.compress(content, mtime=0))


def read_packed(path):
    return gzip.decompress(path.read_bytes())
