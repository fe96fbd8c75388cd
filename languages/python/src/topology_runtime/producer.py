"""The services that only write records."""

import asyncio
import inspect
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple, NoReturn, TypeVar

import confluent_kafka

from . import process as processes
from .cluster import Cluster
from .config import Config
from .errors import SendError, ServiceError, describe
from .message import Context, Headers, Record, offset_of
from .process import WORK_TIMEOUT, Process
from .sender import Sender, Target
from .service import Service
from .topic import Binding, Topic

P = TypeVar("P", bound="BaseProducer")

_SERVE_EVERY = 500


class Delivery(NamedTuple):
    """Where a record was written."""

    partition: int
    offset: int


class BaseProducer:
    """The base of a generated producer. It is thread-safe."""

    def __init__(self, process: Process, sender: Sender, bindings: list[Binding[Any, Any]]) -> None:
        self._sender, self._produced = sender, process.metrics.produced
        self._targets = {binding.topic: Target(binding) for binding in bindings}
        self._lost: list[SendError] = []
        self._unserved = 0
        self._is_closed = False

    def flush(self) -> None:
        """Waits until all queued records are acknowledged. Raises `SendError` if any was not written."""
        while len(self._sender):
            self._sender.serve(0.05)
        self._check()

    def _queue(
        self,
        topic: Topic[Any, Any],
        key: Any,
        value: Any,
        headers: Headers | None,
        timestamp: int | None,
        partition: int | None,
    ) -> None:
        if self._lost or self._is_closed:
            self._check()
        self._sender.send(self._targets[topic].prepare(key, value, headers, timestamp, partition), self._report)
        self._unserved += 1
        if self._unserved >= _SERVE_EVERY:
            self._unserved = 0
            self._sender.serve()

    def _send(
        self,
        topic: Topic[Any, Any],
        key: Any,
        value: Any,
        headers: Headers | None,
        timestamp: int | None,
        partition: int | None,
    ) -> Delivery:
        self._check()
        outcomes: list[Delivery | SendError] = []

        def report(error: confluent_kafka.KafkaError | None, record: Record) -> None:
            if error is None:
                self._report(None, record)
                outcomes.append(Delivery(record.partition() or 0, offset_of(record)))
            else:
                outcomes.append(self._sender.failure(record.topic(), error))

        self._sender.send(self._targets[topic].prepare(key, value, headers, timestamp, partition), report)
        while not outcomes:
            self._sender.serve(0.005)
        if isinstance(outcomes[0], SendError):
            raise outcomes[0]
        return outcomes[0]

    def _report(self, error: confluent_kafka.KafkaError | None, record: Record) -> None:
        if error is None:
            self._produced[record.topic()] += 1
        else:
            self._lost.append(self._sender.failure(record.topic(), error))

    def _check(self) -> None:
        if count := len(lost := self._lost[:]):
            del self._lost[:count]
            raise SendError(f"{count} queued {'record was' if count == 1 else 'records were'} not written: {lost[0]}")
        if self._is_closed:
            raise SendError("the producer is closed")


def run(service: Service, cls: type[P], produce: Callable[[P, Context], object]) -> NoReturn:
    """Runs a producer as a process, until its function returns or it is asked to stop."""

    def start(process: Process) -> Callable[[], None]:
        producer = _connect(process, cls)
        process.spawn("producer", lambda: _supervise(process, producer))
        process.started()
        return lambda: call(produce, producer, process.context)

    processes.run(service, start)


def call(produce: Callable[[P, Context], object], producer: P, context: Context) -> None:
    """Runs the function of a producer, which may be a coroutine function."""
    try:
        result = produce(producer, context)
        if inspect.iscoroutine(result):
            asyncio.run(result)
    except SystemExit as exit_:
        if exit_.code:
            raise ServiceError(f"the service's function exited: {exit_.code}") from None
    except Exception as error:
        raise ServiceError(f"the service's function failed: {describe(error)}") from error


@contextmanager
def connect(service: Service, cls: type[P], config: Config | None, timeout: float) -> Iterator[P]:
    """Connects a producer inside an application, and flushes it at the end."""
    process = Process(service, config or Config.from_env())
    process.startup_deadline = time.monotonic() + timeout
    producer = _connect(process, cls)
    process.spawn("producer", lambda: _supervise(process, producer))
    try:
        yield producer
    finally:
        process.stop()
        process.has_returned.set()
        process.is_closed.wait()
    if process.error is not None:
        raise process.error


def _connect(process: Process, cls: type[P]) -> P:
    config, cluster = process.config, Cluster(process)
    bindings = [topic.bind(config) for topic in process.service.writes]
    limits = {binding.name: binding.topic.max_message_bytes for binding in bindings}
    client = cluster.producer(config.producer(limits.values()))
    cluster.look_up(bindings, is_required=True)
    cluster.await_topics([*limits])
    cluster.close_admin()
    return cls(process, Sender(process, client, limits), bindings)


def _supervise(process: Process, producer: BaseProducer) -> None:
    try:
        while not process.has_returned.wait(0.05) and time.monotonic() < process.stopping_since + WORK_TIMEOUT:
            producer._sender.serve_if_neglected()
        producer._is_closed = True
        producer._sender.flush_for_shutdown()
        if producer._lost:
            producer._check()
    except SendError as error:
        process.fail(ServiceError(str(error)))
    except BaseException as error:
        process.fail(error)
    finally:
        process.is_closed.set()
