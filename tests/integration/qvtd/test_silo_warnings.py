#!/usr/bin/python3
"""The status of a rollout shows the warnings that its silos have in their labels."""

from imports import harness
from votes_case import TYPE, VotesCase


class SiloWarnings(VotesCase):
    def warn(self, silo_id, first, *further):
        labels = {"qvt.warning": first, **{f"qvt.warning.{number}": text for number, text in enumerate(further, 2)}}
        self.ask("PATCH", f"/v1/silos/{silo_id}?updateMask=labels", {"silo": {"labels": labels}})

    def warnings(self):
        return [text for text in self.ask("GET", f"{TYPE}/rollout")["warnings"] if " warns: " in text]

    def test_no_warning_hides_another_and_each_text_comes_once(self):
        self.begin()
        self.warn("new", "a", "b")
        self.warn("old", "b", "c")
        self.assertEqual(['silo "new" warns: a', 'silo "new" warns: b', 'silo "old" warns: c'], self.warnings())

    def test_the_status_shows_at_most_eight(self):
        self.begin()
        self.warn("new", *"abcde")
        self.warn("old", *"fghijklmnop")
        self.assertEqual("abcdefgh", "".join(text[-1] for text in self.warnings()))


if __name__ == "__main__":
    harness.main()
