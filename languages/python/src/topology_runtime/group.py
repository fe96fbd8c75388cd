"""The member of the consumer group: polls, answers rebalances and stores offsets.

It has its own thread, which runs no user code, so a slow handler does not cost the membership. librdkafka commits the
stored offsets every second, before a revocation completes, and when the consumer closes.
"""

import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

import confluent_kafka
from confluent_kafka import OFFSET_BEGINNING, KafkaException, TopicPartition

from .batch import Chunk
from .cluster import Cluster, reason_of
from .errors import Halted, ServiceError
from .logs import log
from .message import Record, offset_of
from .offsets import Offsets
from .partition import MAX_RECORDS, Partition
from .process import FLUSH_TIMEOUT, WORK_TIMEOUT, Process, backoff
from .progress import Progress
from .service import ConsumerService
from .workers import Worker

_POLL_TIMEOUT = 0.05
_MAX_BUFFERED_BYTES = 4 << 20
_FULL_TIMEOUT = 0.5
"""How long full buffers may keep the consumer from polling. Pausing a partition discards its prefetched records."""


class Member:
    def __init__(self, process: Process, service: ConsumerService, cluster: Cluster, worker: Worker) -> None:
        self._process, self._service, self._cluster, self._worker = process, service, cluster, worker
        self._progress = Progress(process)
        self._topics = [*worker.processor.routes, *worker.processor.delays]
        self._offsets = Offsets(process, cluster)
        self._full_since: float | None = None
        self._statistics: dict[str, Any] | None = None
        own = {"enable.auto.commit": True, "enable.auto.offset.store": False, "on_commit": self._offsets.on_commit}
        properties = {"auto.commit.interval.ms": 1000} | process.config.consumer(service.group) | own
        self._consumer = cluster.client(confluent_kafka.Consumer, properties, self._on_statistics)

    def join(self, partitions: dict[str, list[int]]) -> None:
        """Starts the threads. `partitions` are those of each topic."""
        self._cluster.await_topic_ids(self._topics)
        if self._service.start == "latest":
            sources = [TopicPartition(topic, it) for topic in self._worker.processor.routes for it in partitions[topic]]
            self._await(lambda: self._offsets.commit_ends(self._consumer, sources), "commit the initial offsets")
        self._process.status.waits("group", "joining the consumer group", is_expected=True)
        self._consumer.subscribe(self._topics, self._on_assign, self._on_revoke, self._on_lost)
        self._process.spawn("topics", self._watch_topics)
        self._process.spawn("consumer", self._run)

    def close_unjoined(self) -> None:
        """Releases the client after a startup that has not completed."""
        self._consumer.close()

    def _run(self) -> None:
        try:
            try:
                self._poll_until_stopped()
            except BaseException as error:
                self._process.fail(error)
            self._settle(self._worker.partitions.values(), self._process.stopping_since)
            self._worker.partitions = {}
            self._consumer.close()
        except BaseException as error:
            self._process.fail(error)
        finally:
            self._process.is_closed.set()

    def _poll_until_stopped(self) -> None:
        worker, has_backlog = self._worker, False
        while not self._process.stopping.is_set():
            worker.has_taken.clear()
            if self._is_full():
                worker.has_taken.wait(_POLL_TIMEOUT)
            else:
                # `consume` waits until it has all records that were asked for.
                if not has_backlog and (first := self._consumer.poll(_POLL_TIMEOUT)) is not None:
                    self._distribute([first])
                records = self._consumer.consume(MAX_RECORDS, 0)
                self._distribute(records)
                has_backlog = len(records) == MAX_RECORDS
                if any(partition.chunks for partition in worker.partitions.values()):
                    worker.wake()
            self._store(worker.partitions.values())
            for partition in worker.partitions.values():
                if partition.topic_id != self._cluster.topic_ids[partition.topic] or partition.has_unwritten_output:
                    self._rewind(partition)
            self._progress.check(worker.partitions.values())
            if self._statistics is not None:
                self._progress.measure_lag(worker.partitions.values(), self._statistics, self._end_of)
                self._statistics = None

    def _is_full(self) -> bool:
        """Whether to wait for the worker. Pauses the partitions that stay full, and resumes those that are empty."""
        partitions = self._worker.partitions.values()
        self._set_paused([it for it in partitions if it.is_paused and not it.chunks], is_paused=False)
        chunks = [chunk for partition in partitions if not partition.is_paused for chunk in partition.chunks.copy()]
        if sum(len(it.records) for it in chunks) < MAX_RECORDS and sum(it.size for it in chunks) < _MAX_BUFFERED_BYTES:
            self._full_since = None
            return False
        self._full_since = self._full_since or time.monotonic()
        if time.monotonic() - self._full_since < _FULL_TIMEOUT:
            return True
        self._set_paused([it for it in partitions if it.chunks and not it.is_paused], is_paused=True)
        self._full_since = None
        return False

    def _set_paused(self, partitions: list[Partition], *, is_paused: bool) -> None:
        if partitions:
            change = self._consumer.pause if is_paused else self._consumer.resume
            change([TopicPartition(it.topic, it.number) for it in partitions])
            for partition in partitions:
                partition.is_paused = is_paused

    def _distribute(self, records: list[Record]) -> None:
        runs: dict[tuple[str | None, int | None], list[Record]] = {}
        topic, number, run = None, None, []
        for record in records:
            if record.error() is not None:
                self._cluster.note_error(record.error())  # type: ignore[arg-type]
            elif record.partition() == number and record.topic() == topic:
                run.append(record)
            else:
                topic, number = record.topic(), record.partition()
                run = runs.setdefault((topic, number), [])
                run.append(record)
        for key, run in runs.items():
            partition = self._worker.partitions.get(key)
            if partition is not None and self._check_gaps(partition, run):
                partition.chunks.append(Chunk(run, sum(map(len, run)), time.monotonic()))

    def _check_gaps(self, partition: Partition, records: list[Record]) -> bool:
        """Reports offsets that were deleted before they were read, and returns whether to continue.

        Compaction and transactions also leave offsets without records, so a jump is a gap only if it begins before the
        start of the log.
        """
        expected = offset_of(records[0]) if partition.expected is None else partition.expected
        partition.expected = offset_of(records[-1]) + 1
        if partition.expected - expected == len(records):
            return True
        topic, number = partition.topic, partition.number
        log_start = self._consumer.get_watermark_offsets(TopicPartition(topic, number), cached=True)[0]
        for offset in map(offset_of, records):
            if expected >= log_start:
                break
            # A jump of one offset is a transaction marker between records that were deleted after their fetch.
            if offset > expected and not expected + 1 == offset < log_start:
                end = min(offset, log_start)
                self._process.metrics.topics[topic].lost += end - expected
                what = f"offsets {expected} to {end - 1} of {topic}[{number}] were deleted before they were read"
                self._process.status.last_error = what = f"{what}, by retention or by a request"
                if self._process.config.stops_on_gap:
                    reset = f"topology offsets reset {self._service.name} --topic {topic} --partition {number}"
                    help_ = f"TOPOLOGY_ON_GAP is `stop`. To continue without these records, run `{reset} --to earliest`"
                    partition.is_halted = True
                    self._process.fail(ServiceError(f"{what}\n  help: {help_}"))
                    return False
                log.warning("%s. Raise the topic's `retention`, or set TOPOLOGY_ON_GAP=stop to stop instead", what)
            expected = offset + 1
        return True

    def _store(self, partitions: Iterable[Partition]) -> None:
        if self._worker.processor.sender is not None:
            self._worker.processor.sender.serve_if_neglected()
        self._offsets.store(self._consumer, [partition for partition in partitions if partition.advance()])

    def _settle(self, partitions: Iterable[Partition], since: float) -> None:
        """Halts partitions, waits for their running handlers and their output, and stores their offsets."""
        process, sender, partitions = self._process, self._worker.processor.sender, list(partitions)
        self._halt(partitions)
        while time.monotonic() < since + WORK_TIMEOUT and not process.has_returned.is_set():
            if not any(partition.owes_batch() or partition.is_in_handler() for partition in partitions):
                break
            time.sleep(0.002)
            self._store(partitions)
        self._abandon(partitions)
        if sender is not None:
            while any(partition.is_unacknowledged() for partition in partitions) and len(sender):
                if time.monotonic() > min(since, process.stopping_since) + FLUSH_TIMEOUT:
                    break
                sender.serve(0.01)
            if process.stopping.is_set():
                sender.flush_for_shutdown()
        self._store(partitions)

    def _halt(self, partitions: Iterable[Partition]) -> None:
        for partition in partitions:
            partition.is_halted = True
        self._worker.wake()

    def _abandon(self, partitions: list[Partition]) -> None:
        for partition in partitions:
            partition.is_abandoned = True
        self._halt(partitions)

    def _on_assign(self, _: object, assigned: list[TopicPartition]) -> None:
        with suppress(Halted):
            if assigned:
                added = self._await(lambda: self._offsets.resume(self._consumer, assigned), "fetch the group's offsets")
                self._consumer.incremental_assign([_start_of(partition) for partition in added])
                self._worker.partitions = self._worker.partitions | {(it.topic, it.number): it for it in added}
        self._process.status.met("group")
        self._note_rebalance()

    def _on_revoke(self, _: object, revoked: list[TopicPartition]) -> None:
        self._settle(self._remove(revoked), time.monotonic())
        self._note_rebalance()

    def _on_lost(self, _: object, lost: list[TopicPartition]) -> None:
        """Other members may own these partitions already, so nothing more is committed."""
        self._abandon(self._remove(lost))
        self._process.status.waits("group", "the partitions were lost; joining the consumer group again")
        self._note_rebalance()

    def _remove(self, listed: list[TopicPartition]) -> list[Partition]:
        kept = self._worker.partitions.copy()
        removed = [kept.pop(key) for it in listed if (key := (it.topic, it.partition)) in kept]
        self._worker.partitions = kept
        # librdkafka would keep a partition paused for its next assignment.
        self._set_paused([partition for partition in removed if partition.is_paused], is_paused=False)
        return removed

    def _note_rebalance(self) -> None:
        self._process.metrics.rebalances += 1
        owned = sorted(f"{topic}[{number}]" for topic, number in self._worker.partitions)
        log.info("owns %s", " ".join(owned) or "no partition")

    def _on_statistics(self, statistics: dict[str, Any]) -> None:
        self._statistics = statistics

    def _end_of(self, partition: Partition) -> int | None:
        with suppress(KafkaException):
            return self._consumer.get_watermark_offsets(TopicPartition(partition.topic, partition.number), 0.2)[1]
        return None

    def _await(self, request: Callable[[], Any], what: str) -> Any:
        for pause in backoff():
            try:
                result = request()
            except KafkaException as error:
                self._process.status.waits("offsets", f"waiting to {what}: {reason_of(error)}")
                self._process.pause(pause)
            else:
                self._process.status.met("offsets")
                return result
        return None

    def _watch_topics(self) -> None:
        while not self._process.stopping.wait(1):
            self._cluster.request_topic_ids(self._topics)

    def _rewind(self, old: Partition) -> None:
        """Reads a partition again: a recreated topic from its beginning, and otherwise from its position."""
        topic, number, topic_id = old.topic, old.number, self._cluster.topic_ids[old.topic]
        self._abandon([old])
        self._settle(self._remove([TopicPartition(topic, number)]), time.monotonic())
        if topic_id == old.topic_id:
            new = Partition(topic, number, old.position, topic_id)
            new.suspect_until = max(old.suspect_until, old.expected or 0)
        else:
            log.warning("topic `%s` was deleted and recreated; reading partition %d from its beginning", topic, number)
            new = Partition(topic, number, None, topic_id)
        self._worker.partitions = self._worker.partitions | {(topic, number): new}
        self._consumer.seek(_start_of(new))
        # Without an offset, `start: latest` would skip the new topic's records after a restart.
        if topic_id != old.topic_id:
            self._offsets.store(self._consumer, [new])


def _start_of(partition: Partition) -> TopicPartition:
    offset = OFFSET_BEGINNING if partition.position is None else partition.position
    return TopicPartition(partition.topic, partition.number, offset)
