"""Calls and counting with gRPC, both with threads and with grpc.aio.

A caller uses LedgerStub(qvt.grpc.channel(service)), and a server uses grpc.server(pool, interceptors=[Counter()]).
"""

from ._channel import Channel, channel
from ._counter import Counter
from ._not_run import NotRun

__all__ = ["Channel", "Counter", "NotRun", "channel"]
