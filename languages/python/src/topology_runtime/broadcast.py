"""The offsets of a broadcast consumer, which assigns itself all partitions and commits nothing.

librdkafka assigns partitions only with a `group.id`, and looks up the coordinator of that group. It never joins.
"""

from collections.abc import Collection, Iterable, Sequence

from confluent_kafka import OFFSET_BEGINNING, OFFSET_END, Consumer, TopicPartition

from .cluster import Cluster
from .logs import log
from .offsets import Offsets, log_offsets, require_log_offsets
from .partition import Partition
from .process import Process


class LocalOffsets(Offsets):
    """Holds the positions in memory, so that a client which replaces another continues where that has stopped."""

    def __init__(self, process: Process, cluster: Cluster) -> None:
        super().__init__(process, cluster)
        self._positions: dict[tuple[str, int, bytes], int] = {}
        """By topic, partition and topic id."""
        self._backlog: dict[tuple[str, int], int] = {}
        """The end offsets at the start, of the partitions that have not reached them."""
        self._first_ids: dict[str, bytes] = {}

    def begin(self, consumer: Consumer, partitions: Sequence[TopicPartition], *, is_at_end: bool) -> None:
        """Sets the first positions of the partitions that exist at the start."""
        self._first_ids = self._cluster.topic_ids.copy()
        ends = require_log_offsets(consumer, partitions, OFFSET_END)
        starts = ends if is_at_end else require_log_offsets(consumer, partitions, OFFSET_BEGINNING)
        self._positions = {(it.topic, it.partition, self._first_ids[it.topic]): it.offset for it in starts}
        self._backlog = {(it.topic, it.partition): it.offset for it in ends}
        self._process.status.waits("backlog", "catching up", is_expected=True)

    def unassigned(self, assigned: Collection[tuple[str | None, int | None]]) -> list[TopicPartition]:
        counts = self._cluster.partition_counts
        existing = ((topic, number) for topic, count in counts.items() for number in range(count))
        return [TopicPartition(*it) for it in existing if it not in assigned]

    def resume(self, consumer: Consumer, assigned: Sequence[TopicPartition]) -> list[Partition]:
        """A new partition begins at offset 0, so that a record which has already expired is a gap."""
        partitions = []
        for it in assigned:
            topic_id = self._cluster.topic_ids[it.topic]
            # Brokers that gain ids give one to each topic, which is no recreation.
            earlier = self._positions.pop((it.topic, it.partition, b""), 0)
            position = self._positions.setdefault((it.topic, it.partition, topic_id), earlier)
            partitions.append(Partition(it.topic, it.partition, position, topic_id))
        return partitions

    def store(self, consumer: Consumer, partitions: Iterable[Partition]) -> None:
        for it in partitions:
            self._positions[it.topic, it.number, it.topic_id] = it.position or 0

    def renew(self, consumer: Consumer, partitions: Iterable[Partition]) -> None:
        """Lowers the offsets of the backlog that a truncated or recreated topic no longer has."""
        behind = [it for it in partitions if (it.topic, it.number) in self._backlog]
        for it, end in log_offsets(consumer, behind, OFFSET_END).items():
            self._backlog[it.topic, it.number] = min(end, self._backlog[it.topic, it.number])
        for topic, number in [*self._backlog]:
            is_recreated = self._first_ids[topic] not in (b"", self._cluster.topic_ids[topic])
            if is_recreated and number >= self._cluster.partition_counts.get(topic, number + 1):
                self._backlog[topic, number] = 0

    def report(self, partitions: Iterable[Partition]) -> None:
        """Removes the partitions that have caught up, and updates the readiness."""
        if not self._backlog:
            return
        positions = {(it.topic, it.number): it.position or 0 for it in partitions}
        self._backlog = {key: end for key, end in self._backlog.items() if positions.get(key, 0) < end}
        if self._backlog:
            (topic, number), end = min(self._backlog.items())
            reason = f"catching up with {topic}[{number}] to offset {end}"
            self._process.status.waits("backlog", reason, is_expected=True)
        else:
            self._process.status.met("backlog")
            log.info("caught up")
