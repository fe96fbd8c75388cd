"""The state of an assigned partition, which the thread that polls shares with the one that runs handlers.

The first appends to `chunks` and removes from `segments`; the second does the opposite. That needs no lock.
"""

import time
from collections import deque
from collections.abc import Sequence
from typing import Any

from confluent_kafka import KafkaError

from .batch import Chunk, OpenBatch
from .logs import log
from .message import HeaderList, Record, offset_of
from .process import Process
from .sender import Outgoing, Sender

MAX_RECORDS = 2000
"""The most records that are polled, or taken for processing, at once."""

_RECORD_OVERHEAD = 300


class Segment:
    """Consecutive records of a partition that are being processed, and the acknowledgements of their output."""

    __slots__ = (
        "_is_suspect",
        "_needs_offset",
        "_partition",
        "_produced",
        "_sender",
        "acked",
        "current",
        "end",
        "sent",
        "since",
    )

    def __init__(self, process: Process, sender: Sender | None, partition: "Partition", first: Record) -> None:
        self._sender, self._produced = sender, process.metrics.produced
        self._partition, self._is_suspect = partition, offset_of(first) < partition.suspect_until
        self._needs_offset = sender is not None and sender.is_pipelined
        self.current = first
        """The handlers of all earlier records of the segment have returned."""
        self.end: int | None = None
        """The offset after the segment, once all its handlers have returned."""
        self.since: float | None = None
        """When the running handler was called, by `time.monotonic`."""
        self.sent = self.acked = 0

    def begin(self) -> None:
        """Notes the call of a handler."""
        self.since = time.monotonic()
        self._partition.is_batch_waiting = False

    def close(self, last: Record) -> None:
        self.end = offset_of(last) + 1
        self.since = None

    def send(self, record: Outgoing, timestamp: int, inherited: HeaderList | None) -> None:
        assert self._sender is not None
        if self._is_suspect:
            return self._sender.send_alone(record, timestamp, inherited)
        # It counts first, because another thread may serve the report before `send` returns.
        self.sent += 1
        try:
            self._sender.send(record, self.report, timestamp, inherited)
        except Exception:
            self.sent -= 1
            raise

    def report(self, error: KafkaError | None, record: Record) -> None:
        if error is None and not (self._needs_offset and record.offset() is None):
            self._produced[record.topic()] += 1
            self.acked += 1
        elif self._sender is not None:
            failure = self._sender.failure(error, record)
            if not (partition := self._partition).has_unwritten_output:
                position = f"{partition.topic}[{partition.number}]"
                log.warning("%s; the uncommitted records of %s will be processed again", failure, position)
            partition.has_unwritten_output = True


class Partition:
    def __init__(self, topic: str, number: int, committed: int | None = None, topic_id: bytes = b"") -> None:
        self.topic, self.number, self.topic_id = topic, number, topic_id
        self.chunks: deque[Chunk] = deque()
        self.taken = 0
        """The memory of the records that were taken last."""
        self.segments: deque[Segment] = deque()
        self.position = committed
        """All earlier records are processed and their output is acknowledged."""
        self.expected = committed
        """The offset after the last one that was polled or skipped."""
        self.vacant = range(0)
        """The offsets that were skipped last."""
        self.failed_offset: int | None = None
        """The offset of the last fetch error, which older versions of librdkafka count as consumed."""
        self.arrived = time.monotonic()
        """When the records that were taken last were polled."""
        self.record_time: int | None = None
        """The timestamp of the first record that was taken last."""
        self.is_busy = False
        """Whether records were taken that are not in a segment yet."""
        self.has_unwritten_output = False
        """If so, it must be read again. A broker refuses a whole batch, so another record may be at fault."""
        self.suspect_until = 0
        """Each output of an earlier offset is sent alone, so that its failure is that of its own record."""
        self.batch: OpenBatch | None = None
        self.is_batch_waiting = False
        """Whether `batch_wait` has kept records from their handler, which gets them even if the partition is halted."""
        self.is_halted = False
        self.is_abandoned = False
        """Whether its offset will not be stored again, so that a waiting batch is dropped."""
        self.is_paused = False
        self.stall: str | None = None
        """Why it makes no progress."""

    def take(self) -> list[Record]:
        """Removes the next records, if there are any."""
        records: list[Record] = []
        while self.chunks and len(records) < MAX_RECORDS and not self.is_halted:
            self.is_busy = True
            chunk = self.chunks.popleft()
            records += chunk.records
            self.arrived = chunk.arrived
        self.is_busy = bool(records)
        return records

    def take_batches(self, limit: int, wait: float, *, is_stopping: bool) -> list[Record]:
        """As `take`, but keeps the records of a batch that is neither full nor due."""
        batch = self.batch = self.batch or OpenBatch(limit, wait)
        self.is_busy = True
        records = batch.fill(self.chunks, may_wait=not (is_stopping or self.is_halted))
        self.arrived = batch.arrived
        if not records:
            self.is_busy = self.is_batch_waiting = bool(batch.records)
        return records

    def memory(self) -> int:
        """The memory of its unprocessed records, except those of a batch that waits for more."""
        return self.taken + sum(it.size + len(it.records) * _RECORD_OVERHEAD for it in self.chunks.copy())

    def batch_due(self) -> float | None:
        """When the records that `take_batches` has kept are due, if there are any."""
        return self.batch.due if self.batch and self.batch.records else None

    def owes_batch(self) -> bool:
        return self.is_batch_waiting and not self.is_abandoned

    def advance(self) -> bool:
        """Moves `position` over all complete records, and returns whether it has changed."""
        before = self.position
        while self.segments:
            segment = self.segments[0]
            # These are read before the counters, which then include the output of all records before them.
            end, current = segment.end, segment.current
            if segment.acked != segment.sent:
                break
            if end is None:
                self.position = offset_of(current)
                break
            self.position = end
            self.segments.popleft()
        if (self.position or 0) in self.vacant:
            self.position = self.vacant.stop
        return self.position != before

    def skip_to(self, offset: int) -> None:
        """Notes that there is no record from `expected` up to this offset."""
        start = self.expected or 0
        self.vacant = range(self.vacant.start if self.vacant.stop == start else start, offset)
        self.expected = offset

    def entry_in(self, statistics: dict[str, Any]) -> dict[str, int]:
        """Its part of librdkafka's statistics, which may be empty."""
        entries: dict[str, dict[str, int]] = statistics["topics"].get(self.topic, {}).get("partitions", {})
        return entries.get(str(self.number), {})

    def is_in_handler(self) -> bool:
        return any(segment.since is not None for segment in self.segments.copy())

    def is_unacknowledged(self) -> bool:
        return any(segment.acked != segment.sent for segment in self.segments.copy())


def memory_of(records: Sequence[Record]) -> int:
    return sum(map(len, records)) + len(records) * _RECORD_OVERHEAD
