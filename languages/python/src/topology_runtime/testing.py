"""Runs a service without a cluster, with the same encodings and the same error handling."""

import asyncio
import enum
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Coroutine, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, TypeVar

from .config import Config
from .errors import ServiceError
from .failure import restore
from .message import Context, HeaderList, Headers, Message, Record, header_list, headers_of, new_record, timestamp_of
from .partition import Partition, Segment
from .process import Process
from .processor import Handle, Handlers, Processor
from .producer import BaseProducer, call, in_memory
from .registry import NotFoundError
from .schema import Schema, WriterSchema
from .sender import Report, Sender
from .service import ConsumerService, Service
from .topic import Binding, Topic
from .workers import Worker, worker_for

K = TypeVar("K")
V = TypeVar("V")
P = TypeVar("P", bound=BaseProducer)


class Outcome(enum.Enum):
    """What became of a record. If it would stop the service, the harness raises `ServiceError` instead."""

    DONE = enum.auto()
    SKIPPED = enum.auto()
    RETRY_SCHEDULED = enum.auto()
    DEAD_LETTERED = enum.auto()


@dataclass(frozen=True)
class DeadLetter:
    """A record in the dead-letter topic, with its original bytes."""

    topic: str
    key: bytes | None
    value: bytes | None
    headers: HeaderList
    tries: int
    kind: str
    error: str


class _Cluster:
    """A registry and a producer in memory. Every topic has one partition."""

    def __init__(self) -> None:
        self.records: defaultdict[str, list[Record]] = defaultdict(list)
        self._ends: defaultdict[str, int] = defaultdict(int)
        self._schemas: list[Schema] = []

    def look_up(self, subject: str, schema: Schema, prefix: str) -> int:
        if schema not in self._schemas:
            self._schemas.append(schema)
        return self._schemas.index(schema) + 1

    def pinned_id(self, subject: str, version: int, schema: Schema, prefix: str) -> int:
        return self.look_up(subject, schema, prefix)

    def writer_schema(self, schema_id: int, subjects: Sequence[str]) -> WriterSchema:
        if not 0 < schema_id <= len(self._schemas):
            raise NotFoundError(f"schema id {schema_id} was not found")
        return self._schemas[schema_id - 1].as_writer()

    def record(
        self, topic: str, key: bytes | None, value: bytes | None, time_: int | None, headers: HeaderList
    ) -> Record:
        self._ends[topic] += 1
        return new_record((topic, 0, self._ends[topic] - 1), key, value, time_ or int(time.time() * 1000), headers)

    def produce(self, *arguments: Any) -> None:
        topic, value, key, _, report, _, timestamp, headers = arguments
        self.records[topic].append(self.record(topic, key, value, timestamp, headers or []))
        acknowledge: Report = report
        acknowledge(None, self.records[topic][-1])

    def poll(self, timeout: float) -> int:
        return 0

    flush = poll

    def __len__(self) -> int:
        return 0


class Written:
    """The records that a service has written."""

    def __init__(self, service: Service) -> None:
        self._cluster = _Cluster()
        config = Config({"TOPOLOGY_BOOTSTRAP_SERVERS": "unused"})
        config.registry = self._cluster
        self._process = Process(service, config)

    def written(self, topic: Topic[K, V]) -> list[Message[K, V]]:
        """Decodes the records that were written to a topic since the last call."""
        if topic not in self._process.service.writes:
            raise ValueError(f"service `{self._process.service.name}` does not write topic `{topic.name}`")
        binding = self._bind(topic)
        return [
            Message(
                binding.decode_key(record.key()),
                binding.decode_value(record.value(), headers_of(record)),
                topic=topic.name,
                offset=record.offset() or 0,
                timestamp=timestamp_of(record),
                headers=headers_of(record),
            )
            for record in self._cluster.records.pop(topic.name, [])
        ]

    def _bind(self, topic: Topic[K, V]) -> Binding[K, V]:
        return topic.bind(self._process.config)


def producer_in_memory(service: Service, cls: type[P]) -> P:
    """A producer that keeps its records for `written`."""
    written = Written(service)
    return in_memory(written._process, cls, written._cluster, written)


def run_in_memory(service: Service, cls: type[P], produce: Callable[[P, Context], object], seconds: float) -> Written:
    """Runs the function of a producer, and asks it to stop after a time."""
    written = Written(service)
    process = written._process
    timer = threading.Timer(seconds, process.stop)
    timer.start()
    try:
        call(produce, in_memory(process, cls, written._cluster, written), process.context)
    finally:
        timer.cancel()
    return written


class _NoBackoff:
    """Calls handlers as a worker does, but skips all pauses."""

    def __init__(self, worker: Worker) -> None:
        self._worker = worker

    async def sleep(self, seconds: float) -> None:
        time.sleep(0)

    async def call(self, segment: Segment, handle: Handle, arguments: tuple[Any, ...]) -> None:
        await self._worker.call(segment, handle, arguments)


