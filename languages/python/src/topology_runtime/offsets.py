"""Reads and stores the offsets of the consumer group, each with the id of its topic.

Brokers delete the offsets of a deleted topic, but accept a late commit for a new topic of the same name. That offset
would skip records, so it is treated as missing. The metadata has the format of Rust services: the hash of the id, and
a hash of the cluster, the topic and the offset, which no longer matches if a tool has copied the metadata.
"""

import re
import time
from collections.abc import Iterable, Sequence

from confluent_kafka import OFFSET_END, Consumer, KafkaError, KafkaException, TopicPartition

from .cluster import REQUEST_TIMEOUT, Cluster, reason_of
from .logs import log
from .partition import Partition
from .process import Process

_GROUP_HAS_MEMBERS = (KafkaError.UNKNOWN_MEMBER_ID, KafkaError.ILLEGAL_GENERATION, KafkaError.REBALANCE_IN_PROGRESS)
_RENEW_INTERVAL = 3600.0
_HASHES = re.compile(r" topic1=([0-9a-f]{8}):([0-9a-f]{8})")


class Offsets:
    """Only the thread that polls uses this. The methods that make a request raise `KafkaException`."""

    def __init__(self, process: Process, cluster: Cluster) -> None:
        self._process, self._cluster = process, cluster
        self._committed: dict[tuple[str, int], int] = {}
        self._renewed_at = time.monotonic()

    def resume(self, consumer: Consumer, assigned: Sequence[TopicPartition]) -> list[Partition]:
        """The assigned partitions, at their committed offsets."""
        partitions = []
        for found in self._fetch(consumer, assigned):
            topic, number, topic_id = found.topic, found.partition, self._cluster.topic_ids[found.topic]
            self._committed[topic, number] = found.offset
            hashes = _HASHES.search(_metadata_of(found))
            offset = found.offset if found.offset >= 0 else None
            if hashes and topic_id and hashes[2] == self._scope(topic, found.offset) and hashes[1] != _hash(topic_id):
                log.warning("the committed offset of %s[%d] belongs to a deleted topic, and is ignored", topic, number)
                offset = None
            partitions.append(Partition(topic, number, offset, topic_id))
        return partitions

    def store(self, consumer: Consumer, partitions: Iterable[Partition]) -> None:
        """Makes the positions part of the next commit."""
        offsets = [self._entry(it.topic, it.number, it.position or 0, it.topic_id) for it in partitions]
        # On its own, librdkafka commits only offsets that are higher than the last.
        lower = [it for it in offsets if it.offset <= self._committed.get((it.topic, it.partition), -1)]
        try:
            if offsets:
                consumer.store_offsets(offsets=offsets)
            if lower:
                consumer.commit(offsets=lower, asynchronous=True)
        except KafkaException as error:
            log.debug("cannot store offsets, so their records will be processed again: %s", reason_of(error))

    def renew(self, consumer: Consumer, partitions: Iterable[Partition]) -> None:
        """Commits all positions again at intervals: some brokers expire an old offset even in an active group."""
        if time.monotonic() - self._renewed_at > _RENEW_INTERVAL:
            self._renewed_at = time.monotonic()
            self.store(consumer, [it for it in partitions if it.position is not None])

    def on_commit(self, error: KafkaError | None, partitions: list[TopicPartition]) -> None:
        if error is None:
            self._committed |= {(it.topic, it.partition): it.offset for it in partitions if _has_offset(it)}
        error = error or next((partition.error for partition in partitions if partition.error), None)
        if error is not None and error.code() != KafkaError._NO_OFFSET:
            self._process.metrics.commits_failed += 1
            self._process.status.last_error = f"cannot commit offsets: {error.str()}"
            log.warning("%s", self._process.status.last_error)

    def commit_ends(self, consumer: Consumer, partitions: Sequence[TopicPartition]) -> None:
        """Commits the end of each topic that the group has never read.

        With `auto.offset.reset=latest`, a member would skip records if it restarted before its first commit.
        """
        committed = self._fetch(consumer, partitions)
        known = {partition.topic for partition in committed if partition.offset >= 0}
        unread = [it for it in committed if it.topic not in known]
        if not unread:
            return
        found = require_log_offsets(consumer, unread, OFFSET_END)
        ends = [self._entry(it.topic, it.partition, it.offset, self._cluster.topic_ids[it.topic]) for it in found]
        try:
            _raise_errors(consumer.commit(offsets=ends, asynchronous=False))
        except KafkaException as error:
            # The first member of the group has committed the offsets.
            if error.args[0].code() in _GROUP_HAS_MEMBERS:
                return
            raise
        log.warning(
            "no committed offset in %s: starting at the end (`start: latest`) and skipping earlier records. If the "
            "group has run before, its offsets have expired (`offsets.retention.minutes`)",
            ", ".join(sorted({partition.topic for partition in ends})),
        )

    def _fetch(self, consumer: Consumer, partitions: Sequence[TopicPartition]) -> list[TopicPartition]:
        found = consumer.committed([TopicPartition(it.topic, it.partition) for it in partitions], REQUEST_TIMEOUT)
        _raise_errors(found)
        return found

    def _entry(self, topic: str, number: int, offset: int, topic_id: bytes) -> TopicPartition:
        if not topic_id:
            return TopicPartition(topic, number, offset)
        # The last space separates the hashes from the zero byte that `confluent_kafka` appends.
        metadata = f" changelogs1= topic1={_hash(topic_id)}:{self._scope(topic, offset)} "
        return TopicPartition(topic, number, offset, metadata)

    def _scope(self, topic: str, offset: int) -> str:
        return _hash(f"{self._cluster.id} {topic} {offset}".encode())


def log_offsets(consumer: Consumer, partitions: Sequence[Partition], which: int) -> dict[Partition, int]:
    """Requests the `OFFSET_BEGINNING` or `OFFSET_END` of partitions, and omits those without a quick answer."""
    by_name = {(it.topic, it.number): it for it in partitions}
    try:
        found = consumer.offsets_for_times([TopicPartition(*it, which) for it in by_name], 1.0) if by_name else []
    except KafkaException:
        return {}
    return {by_name[it.topic, it.partition]: it.offset for it in found if _has_offset(it)}


def require_log_offsets(consumer: Consumer, partitions: Sequence[TopicPartition], which: int) -> list[TopicPartition]:
    """As `log_offsets`, but raises `KafkaException` unless all are known."""
    request = [TopicPartition(it.topic, it.partition, which) for it in partitions]
    found = consumer.offsets_for_times(request, REQUEST_TIMEOUT)
    _raise_errors(found)
    if not all(map(_has_offset, found)):
        raise KafkaException(KafkaError(KafkaError.LEADER_NOT_AVAILABLE))
    return found


def _metadata_of(committed: TopicPartition) -> str:
    """Arbitrary bytes can follow the text of another client, because `confluent_kafka` reads up to a zero byte."""
    try:
        return committed.metadata or ""
    except UnicodeDecodeError as error:
        return error.object.decode(errors="replace")


def _hash(content: bytes) -> str:
    """FNV-1a."""
    value = 0x811C_9DC5
    for byte in content:
        value = (value ^ byte) * 0x0100_0193 & 0xFFFF_FFFF
    return f"{value:08x}"


def _has_offset(partition: TopicPartition) -> bool:
    return partition.error is None and partition.offset >= 0


def _raise_errors(partitions: list[TopicPartition]) -> None:
    for partition in partitions:
        if partition.error is not None:
            raise KafkaException(partition.error)
