"""Compares what the senders sent with the journal and the states that the silos wrote."""

import contextlib
import sqlite3
import struct
from collections import Counter, defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Iterable

Actor = tuple[str, str]  # type and id
Stream = tuple[Actor, int]  # the messages of one sender to one actor


@dataclass
class Verdict:
    messages: int = 0
    lost: int = 0  # never counted, or missing in the stored count
    doubled: int = 0  # counted more often than sent
    reordered: int = 0  # counted after a later message of the same sender
    two_owners: int = 0  # handled after a higher term had handled the actor, or by a second silo in one term

    def is_clean(self) -> bool:
        return self.messages > 0 and self == Verdict(self.messages)

    def __str__(self) -> str:
        return (f"messages {self.messages}, lost {self.lost}, doubled {self.doubled}, reordered {self.reordered}, "
                f"two owners {self.two_owners}")


def query(database: Path, sql: str, *values: object) -> list[Any]:
    with contextlib.closing(sqlite3.connect(database, timeout=60, isolation_level=None)) as connection:
        return connection.execute(sql, values).fetchall()


def last_numbers(lines: Iterable[str]) -> dict[Stream, int]:
    requests = (line.split(" ", 3) for line in lines)
    return {((actor_type, actor_id), int(sender)): int(number) for actor_type, sender, number, actor_id in requests}


def count_second_owners(database: Path) -> int:
    """Messages that storage refused count too, so the etag cannot hide a second owner."""
    owners: dict[Actor, tuple[int, str]] = {}
    count = 0
    for actor_type, actor_id, term, silo in query(database, "SELECT type, id, term, silo FROM journal ORDER BY rowid"):
        owner = owners.setdefault((actor_type, actor_id), (term, silo))
        if term > owner[0]:
            owners[actor_type, actor_id] = term, silo
        elif (term, silo) != owner:
            count += 1
    return count


def counted_numbers(database: Path) -> dict[Stream, list[int]]:
    numbers = defaultdict(list)
    sql = "SELECT type, id, sender, number FROM journal WHERE outcome = 'counted' ORDER BY rowid"
    for actor_type, actor_id, sender, number in query(database, sql):
        numbers[(actor_type, actor_id), sender].append(number)
    return numbers


def stored_counts(database: Path) -> Counter[Actor]:
    rows = query(database, "SELECT type, id, state FROM actors")
    return Counter({(actor_type, actor_id): struct.unpack_from("q", state)[0] for actor_type, actor_id, state in rows})


def reminders(database: Path) -> Counter[Actor]:
    """How many reminders have fired for each actor. That number is the end of its state."""
    rows = query(database, "SELECT type, id, state FROM actors")
    return Counter({(actor_type, actor_id): struct.unpack("q", state[-8:])[0] for actor_type, actor_id, state in rows})


def check(database: Path, last_messages: Iterable[str]) -> Verdict:
    """last_messages are the lines that the senders printed at their end."""
    sent, counted, stored = last_numbers(last_messages), counted_numbers(database), stored_counts(database)
    verdict = Verdict(messages=sum(sent.values()), two_owners=count_second_owners(database))
    journalled: Counter[Actor] = Counter()
    for stream in sent.keys() | counted.keys():
        numbers = counted.get(stream, [])
        expected, found = Counter(range(1, sent.get(stream, 0) + 1)), Counter(numbers)
        verdict.lost += (expected - found).total()
        verdict.doubled += (found - expected).total()
        verdict.reordered += sum(later < earlier for earlier, later in zip(numbers, numbers[1:]))
        journalled[stream[0]] += len(numbers)
    verdict.lost += (journalled - stored).total()
    verdict.doubled += (stored - journalled).total()
    return verdict
