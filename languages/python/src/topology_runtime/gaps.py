"""Follows the offsets that have no record to process, and reports those that were deleted before they were read.

Compaction and transactions also leave offsets without records, so a jump is a gap only if it begins before the start of
the log. Transaction markers are committed, because their later deletion would look like a gap.
"""

from collections.abc import Collection, Iterable
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

from .errors import ServiceError
from .logs import log
from .message import Record, offset_of
from .offsets import log_offsets
from .partition import Partition
from .process import Process


class Gaps:
    """Only the thread that polls uses this, and only when it has distributed all earlier records."""

    def __init__(self, process: Process, *, is_broadcast: bool = False) -> None:
        self._process, self._is_broadcast = process, is_broadcast

    def admit(self, consumer: Consumer, partition: Partition, records: list[Record]) -> bool:
        """Notes polled records, and returns whether to process them."""
        expected = offset_of(records[0]) if partition.expected is None else partition.expected
        partition.expected = offset_of(records[-1]) + 1
        if offset_of(records[0]) < partition.vacant.stop:
            # The log was truncated, and these offsets have records now.
            partition.vacant = range(0)
        is_dense = partition.expected - expected == len(records)
        return is_dense or self._check(consumer, partition, expected, map(offset_of, records))

    def pass_markers(self, consumer: Consumer, partitions: Collection[Partition]) -> None:
        """The client's position includes the markers that it has dropped, and so the aborted records before them."""
        running = [it for it in partitions if not it.is_halted]
        positions = consumer.position([TopicPartition(it.topic, it.number) for it in running]) if running else []
        for partition, found in zip(running, positions, strict=True):
            expected, marker = partition.expected, found.offset - 1
            if marker < (expected or 0) or marker == partition.failed_offset:
                continue
            if expected is None or self._check(consumer, partition, expected, [marker]):
                partition.skip_to(found.offset)

    def pass_end(self, consumer: Consumer, partition: Partition, end: int) -> None:
        """The client has reached the end of a partition, whose last records compaction may have removed."""
        expected = partition.expected or 0
        if end > expected and self._check(consumer, partition, expected, [end]):
            partition.skip_to(end)

    def pass_deleted(self, consumer: Consumer, partitions: Collection[Partition], statistics: dict[str, Any]) -> None:
        """Moves partitions to the start of their logs, after `pass_markers`.

        Without an offset in an emptied partition, tools such as KEDA count all its former records as lag. The client's
        queue must have been emptied since `statistics`, because it may have had the deleted records.
        """
        starts = {it: it.entry_in(statistics).get("lo_offset", 0) for it in partitions if not it.is_halted}
        behind = [it for it, start in starts.items() if start > (it.expected or 0)]
        # The statistics may describe a deleted topic of the same name.
        for partition, confirmed in log_offsets(consumer, behind, OFFSET_BEGINNING).items():
            expected, start = partition.expected, min(starts[partition], confirmed)
            if start > (expected or 0) and (expected is None or self._report(partition, expected, start)):
                partition.skip_to(start)

    def _check(self, consumer: Consumer, partition: Partition, expected: int, offsets: Iterable[int]) -> bool:
        log_start = consumer.get_watermark_offsets(TopicPartition(partition.topic, partition.number), cached=True)[0]
        for offset in offsets:
            if expected >= log_start:
                break
            # A jump of one offset is a transaction marker between records that were deleted after their fetch.
            is_gap = offset > expected and not expected + 1 == offset < log_start
            if is_gap and not self._report(partition, expected, min(offset, log_start)):
                return False
            expected = offset + 1
        return True

    def _report(self, partition: Partition, start: int, end: int) -> bool:
        """Returns whether reading continues after the gap."""
        process, topic, number = self._process, partition.topic, partition.number
        process.metrics.topics[topic].lost += end - start
        what = f"offsets {start} to {end - 1} of {topic}[{number}] were deleted before they were read"
        process.status.last_error = what = f"{what}, by retention or by a request"
        if not process.config.stops_on_gap:
            log.warning("%s. Raise the topic's `retention`, or set TOPOLOGY_ON_GAP=stop to stop instead", what)
            return True
        reset = f"topology offsets reset {process.service.name} --topic {topic} --partition {number} --to earliest"
        remedy = "restart the service" if self._is_broadcast else f"run `{reset}`"
        help_ = f"TOPOLOGY_ON_GAP is `stop`. To continue without these records, {remedy}"
        partition.is_abandoned = partition.is_halted = True
        process.fail(ServiceError(f"{what}\n  help: {help_}"))
        return False
