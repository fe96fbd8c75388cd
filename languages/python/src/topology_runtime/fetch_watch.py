"""Detects partitions whose fetches keep failing.

The client retries such errors without reporting them, and learns the end of a partition only from a successful fetch.
So the ends are requested separately.
"""

import time
from collections.abc import Collection
from typing import Any

from confluent_kafka import OFFSET_END, Consumer

from .offsets import log_offsets
from .partition import Partition
from .status import Status

_INTERVAL = 10.0


class FetchWatch:
    def __init__(self, status: Status) -> None:
        self._status = status
        self._checked_at = time.monotonic()
        self._next: dict[Partition, int] = {}
        """The fetch position of each partition that has not moved since the last check."""
        self._behind: set[Partition] = set()
        self._stalled: set[Partition] = set()

    def check(self, consumer: Consumer, fetching: Collection[Partition], statistics: dict[str, Any]) -> None:
        """Makes the service unready while one of these partitions, which have room for records, is stalled."""
        positions = {it: max(it.entry_in(statistics).get("next_offset", 0), 0) for it in fetching}
        self._next = dict(self._next.items() & positions.items())
        self._stalled &= self._next.keys()
        if time.monotonic() - self._checked_at >= _INTERVAL:
            self._stalled = self._behind & self._next.keys()
            ends = log_offsets(consumer, [*self._next], OFFSET_END)
            self._behind = {it for it, end in ends.items() if positions[it] < end}
            self._next, self._checked_at = positions, time.monotonic()
        if self._stalled:
            first = min(f"{it.topic}[{it.number}]" for it in self._stalled)
            self._status.waits("fetch", f"{first} has new records, but its fetches have failed for {_INTERVAL:g}s")
        else:
            self._status.met("fetch")
