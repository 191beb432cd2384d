"""The careless operator of a random story, and the rule that each command must keep.

The operator never works out which builds need each other, and only follows what qvtctl prints.

The rule: if calls worked before a command, and it exits with 0 and without a warning, calls still work.
Most warnings and refusals announce no outage, so the rule applies after them too. Only these calls may fail:

- all calls, from a rollback that has warned of a missing version until the operator has released that version;
- calls that a broken build answers, until its release ends, or longer if the release rejects it and warns that it stays;
- the one call that a caller has open when a silo is killed.
"""

import collections
import contextlib
import re

from imports import harness, until
from programs import RELEASE_PATIENCE_S
from random_stage import TYPES, RandomStage
from stage import ENOUGH_CALLS, REFUSED, ROLLED_BACK

MISSING_VERSION = re.compile(r'asks? for "(\w+)" ([\d.]+), which no silo can serve')
SILENT_BESIDE_A_NEEDED_BUILD = re.compile("will stay after the rollout.*is silent at build", re.DOTALL)
FINDS_COUNT_S = 600

# A build calls at most two types. The release of the second may stop the version that the first release has brought back.
MAX_REFUSALS = 3


class Operator(RandomStage):
    def setUp(self):
        super().setUp()
        self.broken_build = None
        self.expects_outage = False
        self.untested_builds = []
        self.kills = 0  # since the last check of the calls
        self.judged = collections.Counter()  # how many answers of each caller were checked

    # --- commands

    def command(self, *words, codes=(0,)):
        """Runs qvtctl, and returns the finished process. The calls are checked after the next release or act."""
        done = self.run_qvtctl(*words)
        self.note_result(" ".join(words), done.returncode, done.stdout)
        self.assertIn(done.returncode, codes, done.stdout)
        return done

    def note_result(self, command, code, output):
        self.note(f"  qvtctl {command}: exit code {code}")
        for line in output.splitlines():
            if line.startswith("qvtctl:"):
                self.note(f"    {line.partition('. ')[0]}")

    def ship(self, build, *flags, meanwhile=None, may_be_refused=False):
        """Releases the build, and checks the calls. Returns the exit code and the output."""
        release = self.begin_release(build.service, build.name, *flags)
        if meanwhile:
            meanwhile()
        code = self.wait_for(release)
        self.note_result(" ".join(["release", str(build), *flags]), code, release.output)
        if "it is untested" in release.output:
            self.untested_builds.append(build)

        if build is self.broken_build:
            release.end(0, ROLLED_BACK)
        elif may_be_refused and MISSING_VERSION.search(release.output):
            release.end(0, *self.codes_for_a_missing_version(build))
        else:
            release.end(0)

        # A rejected build keeps the callers that no trusted build can serve. Their calls fail until the fault ends.
        if code != ROLLED_BACK or f"warning: build {build.name} keeps running" not in release.output:
            self.check_calls()
        return code, release.output

    def codes_for_a_missing_version(self, build):
        """After a rollback, an untested build may take its steps again. The guard then rejects it for the missing version."""
        if self.expects_outage and build in self.untested_builds:
            return REFUSED, ROLLED_BACK
        return (REFUSED,)

    def wait_for(self, release):
        """Returns the exit code.

        After a revert, the callers of the new version may be idle while an old build serves the busy ones. The rollout
        then waits for answers until the earlier finds of the idle callers no longer count.
        """
        until(lambda: not release.runs() or SILENT_BESIDE_A_NEEDED_BUILD.search(release.output), RELEASE_PATIENCE_S,
              f"the end of {release.name}")
        return release.wait(FINDS_COUNT_S + harness.PATIENCE_S)

    def go_back_to(self, build):
        """Releases an earlier build. If qvtctl names a missing version, the operator releases that version first."""
        for _ in range(MAX_REFUSALS + 1):
            code, output = self.ship(build, may_be_refused=True)
            if code == 0:
                return

            self.bring_back(*MISSING_VERSION.search(output).groups())
            if code == ROLLED_BACK:
                self.command("rollout", "start", build.service, build.name)
        self.fail(f"the advice of qvtctl does not lead back to {build}")

    def bring_back(self, actor_type, version):
        """If the tracker trusts no build with this version any more, the operator makes a new one."""
        service = next(service for service in self.shape if TYPES[service] == actor_type)
        builds = [build for build in self.builds[service].values() if str(build.version) == version]
        proven = [build for build in self.proven(service) if build in builds]
        if proven:
            self.go_back_to(proven[0])
        else:
            self.ship(self.make_build(service, builds[0].version))

    # --- the rule

    @contextlib.contextmanager
    def broken(self, build):
        """Each call of the build fails within this block."""
        fault = self.fault_file(build.service, build.name)
        fault.touch()
        self.broken_build = build
        yield
        fault.unlink()
        self.check_calls()
        self.broken_build = None

    @contextlib.contextmanager
    def announced_outage(self):
        """Any call may fail within this block."""
        self.expects_outage = True
        yield
        self.expects_outage = False
        for caller in self.all_callers():
            self.take_answers(caller)

    def all_callers(self):
        return self.callers + self.running_jobs()

    def take_answers(self, caller):
        """The answers that no check has seen yet."""
        answers = caller.answers()[self.judged[caller.name] :]
        self.judged[caller.name] += len(answers)
        return answers

    def check_calls(self):
        """Calls work now, and no call has failed without an excuse since the last check."""
        self.until_stopped_silos_end()
        if self.expects_outage:
            return

        for caller in self.all_callers():
            # The guard cannot find a fault that only a quiet caller would meet.
            if caller.is_busy or not self.broken_build:
                self.check_calls_of(caller)
        self.kills = 0

    def check_calls_of(self, caller):
        failures = count_failures(caller.next_answers(ENOUGH_CALLS))
        self.assertFalse(failures, f"the calls of {caller.name} no longer work")

        failures = count_failures(self.take_answers(caller))
        failures -= collections.Counter({"lost NO_ANSWER": self.kills})
        if self.broken_build:
            failures = {answer: count for answer, count in failures.items() if not answer.startswith("bad")}
        self.assertFalse(failures, f"calls of {caller.name} have failed for a while")


def count_failures(answers):
    return collections.Counter(answer for answer in answers if not answer.startswith("ok"))
