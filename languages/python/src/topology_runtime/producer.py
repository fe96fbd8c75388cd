"""The services that only write records."""

import asyncio
import inspect
import threading
import time
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from typing import Any, NoReturn, Protocol, Self, TypeVar

from . import lifetime
from . import process as processes
from .async_producer import opened
from .channel import CONNECT_TIMEOUT, PIPELINED, SEQUENTIAL, Channel
from .config import Config
from .delivery import Delivery
from .errors import ServiceError, describe
from .message import Context, Headers, Message
from .process import Process
from .running import RunningService
from .sender import Client
from .service import Service
from .session import POLL_INTERVAL, Session
from .topic import Topic

K = TypeVar("K")
V = TypeVar("V")
P = TypeVar("P", bound="BaseProducer")


class Memory(Protocol):
    """Keeps the records of a producer in a test."""

    def written(self, topic: Topic[K, V]) -> list[Message[K, V]]: ...


class BaseProducer:
    """The base of a generated producer. It is thread-safe, and connects again in a forked process."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel
        self._targets = channel.targets
        self._memory: Memory | None = None

    @property
    def service(self) -> RunningService:
        """The readiness, the failure and the metrics of the producer in this process."""
        return self._channel.local().running

    def flush(self) -> None:
        """Waits until the records queued so far are acknowledged. Raises `SendError` if any was not written."""
        if (local := self._channel.own()) is not None:
            with local.session.losses.flush():
                local.session.flush().wait()

    def written(self, topic: Topic[K, V]) -> list[Message[K, V]]:
        """Decodes the records that a producer from `in_memory` has written to a topic since the last call."""
        if self._memory is None:
            raise RuntimeError("this producer writes to a cluster, and keeps no records; create it with `in_memory`")
        return self._memory.written(topic)

    def close(self) -> None:
        """Flushes for up to 17 seconds, and disconnects. Raises `ServiceError` if a record may be lost."""
        self.__exit__(None)

    def __enter__(self) -> Self:
        if lifetime.is_with_statement():
            self._channel.promise_flush()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if (running := self._channel.finish()) is not None:
            running.__exit__(kind)

    async def __aenter__(self) -> Self:
        if lifetime.is_with_statement():
            self._channel.promise_flush()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if (running := self._channel.finish()) is not None:
            await running.__aexit__(kind)

    def _queue(
        self,
        topic: Topic[Any, Any],
        key: Any,
        value: Any,
        headers: Headers | None,
        timestamp: int | None,
        partition: int | None,
    ) -> None:
        if (session := self._channel.buffering) is None:
            session = self._open_session()
            if not self._channel.may_buffer():
                self._send(topic, key, value, headers, timestamp, partition)
                return
        record = self._targets[topic].prepare(key, value, headers, timestamp, partition)
        while True:
            try:
                if session.queue(record):
                    session.serve()
                return
            except BufferError:
                session.serve(POLL_INTERVAL)

    def _send(
        self,
        topic: Topic[Any, Any],
        key: Any,
        value: Any,
        headers: Headers | None,
        timestamp: int | None,
        partition: int | None,
    ) -> Delivery:
        session = self._open_session()
        record = self._targets[topic].prepare(key, value, headers, timestamp, partition)
        while True:
            try:
                return session.send(record).wait()
            except BufferError:
                session.serve(POLL_INTERVAL)

    def _open_session(self) -> Session:
        session = self._channel.local().session
        if not session.is_open:
            session.startup_ended.wait(min(self._channel.timeout, threading.TIMEOUT_MAX))
        if not session.is_open:
            raise session.refusal()
        return session


class Connection(AbstractContextManager[P], AbstractAsyncContextManager[P]):
    """Connects a producer at the start of a block, and closes it at the end."""

    _producer: P

    def __init__(self, service: Service, cls: type[P], config: Config | None, timeout: float) -> None:
        self._service = service
        self._cls = cls
        self._config = config
        self._timeout = timeout

    def __enter__(self) -> P:
        channel = self._create(SEQUENTIAL)
        if lifetime.is_with_statement():
            channel.promise_flush()
        channel.connect()
        return self._producer

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._producer.__exit__(kind)

    async def __aenter__(self) -> P:
        channel = self._create(PIPELINED)
        if lifetime.is_with_statement():
            channel.promise_flush()
        session, running, _ = channel.local()
        try:
            if not await opened(session, time.monotonic() + self._timeout):
                raise running.failure or ServiceError(f"cannot connect: {session.obstacles()}")
        except BaseException as error:
            await self.__aexit__(type(error))
            raise
        return self._producer

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        await self._producer.__aexit__(kind)

    def _create(self, max_in_flight: int) -> Channel:
        channel = Channel(self._service, self._config or Config.from_env(), self._timeout, max_in_flight)
        self._producer = self._cls(channel)
        return channel


def start(service: Service, cls: type[P], config: Config | None, timeout: float) -> P:
    """Returns a producer that connects in the background."""
    channel = Channel(service, config or Config.from_env(), timeout, PIPELINED)
    channel.start()
    return cls(channel)


def run(service: Service, cls: type[P], produce: Callable[[P, Context], object]) -> NoReturn:
    """Runs a producer as a process, until its function returns or it is asked to stop."""

    def connect(process: Process) -> Callable[[], None]:
        channel = _channel_of(process)
        channel.local().session.connect()
        return lambda: call(produce, cls(channel), process.context)

    processes.run(service, connect)


def in_memory(process: Process, cls: type[P], client: Client, memory: Memory) -> P:
    """A producer whose client reports each record at once."""
    process.mode = "memory"
    channel = _channel_of(process)
    channel.local().session.attach(client)
    producer = cls(channel)
    producer._memory = memory
    return producer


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


def _channel_of(process: Process) -> Channel:
    channel = Channel(process.service, process.config, CONNECT_TIMEOUT, SEQUENTIAL)
    channel.promise_flush()
    channel.adopt(channel.new_session(process))
    return channel
