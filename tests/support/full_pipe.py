"""A stderr whose reader has stalled."""

import contextlib
import os
import select
import unittest
from concurrent.futures import Future
from threading import Thread


class FullPipe:
    """A pipe without room for one more byte. Give `writer` to a program. Writes to it block."""

    def __init__(self, case: unittest.TestCase) -> None:
        reader, writer = os.pipe()
        self._reader = case.enterContext(open(reader, "rb", buffering=0))
        self.writer = case.enterContext(open(writer, "wb", buffering=0))

        self._filler_bytes = 0
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                self._filler_bytes += os.write(writer, b"#" * select.PIPE_BUF)
        os.set_blocking(writer, True)

    def read_again(self) -> "Future[str]":
        """Brings the reader back. When the programs have ended, the result is all that they have written."""
        text: Future[str] = Future()
        self.writer.close()
        Thread(target=lambda: text.set_result(self._reader.readall()[self._filler_bytes:].decode()), daemon=True).start()
        return text
