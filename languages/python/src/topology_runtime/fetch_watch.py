"""Detects partitions whose fetches keep failing, or return a batch that cannot be decompressed.

The client retries failed fetches without reporting them, and learns the end of a partition only from a successful one.
So the ends are requested separately.
"""

import re
import time
from collections.abc import Collection
from typing import Any

from confluent_kafka import OFFSET_END, Consumer, KafkaError

from .offsets import log_offsets
from .partition import Partition
from .status import Status

_INTERVAL = 10.0
_DECOMPRESSION = re.compile(r"Decompression \(codec 0x(\w+)\)")
"""The codes of these errors differ between codecs, and have other uses too."""
_SKIP = "to skip its records, stop the service, and move its offset past the batch with `topology offsets reset`"
_CODECS = {"1": "gzip", "2": "snappy", "3": "lz4", "4": "zstd"}


class FetchWatch:
    def __init__(self, status: Status) -> None:
        self._status = status
        self._checked_at = time.monotonic()
        self._next: dict[Partition, int] = {}
        """The fetch position of each partition that has not moved since the last check."""
        self._behind: set[Partition] = set()
        self._stalled: set[Partition] = set()
        self._unreadable: dict[Partition, tuple[int, str]] = {}
        """The offset at which each of these partitions waits, and why."""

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
        cause = f"has new records, but its fetches have failed for {_INTERVAL:g}s"
        stalls = {it: f"{it.topic}[{it.number}] {cause}" for it in self._stalled if it not in self._unreadable}
        self._status.set_stalls("fetches", stalls)

    def note_error(self, partition: Partition, offset: int, error: KafkaError) -> bool:
        """Returns whether the error is about a batch that cannot be decompressed. The client keeps fetching that."""
        if (found := _DECOMPRESSION.match(error.str())) is None:
            return False
        codec = _CODECS.get(found[1], f"number {int(found[1], 16)}")
        if error.code() == KafkaError._NOT_IMPLEMENTED:
            cause = f"this build of librdkafka lacks the codec {codec}; install a `confluent-kafka` that has it"
        else:
            cause = f"its {codec} data is corrupt; {_SKIP}"
        problem = f"{partition.topic}[{partition.number}] has a batch at offset {offset} that cannot be decompressed"
        self._unreadable[partition] = (max(offset, partition.expected or 0), f"{problem}: {cause}")
        return True

    def check_batches(self, partitions: Collection[Partition]) -> None:
        """Makes the service unready until each of its partitions has passed the batch that `note_error` has seen."""
        unreadable = self._unreadable.items()
        self._unreadable = {it: at for it, at in unreadable if it in partitions and (it.expected or 0) <= at[0]}
        self._status.set_stalls("batches", {reason: reason for _, reason in self._unreadable.values()})
