"""Reads the changes of a tracker over gRPC."""

import queue

from imports import harness


class Watch:
    """A Watch over gRPC; `kinds` are those that it names."""

    def __init__(self, server, kinds=(), types=()):
        self.messages = harness.messages()
        self.requests = queue.Queue()
        self.requests.put(self.messages.WatchRequest(record_kinds=kinds, actor_types=types))
        self.call = server.stub().Watch(iter(self.requests.get, None), timeout=harness.PATIENCE_S)

    def next(self, event):
        """Skips messages without this event."""
        return next(message for message in self.call if message.WhichOneof("event") == event)

    def close(self):
        self.requests.put(None)
        self.call.cancel()
