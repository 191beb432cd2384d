#!/usr/bin/python3
"""The checks of the journal and of the events find each kind of fault."""

import struct
from pathlib import Path

import events
from imports import harness, journal


class Journal(harness.TestCase):
    def check(self, numbers, stored=None, further=()):
        """Three messages were sent. Silo a counted these numbers in term 5; `further` are terms and silos that were refused."""
        database = Path(self.folder, "actors.db")
        database.unlink(missing_ok=True)
        state = struct.pack("q", len(numbers) if stored is None else stored)
        journal.query(database, "CREATE TABLE actors AS SELECT 'T' AS type, 'x y' AS id, ? AS state", state)
        journal.query(database, "CREATE TABLE journal (type, id, sender, term, silo, number, outcome)")
        for row in [(5, "a", number, "counted") for number in numbers] + [(*owner, 3, "refused") for owner in further]:
            journal.query(database, "INSERT INTO journal VALUES ('T', 'x y', 0, ?, ?, ?, ?)", *row)
        return journal.check(database, ["T 0 3 x y"])

    def test_clean(self):
        self.assertTrue(self.check([1, 2, 3], further=[(6, "b"), (7, "a")]).is_clean())
        self.assertFalse(journal.Verdict().is_clean())

    def test_each_fault(self):
        for fault, verdict in [
            ("lost", self.check([1, 2])),
            ("lost", self.check([1, 2, 3], stored=2)),
            ("doubled", self.check([1, 2, 2, 3])),
            ("doubled", self.check([1, 2, 3], stored=4)),
            ("reordered", self.check([1, 3, 2])),
            ("two_owners", self.check([1, 2, 3], further=[(5, "b")])),
            ("two_owners", self.check([1, 2, 3], further=[(6, "b"), (5, "a")])),
        ]:
            self.assertEqual(journal.Verdict(3, **{fault: 1}), verdict)
            self.assertFalse(verdict.is_clean())


def story(text, silo="a", term=1, begin=0):
    """One event for each word. A number after a colon is the stamp."""
    words = (word.partition(":") for word in text.split())
    return [{"kind": kind, "stamp": f"thread {number}", "time": time, "silo": silo, "term": term, "type": "T", "id": "x",
             "of": "any", "status": "OK"} for time, (kind, _, number) in enumerate(words, begin)]


class Events(harness.TestCase):
    LIFE = story("posted:1 restore done handle:1 done end")

    def test_clean(self):
        self.assertEqual([], events.faults([self.LIFE], [story("posted:3 restore done handle:2", "b", 2, 10)]))

    def test_each_fault(self):
        for fault, *silos in [
            ("second owner", self.LIFE, story("restore done end", "b", 2, 3)),
            ("second owner", self.LIFE, story("restore done end", "b", 1, 10)),
            ("doubled", self.LIFE, story("restore done handle:1 done end", "b", 2, 10)),
            ("reordered", story("restore done handle:2 done handle:1 done end")),
            ("was busy", story("restore done handle:1 save done end")),
            ("was absent", story("restore done end end")),
            ("never ended", story("restore done")),
            ("0 times", story("posted:1")),
            ("2 times", self.LIFE + story("returned:1")),
        ]:
            self.assertIn(fault, "".join(events.faults(silos)))


if __name__ == "__main__":
    harness.main()
