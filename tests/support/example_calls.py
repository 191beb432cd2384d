"""Checks that a silo of examples/ reports the one call that it serves."""

import harness


def begin_to_count(server: harness.Server) -> None:
    """Starts a rollout, because its status shows the calls of the examples' version."""
    harness.qvtctl("rollout", "start", "OrderActor", "3.0.0", "--from", "2.1.0", server=server, check=True, timeout_s=None)


def expect_one_call(server: harness.Server) -> None:
    def counted() -> tuple[int, int]:
        request = harness.messages().GetRolloutRequest(actor_type="OrderActor")
        calls = server.stub().GetRollout(request, timeout=harness.PATIENCE_S).progress.comparisons[0].current
        return calls.calls, calls.failed

    harness.until(lambda: counted() == (1, 0), what="one good call")
