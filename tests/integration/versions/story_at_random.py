"""Random stories. A seed chooses a cluster (random_stage.py) and acts (random_acts.py). random_operator.py has the rule.

After each act, the operator types a command that may be a mistake (random_mistakes.py).
The seed fixes all choices, but not the timing. The name of a test ends with its seed.
"""

import random
import sys

from imports import harness
from random_acts import ACTS
from random_operator import MISSING_VERSION, Operator
from random_mistakes import Mistakes
from random_stage import TYPES, Version
from stage import ROLLED_BACK

DRAWN_SEEDS, DRAWN_ACTS = 30, 12


class RandomStory(Operator):
    @property
    def seed(self):
        return int(self.id().rpartition("_")[2])

    def play(self, acts):
        mistakes = Mistakes(self)
        for service in self.shape:
            self.ship(self.make_build(service, Version(1, 0, 0)))
            self.until_serving(service)
        self.start_caller("user", "Front", every_ms=50)
        self.check_calls()

        for number in range(1, acts + 1):
            # Each act has its own dice, so that the timing of one act cannot change the choice of the next.
            dice = random.Random(f"{self.seed}/{number}")
            act, service = dice.choice(ACTS), dice.choice(list(self.shape))
            self.note(f"act {number}: {act.__name__}, {service}")
            act(self, dice, service)
            self.check_calls()
            mistakes.play(random.Random(f"{self.seed}/{number}/slip"))

        self.move_all_callers_on()
        for service in self.shape:
            self.assertEqual([self.current(service)], self.running_builds(service), "an old build stays without a caller")

    def move_all_callers_on(self):
        self.note("all callers move on")
        for job in self.running_jobs():
            job.stop()

        for service, callees in self.shape.items():
            build = self.current(service)
            if any(build.wants[TYPES[callee]] != self.current(callee).version for callee in callees):
                self.ship(self.make_build(service, build.version))

        for service in reversed(self.shape):
            if len(self.running_builds(service)) > 1:
                self.ship(self.current(service))

    def print_logs(self, members):
        super().print_logs(members)
        print(f"--- the story of seed {self.seed}", *self.journal, sep="\n", file=sys.stderr)
        print(f"To play it again: QVT_SEED={self.seed} QVT_BIN_DIR={harness.BIN_DIR} "
              f"tests/integration/versions/play.py '{self.id()}$'", file=sys.stderr)


class Main(RandomStory):
    """Each of these seeds soon reaches a command that could make all calls fail.

    A new act changes what a seed plays. Then choose seeds with the mode STRICT and two services.
    Their first acts must be upgrade_and_go_back, and release_a_broken_build of orders.
    """

    def assert_played(self, pattern):
        self.assertRegex("\n".join(self.journal), pattern, "the seed no longer plays what it was chosen for")

    def test_a_revert_without_its_callee_on_sqlite_with_seed_1326(self):
        self.play(acts=1)
        self.assert_played(MISSING_VERSION)

    def test_a_wider_mode_for_a_broken_build_on_redis_with_seed_1185(self):
        self.play(acts=1)
        self.assert_played(rf"policy set .*\n.* release .* exit code {ROLLED_BACK}")


class Drawn(RandomStory):
    """It has a test for $QVT_SEED, and for each of the next seeds."""


first_seed = harness.seed()
for seed in range(first_seed, first_seed + DRAWN_SEEDS):
    setattr(Drawn, f"test_seed_{seed}", lambda story: story.play(DRAWN_ACTS))
