"""The member of the consumer group: polls, answers rebalances and stores offsets.

It has its own thread, which runs no user code, so a slow handler does not cost the membership. librdkafka commits the
stored offsets every second, before a revocation completes, and when the consumer closes. A broadcast consumer runs the
same loop with `LocalOffsets`, and never subscribes.
"""

import threading
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any

import confluent_kafka
from confluent_kafka import OFFSET_BEGINNING, OFFSET_END, KafkaError, KafkaException, TopicPartition

from . import tuning
from .backpressure import Backpressure, set_paused
from .batch import Chunk
from .broadcast import LocalOffsets
from .cluster import Cluster, reason_of
from .errors import Halted
from .fetch_watch import FetchWatch
from .gaps import Gaps
from .logs import log
from .message import Record
from .offsets import Offsets, log_offsets
from .owner_watch import OwnerWatch
from .partition import Partition
from .process import FLUSH_TIMEOUT, WORK_TIMEOUT, Process, backoff
from .progress import Progress
from .service import ConsumerService
from .workers import Worker

_POLL_TIMEOUT = 0.05
_CHECK_INTERVAL = 0.1
_LEAVE_TIMEOUT = 2.0


class Member:
    def __init__(self, process: Process, service: ConsumerService, cluster: Cluster, worker: Worker) -> None:
        """The cluster must know the topics and its round-trip time."""
        self._process, self._service, self._cluster, self._worker = process, service, cluster, worker
        self._progress = Progress(process)
        self._gaps = Gaps(process, is_broadcast=service.is_broadcast)
        self._fetch_watch = FetchWatch(process.status)
        self._owner_watch = OwnerWatch(process, cluster, process.config.prefix + service.group)
        self._topics = [*worker.processor.routes, *worker.processor.delays]
        self._local = LocalOffsets(process, cluster) if service.is_broadcast else None
        self._offsets = self._local or Offsets(process, cluster)
        self._backpressure = Backpressure(tuning.memory_budget())
        self._fetches = 0
        self._statistics: dict[str, Any] | None = None
        own = {"enable.auto.commit": True, "enable.auto.offset.store": False, "on_commit": self._offsets.on_commit}
        if service.is_broadcast:
            own |= {"enable.auto.commit": False, "enable.partition.eof": True}
        partitions = sum(len(cluster.partitions[topic]) for topic in worker.processor.routes)
        own |= tuning.prefetching(cluster.round_trip, partitions, cluster.brokers, process.config.overrides)
        configured = process.config.consumer(service.group, assignor=service.assignor)
        properties = {"auto.commit.interval.ms": 1000} | configured | own
        self._assignor = str(properties.get("partition.assignment.strategy", "cooperative-sticky"))
        self._consumers = cluster.clients(confluent_kafka.Consumer, properties, self._on_statistics)
        self._consumer = self._consumers.create()
        self._successor: confluent_kafka.Consumer | None = None
        self._closing: list[threading.Thread] = []
        """The threads that close replaced clients."""
        self._topic_ids: dict[str, bytes] = {}
        """The ids of the topics that the client reads."""

    def join(self) -> None:
        """Starts the threads."""
        partitions = self._cluster.partitions
        self._cluster.await_topic_ids(self._topics)
        if self._local is not None or self._service.start == "latest":
            sources = [TopicPartition(topic, it) for topic in self._worker.processor.routes for it in partitions[topic]]
            what = "commit the initial offsets" if self._local is None else "fetch the offsets of the partitions"
            self._await(lambda: self._set_initial_offsets(sources), what)
        self._topic_ids = self._cluster.topic_ids.copy()
        self._subscribe()
        self._process.spawn("topics", self._watch_topics)
        self._process.spawn("consumer", self._run)

    def close_unjoined(self) -> None:
        """Releases the client after a startup that has not completed."""
        try:
            self._consumer.close()
        finally:
            self._await_replaced_consumers()

    def _await_replaced_consumers(self) -> None:
        """OpenSSL frees its state when the process exits, and so crashes a client that is still connecting."""
        deadline = min(self._process.stopping_since, time.monotonic()) + FLUSH_TIMEOUT
        for thread in self._closing:
            thread.join(max(0, deadline - time.monotonic()))

    def _set_initial_offsets(self, sources: list[TopicPartition]) -> None:
        self._consumer.poll(0)
        if self._has_successor():
            self._replace_consumer()
        if self._local is None:
            self._offsets.commit_ends(self._consumer, sources)
        else:
            self._local.begin(self._consumer, sources, is_at_end=self._service.start == "latest")

    def _subscribe(self) -> None:
        if self._local is not None:
            self._assign_all(self._local)
            return

        def unless_replaced(callback: Callable[[Any], None], consumer: object, partitions: Any) -> None:
            if consumer is self._consumer:
                callback(partitions)

        self._process.status.waits("group", "joining the consumer group", is_expected=True)
        callbacks = (partial(unless_replaced, it) for it in (self._on_assign, self._on_revoke, self._on_lost))
        self._consumer.subscribe(self._topics, *callbacks)

    def _assign_all(self, local: LocalOffsets) -> None:
        """Assigns the partitions that a broadcast consumer does not read yet."""
        if added := local.resume(self._consumer, local.unassigned(self._worker.partitions)):
            self._consumer.incremental_assign([_start_of(partition) for partition in added])
            self._worker.partitions = self._worker.partitions | {(it.topic, it.number): it for it in added}
            self._note_rebalance()
        local.report(self._worker.partitions.values())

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
            self._await_replaced_consumers()
            self._process.is_closed.set()

    def _poll_until_stopped(self) -> None:
        worker, backpressure, checked_at = self._worker, self._backpressure, 0.0
        while not self._process.stopping.is_set():
            worker.has_taken.clear()
            is_drained = False
            if not (room := backpressure.room(self._consumer, worker.partitions.values())):
                worker.has_taken.wait(_POLL_TIMEOUT)
            else:
                # `consume` waits until it has all records that were asked for.
                if not backpressure.has_backlog and (first := self._consumer.poll(_POLL_TIMEOUT)) is not None:
                    self._distribute([first])
                for records in backpressure.poll(self._consumer, room):
                    self._distribute(records)
                is_drained = not backpressure.has_backlog
                if any(partition.chunks for partition in worker.partitions.values()):
                    worker.wake()
            if time.monotonic() - checked_at > _CHECK_INTERVAL:
                checked_at = time.monotonic()
                self._check(is_drained=is_drained)
            self._store(worker.partitions.values())
            if self._owner_watch.needs_rejoin:
                self._owner_watch.needs_rejoin = False
                # A new client with the same `group.instance.id` would get the same assignment, without a rebalance.
                self._consumer.unsubscribe()
                self._subscribe()
            if self._topic_ids != self._cluster.topic_ids:
                self._follow_topic_ids()
            for partition in worker.partitions.values():
                if partition.has_unwritten_output:
                    self._rewind(partition)
            if self._has_successor():
                self._rejoin()
        self._gaps.pass_markers(self._consumer, worker.partitions.values())

    def _check(self, *, is_drained: bool) -> None:
        """`is_drained` says whether the client's queue has just been emptied."""
        consumer, partitions, statistics = self._consumer, self._worker.partitions.values(), self._statistics
        self._gaps.pass_markers(consumer, partitions)
        if self._local is not None:
            self._assign_all(self._local)
        self._progress.check(partitions)
        self._fetch_watch.check_batches(partitions)
        if statistics is None:
            return
        self._statistics = None
        fetching = [it for it in partitions if is_drained and not it.is_paused]
        self._gaps.pass_deleted(consumer, fetching, statistics)
        self._fetch_watch.check(consumer, fetching, statistics)
        self._offsets.renew(consumer, partitions)
        # Only a fetch updates the end of a partition, and a client with a full queue sends none.
        before = self._fetches
        self._fetches = sum(broker["req"].get("Fetch", 0) for broker in statistics["brokers"].values())
        is_full = self._fetches == before and not is_drained
        ends = log_offsets(consumer, [it for it in partitions if is_full or it.is_paused], OFFSET_END)
        self._progress.measure_lag(partitions, statistics, ends)

    def _follow_topic_ids(self) -> None:
        """Another id means a recreated topic. A first id does not: brokers that gain ids give one to each topic."""
        before, self._topic_ids = self._topic_ids, self._cluster.topic_ids.copy()
        is_recreated = any(old not in (b"", self._topic_ids[topic]) for topic, old in before.items())
        for partition in self._worker.partitions.values():
            partition.topic_id = partition.topic_id or self._topic_ids[partition.topic]
            if partition.topic_id != self._topic_ids[partition.topic]:
                is_recreated = True
                self._start_over(partition)
        # The client may retain the leader epoch or the absence of the deleted topic, and never read the new one.
        if is_recreated and self._successor is None:
            self._successor = self._consumers.create()

    def _has_successor(self) -> bool:
        if self._successor is None:
            self._successor = self._consumers.renewed()
        return self._successor is not None

    def _rejoin(self) -> None:
        """Leaves the group as at a shutdown, and joins it with the new client."""
        self._settle(self._worker.partitions.values(), time.monotonic())
        self._worker.partitions = {}
        self._replace_consumer()
        self._topic_ids = self._cluster.topic_ids.copy()
        self._subscribe()

    def _replace_consumer(self) -> None:
        """A client that cannot reach the coordinator takes up to a session timeout to close."""
        assert self._successor is not None
        closing = threading.Thread(target=_close, args=(self._consumer,), name="old-consumer", daemon=True)
        self._consumer, self._successor, self._statistics = self._successor, None, None
        closing.start()
        self._closing = [closing, *(thread for thread in self._closing if thread.is_alive())]
        closing.join(_LEAVE_TIMEOUT)

    def _distribute(self, records: list[Record]) -> None:
        runs: dict[tuple[str | None, int | None], list[Record]] = {}
        topic, number, run, ends = None, None, [], []
        for record in records:
            if (error := record.error()) is not None:
                if error.code() == KafkaError._PARTITION_EOF:
                    ends.append(record)
                else:
                    self._note_error(record, error)
            elif record.partition() == number and record.topic() == topic:
                run.append(record)
            else:
                topic, number = record.topic(), record.partition()
                run = runs.setdefault((topic, number), [])
                run.append(record)
        for key, run in runs.items():
            partition = self._worker.partitions.get(key)
            if partition is not None and self._gaps.admit(self._consumer, partition, run):
                partition.chunks.append(Chunk(run, sum(map(len, run)), time.monotonic()))
        for end in ends:
            if (partition := self._worker.partitions.get((end.topic(), end.partition()))) is not None:
                partition.failed_offset = end.offset()
                self._gaps.pass_end(self._consumer, partition, end.offset() or 0)

    def _note_error(self, record: Record, error: KafkaError) -> None:
        if (partition := self._worker.partitions.get((record.topic(), record.partition()))) is not None:
            partition.failed_offset = record.offset()
            if self._fetch_watch.note_error(partition, record.offset() or 0, error):
                return
        if error.code() == KafkaError.INCONSISTENT_GROUP_PROTOCOL:
            reason = (
                f"cannot join group `{self._process.config.prefix}{self._service.group}`: its members do not offer the "
                f"assignment strategy `{self._assignor}`; set the `assignor` of a consumer to theirs, or stop all of "
                "those members, and this service continues at their committed offsets"
            )
            self._process.status.waits("group", reason)
        else:
            self._cluster.note_error(error)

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

    def _on_assign(self, assigned: list[TopicPartition]) -> None:
        with suppress(Halted):
            if assigned:
                added = self._await(lambda: self._resume(assigned), "fetch the group's offsets")
                is_cooperative = self._assignor == "cooperative-sticky"
                assign = self._consumer.incremental_assign if is_cooperative else self._consumer.assign
                assign([_start_of(partition) for partition in added])
                self._worker.partitions = self._worker.partitions | {(it.topic, it.number): it for it in added}
            self._process.status.met("group")
        self._note_rebalance()

    def _resume(self, assigned: list[TopicPartition]) -> list[Partition]:
        if self._has_successor():
            self._process.status.met("offsets")
            raise Halted
        return self._offsets.resume(self._consumer, assigned)

    def _on_revoke(self, revoked: list[TopicPartition]) -> None:
        self._settle(self._remove(revoked), time.monotonic())
        self._note_rebalance()

    def _on_lost(self, lost: list[TopicPartition]) -> None:
        """Other members may own these partitions already, so nothing more is committed."""
        self._abandon(self._remove(lost))
        self._process.status.waits("group", "the partitions were lost; joining the consumer group again")
        self._note_rebalance()

    def _remove(self, listed: list[TopicPartition]) -> list[Partition]:
        kept = self._worker.partitions.copy()
        removed = [kept.pop(key) for it in listed if (key := (it.topic, it.partition)) in kept]
        self._worker.partitions = kept
        # librdkafka would keep a partition paused for its next assignment.
        set_paused(self._consumer, [partition for partition in removed if partition.is_paused], is_paused=False)
        return removed

    def _note_rebalance(self) -> None:
        self._process.metrics.rebalances += 1
        owned = sorted(f"{topic}[{number}]" for topic, number in self._worker.partitions)
        log.info("owns %s", " ".join(owned) or "no partition")

    def _on_statistics(self, statistics: dict[str, Any]) -> None:
        self._statistics = statistics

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
            if self._local is None and not self._process.stopping.is_set():
                self._owner_watch.check(self._worker.partitions)

    def _rewind(self, old: Partition) -> None:
        """Reads a partition again from its position."""
        self._retire(old)
        new = Partition(old.topic, old.number, old.position, old.topic_id)
        new.suspect_until = max(old.suspect_until, old.expected or 0)
        self._worker.partitions = self._worker.partitions | {(new.topic, new.number): new}
        self._consumer.seek(_start_of(new))

    def _start_over(self, old: Partition) -> None:
        """Leaves the partition of a recreated topic to the next client."""
        topic, number = old.topic, old.number
        log.warning("topic `%s` was deleted and recreated; reading partition %d from its beginning", topic, number)
        self._retire(old)
        # Without an offset, `start: latest` would skip the new topic's records after a restart.
        self._offsets.store(self._consumer, [Partition(topic, number, None, self._topic_ids[topic])])

    def _retire(self, partition: Partition) -> None:
        self._abandon([partition])
        self._settle(self._remove([TopicPartition(partition.topic, partition.number)]), time.monotonic())


def _close(consumer: confluent_kafka.Consumer) -> None:
    with suppress(KafkaException):
        consumer.close()


def _start_of(partition: Partition) -> TopicPartition:
    offset = OFFSET_BEGINNING if partition.position is None else partition.position
    return TopicPartition(partition.topic, partition.number, offset)
