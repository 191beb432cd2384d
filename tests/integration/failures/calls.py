"""What callers record about their calls."""

import enum
from dataclasses import dataclass


class Result(enum.Enum):
    ANSWERED = enum.auto()
    FAILED = enum.auto()  # the caller got an error, or no whole answer in time
    LOST_BY_NETWORK = enum.auto()  # the request reached no silo, and the caller waited for an answer
    REPEATED = enum.auto()  # the attempt failed, and the caller tried again
    CANCELLED = enum.auto()  # the caller no longer wanted the answer


@dataclass(frozen=True)
class Call:
    request: str
    result: Result
    silo: str = ""  # a caller behind the proxy knows only the build of its page
    actor: str = ""

    @property
    def is_lost(self):
        return self.result in (Result.FAILED, Result.LOST_BY_NETWORK)


@dataclass(frozen=True)
class Evidence:
    """Calls that show that a scene has happened. The texts are prefixes, so an empty one matches each call."""

    result: Result | None = None  # None: any
    request: str = ""
    silo: str = ""
    actor: str = ""
    at_least: int = 1

    def matches(self, call):
        return (self.result in (None, call.result) and call.request.startswith(self.request)
                and call.silo.startswith(self.silo) and call.actor.startswith(self.actor))