class Harness(Written):
    """Passes records to the handlers of a consumer. Retries have no backoff, and there is no circuit breaker.

    `async def` handlers run in a new event loop for each call. In an `async` test, use `send_async`.
    """

    def __init__(self, service: ConsumerService, handlers: Handlers) -> None:
        super().__init__(service)
        self._service, scheduler = service, _NoBackoff(worker_for(self._process, service, handlers))
        self._processor = processor = Processor(self._process, service, handlers, scheduler)
        processor.sender, processor.breaker = Sender(self._process, self._cluster, processor.limits()), None
        for binding in processor.inputs:
            for codec in (binding.keys, binding.values):
                for subject, schema in codec.schemas:
                    codec.look_up(subject, schema)
        self._now = 0.0
        self._waiting: list[tuple[float, Record]] = []

    def send(
        self, topic: Topic[K, V], key: K, value: V, *, headers: Headers = (), timestamp: int | None = None
    ) -> Outcome:
        """Processes a record, with all its immediate retries."""
        return self._run(self.send_async(topic, key, value, headers=headers, timestamp=timestamp))

    async def send_async(
        self, topic: Topic[K, V], key: K, value: V, *, headers: Headers = (), timestamp: int | None = None
    ) -> Outcome:
        """As `send`, on the running event loop."""
        return await self._process_records([self._encode(topic, key, value, timestamp, headers)])

    def send_batch(self, topic: Topic[K, V], records: Iterable[tuple[K, V]]) -> Outcome:
        """Passes keys and values to a handler with `batch` in one call. Returns the worst outcome."""
        encoded = [self._encode(topic, key, value, None, ()) for key, value in records]
        if not 0 < len(encoded) <= (self._service.batch or 1):
            raise ValueError(f"a batch has from 1 to {self._service.batch or 1} records")
        return self._run(self._process_records(encoded))

    def send_bytes(self, topic: Topic[Any, Any], key: bytes | None, value: bytes | None) -> Outcome:
        """Processes a record that is already encoded, such as a poison record."""
        return self._run(self._process_records([self._cluster.record(self._input(topic).name, key, value, None, [])]))

    def advance(self, time: timedelta) -> list[Outcome]:
        """Lets time pass for the records in retry topics, and processes those that are due."""
        end, outcomes = self._now + time.total_seconds(), []
        while self._waiting and (first := min(self._waiting, key=lambda it: it[0]))[0] <= end:
            self._waiting = [it for it in self._waiting if it is not first]
            self._now = first[0]
            outcomes.append(self._run(self._process_records([first[1]])))
        self._now = end
        return outcomes

    def dead_letters(self) -> list[DeadLetter]:
        """The records that were dead-lettered since the last call."""
        letters = []
        for record in self._cluster.records.pop(self._processor.dead_letters or "", []):
            origin, own = restore(record), dict(headers_of(record))
            assert origin is not None
            kind, error = ((own[f"topology-{name}"] or b"").decode() for name in ("kind", "error"))
            headers = headers_of(origin.record)
            letters.append(DeadLetter(origin.topic, record.key(), record.value(), headers, origin.tries, kind, error))
        return letters

    def _input(self, topic: Topic[K, V]) -> Binding[K, V]:
        if topic.name not in self._processor.routes:
            raise ValueError(f"service `{self._service.name}` does not read topic `{topic.name}`")
        return self._processor.routes[topic.name].binding

    def _encode(self, topic: Topic[K, V], key: K, value: V, timestamp: int | None, headers: Headers) -> Record:
        binding = self._input(topic)
        encoded = (binding.encode_key(key), binding.encode_value(value))
        return self._cluster.record(topic.name, *encoded, timestamp, binding.headers(value) + header_list(headers))

    def _run(self, work: Coroutine[Any, None, Outcome]) -> Outcome:
        if self._service.concurrency:
            return asyncio.run(work)
        try:
            work.send(None)
        except StopIteration as stop:
            return Outcome(stop.value)
        raise ServiceError("a plain handler cannot suspend")

    async def _process_records(self, records: Sequence[Record]) -> Outcome:
        partition = Partition(records[0].topic() or "", 0)
        # No registry can lag, so an unknown schema id is a poison record at once.
        partition.arrived = float("-inf")
        metrics = self._process.metrics.topics[partition.topic]
        before = replace(metrics)
        await self._processor.process(partition, self._processor.open(partition, records[0]), records)
        for topic, delay in self._processor.delays.items():
            self._waiting += [(self._now + delay, record) for record in self._cluster.records.pop(topic, [])]
        if metrics.dead > before.dead:
            return Outcome.DEAD_LETTERED
        if metrics.skipped > before.skipped:
            return Outcome.SKIPPED
        return Outcome.RETRY_SCHEDULED if metrics.postponed > before.postponed else Outcome.DONE
