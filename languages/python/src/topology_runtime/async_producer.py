"""The awaitable methods of a producer. They work on any event loop, and never block it."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, TypeAlias, TypeVar

from .channel import Channel
from .delivery import Delivery, Receipt
from .message import Headers
from .sender import Outgoing
from .session import Session
from .topic import Topic

T = TypeVar("T")

_Fields: TypeAlias = tuple[Any, Any, Headers | None, int | None, int | None]

_RETRY_INTERVAL = 0.005
"""For the connection and for room in the queue. Reports are not polled for."""


@dataclass
class _Backlog:
    """The calls on one event loop that wait for the connection or for room. The lock keeps their order."""

    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    calls: int = 0


class BaseAsyncProducer:
    """The base of a generated `AsyncProducer`."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel
        self._backlogs: dict[asyncio.AbstractEventLoop, _Backlog] = {}

    async def flush(self) -> None:
        """Waits until the records queued so far are acknowledged. Raises `SendError` if any was not written."""
        if (local := self._channel.own()) is not None:
            with local.session.losses.flush():
                await local.session.flush().wait_async()

    async def close(self) -> None:
        """Flushes for up to 17 seconds, and disconnects. Raises `ServiceError` if a record may be lost."""
        if (running := self._channel.finish()) is not None:
            await running.aclose()

    async def _queue(
        self,
        topic: Topic[Any, Any],
        key: Any,
        value: Any,
        headers: Headers | None,
        timestamp: int | None,
        partition: int | None,
    ) -> None:
        outcome: bool | Receipt[Delivery] | None = None
        # The usual case needs none of the waiting of `_submit`.
        if (session := self._channel.buffering) is not None and not self._backlogs:
            try:
                record = self._channel.targets[topic].prepare(key, value, headers, timestamp, partition)
                if not (outcome := session.queue(record)):
                    return
            except BufferError:
                pass
        if outcome is None:
            outcome = await self._submit(self._queue_or_send, topic, (key, value, headers, timestamp, partition))
        if isinstance(outcome, Receipt):
            await outcome.wait_async()
        elif outcome:
            session = self._channel.local().session
            # A poll may fetch a token, which blocks.
            if session.process.config.tokens is None:
                session.serve()
            await asyncio.sleep(0)

    async def _send(
        self,
        topic: Topic[Any, Any],
        key: Any,
        value: Any,
        headers: Headers | None,
        timestamp: int | None,
        partition: int | None,
    ) -> Delivery:
        receipt = await self._submit(Session.send, topic, (key, value, headers, timestamp, partition))
        return await receipt.wait_async()

    def _queue_or_send(self, session: Session, record: Outgoing) -> bool | Receipt[Delivery]:
        return session.queue(record) if self._channel.buffering or self._channel.may_buffer() else session.send(record)

    async def _submit(self, accept: Callable[[Session, Outgoing], T], topic: Topic[Any, Any], fields: _Fields) -> T:
        """Encodes only once the session is open, because until then an encoder may have to ask the registry."""
        channel = self._channel
        session = channel.buffering or channel.local().session
        record = channel.targets[topic].prepare(*fields) if session.is_open else None
        if record is not None and not self._backlogs:
            try:
                return accept(session, record)
            except BufferError:
                pass
        deadline = time.monotonic() + channel.timeout
        loop = asyncio.get_running_loop()
        backlog = self._backlogs.setdefault(loop, _Backlog())
        backlog.calls += 1
        try:
            async with backlog.lock:
                if not await opened(session, deadline):
                    raise session.refusal()
                record = record or channel.targets[topic].prepare(*fields)
                while True:
                    try:
                        return accept(session, record)
                    except BufferError:
                        session.wake()
                        await asyncio.sleep(_RETRY_INTERVAL)
        finally:
            backlog.calls -= 1
            if not backlog.calls:
                del self._backlogs[loop]


async def opened(session: Session, deadline: float) -> bool:
    """Waits for the end of the startup, and returns whether the session is open."""
    while not session.startup_ended.is_set() and time.monotonic() < deadline:
        await asyncio.sleep(_RETRY_INTERVAL)
    return session.is_open
