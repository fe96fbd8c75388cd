"""Observes the assigned partitions for `/ready` and `/metrics`: stuck handlers, stalls and lag."""

import time
from collections.abc import Collection, Mapping
from typing import Any

from .logs import log
from .message import offset_of
from .partition import Partition
from .process import Process
from .status import Stuck

_INTERVAL = 0.25


class Progress:
    def __init__(self, process: Process) -> None:
        self._process = process
        self._checked_at = 0.0

    def check(self, partitions: Collection[Partition]) -> None:
        now, status = time.monotonic(), self._process.status
        if now - self._checked_at < _INTERVAL:
            return
        self._checked_at = now
        status.set_stalls("handlers", {stall: stall for partition in partitions if (stall := partition.stall)})
        stuck = [
            Stuck(partition.topic, partition.number, offset_of(segment.current), int(now - since))
            for partition in partitions
            for segment in partition.segments.copy()
            if (since := segment.since) is not None and now - since > self._process.config.stuck_after
        ]
        for record in stuck:
            if all(record[:3] != known[:3] for known in status.stuck):
                log.warning("%s; to time out its handler, set the consumer's `deadline`", record)
        status.stuck = stuck

    def measure_lag(
        self, partitions: Collection[Partition], statistics: dict[str, Any], ends: Mapping[Partition, int]
    ) -> None:
        """`statistics` are librdkafka's, and `ends` are those of the partitions that it does not fetch."""
        lags = {}
        for partition in partitions:
            found = partition.entry_in(statistics)
            if not found or found["ls_offset"] < 0:
                continue
            end = ends.get(partition, found["ls_offset"])
            is_idle = not (partition.chunks or partition.is_busy or partition.segments or found["fetchq_cnt"])
            # The last offsets may be transaction markers, which no handler sees.
            position = max(partition.position or 0, found["lo_offset"], found["next_offset"] if is_idle else 0)
            records = max(end - position, 0)
            age = time.time() - partition.record_time / 1000 if records and partition.record_time else 0
            lags[partition.topic, partition.number] = (records, max(age, 0))
        self._process.metrics.lag = lags
