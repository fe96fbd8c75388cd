"""Collects the records of a partition into batches, for a consumer with `batch_wait`."""

import time
from collections import deque
from typing import NamedTuple

from .message import Record

_MAX_BYTES = 16 << 20
"""A batch of this size counts as full, which bounds the memory of a partition."""


class Chunk(NamedTuple):
    """Consecutive records of a partition that were polled together."""

    records: list[Record]
    size: int
    arrived: float


class OpenBatch:
    """Records that wait for more. They have left the buffer of the thread that polls, which thus keeps fetching."""

    def __init__(self, limit: int, wait: float) -> None:
        self._limit, self._wait = limit, wait
        self.records: list[Record] = []
        self._size = 0
        self.due = 0.0
        """When its records are passed on, even if it is not full."""
        self.arrived = 0.0
        """When its last record was polled."""

    def fill(self, chunks: deque[Chunk], *, may_wait: bool) -> list[Record]:
        """Takes records from `chunks`. Returns those of all full batches, or else those that are due."""
        while chunks and len(self.records) < self._limit and self._size < _MAX_BYTES:
            records, size, self.arrived = chunks.popleft()
            if not self.records:
                self.due = self.arrived + self._wait
            self.records += records
            self._size += size
        count = len(self.records) // self._limit * self._limit
        if not count and may_wait and self._size < _MAX_BYTES and time.monotonic() < self.due:
            return []
        ready = self.records[: count or None]
        # All remaining records are from the last chunk.
        del self.records[: len(ready)]
        self._size = sum(map(len, self.records))
        self.due = self.arrived + self._wait
        return ready
