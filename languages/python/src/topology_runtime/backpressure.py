"""Decides how many records to poll, so that those which wait for their handlers fit into one memory budget.

All partitions share librdkafka's queue, and pausing one discards its prefetched records. So a full consumer only polls
less, and pauses partitions when their records keep another partition waiting. The partitions that are not paused may
use a quarter of what the paused ones leave, so there is room for them however much a blocked partition has fetched.
Over the budget, each partition still gets its share, and at least one record.
"""

import time
from collections.abc import Collection, Iterator, Sequence

from confluent_kafka import OFFSET_END, Consumer, TopicPartition

from .message import Record
from .offsets import log_offsets
from .partition import MAX_RECORDS, Partition, memory_of

_READ_AHEAD_BYTES = 4 << 20
_FULL_TIMEOUT = 0.5
"""How long full buffers may keep the consumer from polling, and so from answering a rebalance."""
_BLOCKED_TIMEOUT = 0.05
"""The same once paused partitions hold half of the budget, because the waits for many blocked partitions add up."""


class Backpressure:
    """Only the thread that polls uses this."""

    def __init__(self, budget: int) -> None:
        self.has_backlog = False
        """Whether the last poll may have left records in the client's queue."""
        self._budget = budget
        self._record_size = 1 << 20
        self._poll_bytes: int | None = None
        """The exact limit of a poll, once there is no memory left for a wrong estimate of the record size."""
        self._polled_at = self._caught_up_at = time.monotonic()

    def room(self, consumer: Consumer, partitions: Collection[Partition]) -> int:
        """The number of records to poll now. Pauses and resumes partitions."""
        held = {it: it.memory() for it in partitions if it.chunks or it.taken}
        paused = sum(size for it, size in held.items() if it.is_paused)
        _resume(consumer, [it for it in partitions if it.is_paused and it not in held])
        active = {it: size for it, size in held.items() if not it.is_paused}
        used = sum(active.values())
        limit = max(self._budget - paused, self._budget // max(len(partitions), 1)) // 4
        self._poll_bytes = limit - used if paused >= 2 * self._budget else None
        timeout = _FULL_TIMEOUT if paused < self._budget // 2 else _BLOCKED_TIMEOUT
        now = time.monotonic()
        if not _is_one_poll_ahead(active):
            self._caught_up_at = now
        elif now - self._caught_up_at < timeout:
            return 0
        if used < limit:
            return min(max(limit // 8 // self._record_size, 1), MAX_RECORDS)
        if now - self._polled_at < timeout:
            return 0
        # A worker that has not even begun these partitions has no use for another.
        is_worker_free = all(it.taken for it in active)
        if used > limit * 1.5 or (is_worker_free and _has_lag(consumer, [it for it in partitions if it not in held])):
            set_paused(consumer, [it for it, size in active.items() if size * len(active) >= used], is_paused=True)
        return 1

    def poll(self, consumer: Consumer, room: int) -> Iterator[list[Record]]:
        """Polls up to `room` records. Each part must be distributed before the next, which may follow a rebalance."""
        step, left = (room, 0) if self._poll_bytes is None else (1, self._poll_bytes)
        for _ in range(room // step):
            records = consumer.consume(step, 0)
            self._polled_at, self.has_backlog = time.monotonic(), len(records) == step
            if records:
                size = memory_of(records)
                self._record_size, left = size // len(records), left - size
                yield records
            if left <= 0 or not self.has_backlog:
                return


def set_paused(consumer: Consumer, partitions: Sequence[Partition], *, is_paused: bool) -> None:
    if partitions:
        change = consumer.pause if is_paused else consumer.resume
        change([TopicPartition(it.topic, it.number) for it in partitions])
        for partition in partitions:
            partition.is_paused = is_paused


def _resume(consumer: Consumer, partitions: Sequence[Partition]) -> None:
    set_paused(consumer, partitions, is_paused=False)
    for partition in partitions:
        # Before 2.13.2, confluent-kafka counts the end of a partition as a record, and would resume after that offset.
        if partition.expected is not None and partition.failed_offset == partition.expected:
            consumer.seek(TopicPartition(partition.topic, partition.number, partition.expected))


def _is_one_poll_ahead(partitions: Collection[Partition]) -> bool:
    """That is enough for fast handlers. For slow ones, polling on reaches the records of the other partitions."""
    chunks = [chunk for partition in partitions for chunk in partition.chunks.copy()]
    return sum(len(it.records) for it in chunks) >= MAX_RECORDS or sum(it.size for it in chunks) >= _READ_AHEAD_BYTES


def _has_lag(consumer: Consumer, partitions: Sequence[Partition]) -> bool:
    """Whether one of them may have records that were not polled."""
    ends = log_offsets(consumer, partitions, OFFSET_END)
    return any(it not in ends or ends[it] > (it.expected or 0) for it in partitions)
