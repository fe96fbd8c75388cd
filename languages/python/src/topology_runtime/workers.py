"""Runs the handlers of all partitions on one thread: one record at a time, or as tasks of `asyncio`."""

import asyncio
import inspect
import signal
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Generator, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext, suppress
from operator import length_hint
from typing import Any

from .deadline import ThreadDeadline
from .errors import Halted, ServiceError
from .failure import DeadlineExceeded
from .handler_context import entered
from .loop_sender import LoopSender
from .message import Record
from .partition import Partition, Segment, memory_of
from .process import WORK_TIMEOUT, Process
from .processor import Handle, Handlers, Processor, check_result
from .service import ConsumerService
from .tuning import memory_budget

_CANCELLED = "the handler awaited something that was cancelled"
_LOOP_ENDED = (
    "the event loop of the handlers has ended, or has cancelled the service's task\n"
    "  help: close the service before its loop ends, with `async with` or `aclose`"
)
_TURN = 0.05
"""How long a partition is processed before the next one."""
_ACK_INTERVAL = 0.01
_MAX_SEGMENTS = 1024
_MAX_BYTES = 4 << 20
"""The limits for the unfinished records of a partition under `concurrency`, beyond those that may run."""
_TASK_BYTES = 2048


class Worker(ABC):
    """What the thread that polls needs of a worker."""

    def __init__(self, process: Process, service: ConsumerService, handlers: Handlers) -> None:
        self._process, self._service, self._owner = process, service, handlers.owner
        self.processor = Processor(process, service, handlers, self)
        self.partitions: dict[tuple[str | None, int | None], Partition] = {}
        """The assignment. The dictionary is replaced, not changed."""
        self.has_taken = threading.Event()

    @abstractmethod
    def run(self) -> None:
        """Processes records until the service stops."""

    @abstractmethod
    def wake(self) -> None:
        """Announces new records or a new assignment. Any thread may call this."""

    @abstractmethod
    async def sleep(self, seconds: float) -> None: ...

    @abstractmethod
    async def call(self, segment: Segment, handle: Handle, arguments: tuple[Any, ...]) -> None: ...

    def _take(self, partition: Partition) -> list[Record]:
        limit, wait = self._service.batch, self._service.batch_wait
        if limit and wait and partition.topic in self.processor.routes:
            records = partition.take_batches(limit, wait, is_stopping=self._process.stopping.is_set())
        else:
            records = partition.take()
        partition.taken = memory_of(records)
        self.has_taken.set()
        return records

    def _calls(self, partition: Partition, records: list[Record]) -> Iterator[list[Record]]:
        """The records of each call of a handler. Those of a retry topic can be from different topics."""
        size = self._service.batch or 1 if partition.topic in self.processor.routes else 1
        return (records[start : start + size] for start in range(0, len(records), size))

    def _exceeded(self) -> DeadlineExceeded:
        return DeadlineExceeded(f"the handler exceeded its deadline of {self._service.deadline:g}s")


class _Sleep:
    def __init__(self, seconds: float) -> None:
        self._seconds = seconds

    def __await__(self) -> Generator[float, None, None]:
        yield self._seconds


class SerialWorker(Worker):
    """Calls plain functions. No event loop is running, so they can use `asyncio.run` and thread-bound libraries."""

    def __init__(self, process: Process, service: ConsumerService, handlers: Handlers) -> None:
        super().__init__(process, service, handlers)
        self._woken = threading.Event()
        self._is_armed = False
        self._thread_deadline: ThreadDeadline | None = None

    def run(self) -> None:
        if self._service.deadline is not None and threading.current_thread() is not threading.main_thread():
            self._thread_deadline = ThreadDeadline(self._process, self._service.deadline)
        with entered(self._owner):
            # A failure is recorded first, so that `__exit__` can neither delay nor suppress it.
            self._process.guard(self._take_turns)

    def _take_turns(self) -> None:
        turns: dict[Partition, tuple[Coroutine[float, None, None], float]] = {}
        sender = self.processor.sender
        while not self._process.stopping.is_set():
            self._woken.clear()
            for partition in self.partitions.values():
                if partition.chunks and partition not in turns and not partition.is_halted:
                    turns[partition] = (self._drain(partition), 0.0)
            for partition, (turn, due) in list(turns.items()):
                if due <= time.monotonic() or partition.is_halted or (partition.is_batch_waiting and partition.chunks):
                    self._resume(turns, partition, turn)
                if sender is not None:
                    sender.serve()
            now = time.monotonic()
            idle = now + (_ACK_INTERVAL if sender is not None and len(sender) else 0.1)
            if (wait := min([idle, *(due for _, due in turns.values())]) - now) > 0:
                self._woken.wait(wait)
                if sender is not None:
                    sender.serve()
        for partition, (turn, _) in list(turns.items()):
            self._resume(turns, partition, turn)

    def _resume(self, turns: dict[Partition, Any], partition: Partition, turn: Coroutine[float, None, None]) -> None:
        try:
            turns[partition] = (turn, turn.send(None) + time.monotonic())
        except (StopIteration, Halted):
            del turns[partition]
            for segment in partition.segments.copy():
                segment.since = None

    def wake(self) -> None:
        self._woken.set()

    async def sleep(self, seconds: float) -> None:
        await _Sleep(seconds)

    async def call(self, segment: Segment, handle: Handle, arguments: tuple[Any, ...]) -> None:
        segment.begin()
        try:
            self._call_within_deadline(handle, arguments)
        except asyncio.CancelledError as error:
            raise RuntimeError(_CANCELLED) from error

    def _call_within_deadline(self, handle: Handle, arguments: tuple[Any, ...]) -> None:
        if self._thread_deadline is not None:
            try:
                return check_result(self._thread_deadline.call(handle, arguments))
            except DeadlineExceeded as error:
                raise self._exceeded().with_traceback(error.__traceback__) from None
        if self._service.deadline is None or threading.current_thread() is not threading.main_thread():
            return check_result(handle(*arguments))
        previous = signal.signal(signal.SIGALRM, self._interrupt)
        try:
            self._is_armed = True
            signal.setitimer(signal.ITIMER_REAL, self._service.deadline)
            result = handle(*arguments)
        finally:
            self._is_armed = False
            signal.setitimer(signal.ITIMER_REAL, 0)
            signal.signal(signal.SIGALRM, previous)
        return check_result(result)

    def _interrupt(self, *_: object) -> None:
        if self._is_armed:
            raise self._exceeded()

    async def _next_records(self, partition: Partition) -> list[Record]:
        """New records end the sleep of a waiting batch early."""
        while not (records := self._take(partition)) and (due := partition.batch_due()) is not None:
            await self.sleep(due - time.monotonic())
        return records

    async def _drain(self, partition: Partition) -> None:
        """Processes the records of a partition, and yields after each turn."""
        processor, service = self.processor, self._service
        is_plain = partition.topic in processor.routes and not service.batch and not service.deadline
        while records := await self._next_records(partition):
            remaining, until = iter(records), time.monotonic() + _TURN
            while is_plain and (count := length_hint(remaining)):
                segment = processor.open(partition, records[-count])
                if (failure := processor.run(partition, segment, remaining, time.monotonic() + _TURN)) is not None:
                    await processor.recover(partition, segment, failure)
                segment.close(segment.current)
                await self.sleep(0)
            for call in () if is_plain else self._calls(partition, records):
                segment = processor.open(partition, call[0])
                await processor.process(partition, segment, call)
                segment.close(call[-1])
                if time.monotonic() > until or call[-1] is records[-1]:
                    await self.sleep(0)
                    until = time.monotonic() + _TURN
        partition.stall = None


class AsyncWorker(Worker):
    """Calls up to `concurrency` coroutine functions at a time. The records of one key stay in order."""

    def __init__(self, process: Process, service: ConsumerService, handlers: Handlers) -> None:
        super().__init__(process, service, handlers)
        self._permits = asyncio.Semaphore(service.concurrency or 1)
        self._woken = asyncio.Event()
        self._schedule: Callable[[Callable[[], None]], object] = lambda _: None
        self._owners: dict[Segment, Partition] = {}
        self._main: asyncio.Task[None] | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._free_bytes = memory_budget() // 2
        """What the tasks of all partitions leave of their memory."""
        process.cancel_handlers = self._cancel

    def run(self) -> None:
        process = self._process
        loop = process.loop
        if loop is None:
            asyncio.run(self._run())
            return
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(self._begin)
        # A loop that does not run, as at the exit of the interpreter, completes no handler.
        while not process.has_returned.wait(0.1):
            if process.stopping.is_set() and not loop.is_running():
                with suppress(RuntimeError):
                    loop.call_soon_threadsafe(self._cancel)
                return
            if loop.is_closed():
                raise ServiceError(_LOOP_ENDED)

    def _begin(self) -> None:
        async def main() -> None:
            try:
                await self._run()
            except (asyncio.CancelledError, GeneratorExit):
                raise
            except BaseException as error:
                # A `SystemExit` that leaves a task would end the application's loop.
                self._process.fail(error)

        def ended(_: object) -> None:
            if not self._process.stopping.is_set():
                self._process.fail(ServiceError(_LOOP_ENDED))
            self._cancel()

        if not self._process.has_returned.is_set():
            self._main = asyncio.create_task(main())
            self._main.add_done_callback(ended)

    def _cancel(self) -> None:
        """Cancels the running handlers of a stopping service. Their records are not committed."""
        for task in self._tasks:
            task.cancel()
        self._process.has_returned.set()

    def wake(self) -> None:
        with suppress(RuntimeError):
            self._schedule(self._woken.set)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def call(self, segment: Segment, handle: Handle, arguments: tuple[Any, ...]) -> None:
        async with self._permits:
            if segment in self._owners:
                self.processor.check(self._owners[segment])
                while isinstance(sender := self.processor.sender, LoopSender) and sender.is_full():
                    await self._tick(self._owners[segment])
            segment.begin()
            result = handle(*arguments)
            if not inspect.isawaitable(result):
                raise ServiceError("the handler is not `async def`\n  help: a consumer with `concurrency` needs that")
            deadline = asyncio.timeout(self._service.deadline)
            try:
                async with deadline:
                    await result
            except TimeoutError:
                if deadline.expired():
                    raise self._exceeded() from None
                raise
            except asyncio.CancelledError as error:
                task = asyncio.current_task()
                if task is not None and task.cancelling():
                    raise
                raise RuntimeError(_CANCELLED) from error

    async def _run(self) -> None:
        self._schedule = asyncio.get_running_loop().call_soon_threadsafe
        feeds: dict[Partition, asyncio.Task[None]] = {}
        # Serving can request a token, which would block the application's loop. The thread that polls then serves.
        may_serve = self._process.loop is None or self._process.config.tokens is None
        sender = self.processor.sender if may_serve else None
        # Sessions and pools need a running event loop, so the user's object can open them in `__aenter__`.
        async with self._owner if isinstance(self._owner, AbstractAsyncContextManager) else nullcontext():
            while not self._process.stopping.is_set():
                self._woken.clear()
                feeds = {partition: feed for partition, feed in feeds.items() if not feed.done()}
                for partition in self.partitions.values():
                    if partition.chunks and partition not in feeds and not partition.is_halted:
                        feeds[partition] = asyncio.create_task(self._feed(partition))
                with suppress(TimeoutError):
                    async with asyncio.timeout(_ACK_INTERVAL if sender is not None and len(sender) else 0.1):
                        await self._woken.wait()
                if sender is not None:
                    sender.serve()
            await asyncio.gather(*feeds.values())

    async def _feed(self, partition: Partition) -> None:
        """Starts a task for each record, and ends when all have finished."""
        running: dict[asyncio.Task[None], Segment] = {}
        last: dict[bytes, asyncio.Task[None]] = {}
        size, concurrency = 0, self._service.concurrency or 1

        def start(records: Sequence[Record]) -> None:
            nonlocal size
            key, length = b"" if self._service.batch else records[0].key(), sum(map(len, records))
            segment = self.processor.open(partition, records[0])
            task = asyncio.create_task(
                self._process_after(None if key is None else last.get(key), partition, segment, records)
            )
            running[task], self._owners[segment], size = segment, partition, size + length
            self._tasks.add(task)
            self._free_bytes -= length + _TASK_BYTES
            if key is not None:
                last[key] = task

            def finished(_: object) -> None:
                nonlocal size
                size, segment.since = size - length, None
                del running[task], self._owners[segment]
                self._tasks.discard(task)
                self._free_bytes += length + _TASK_BYTES
                if key is not None and last.get(key) is task:
                    del last[key]

            task.add_done_callback(finished)

        with suppress(Halted):
            while running or partition.chunks or partition.taken or partition.batch_due() is not None:
                # A partition has one batch at a time, so the next one can grow meanwhile.
                while running and self._service.batch_wait:
                    await asyncio.wait([*running], timeout=_ACK_INTERVAL)
                    self.processor.check(partition)
                for records in self._calls(partition, self._take(partition)):
                    while len(partition.segments) > _MAX_SEGMENTS + concurrency or (
                        (size > _MAX_BYTES or self._free_bytes < 0) and len(running) >= concurrency
                    ):
                        await self._tick(partition)
                    start(records)
                if not (running and self._service.batch_wait):
                    await self._tick(partition)
            partition.stall, partition.is_busy = None, False
        for task in [task for task, segment in running.items() if segment.since is None]:
            task.cancel()
        if running:
            for task in (await asyncio.wait([*running], timeout=WORK_TIMEOUT))[1]:
                task.cancel()

    async def _tick(self, partition: Partition) -> None:
        await asyncio.sleep(_ACK_INTERVAL)
        self.processor.check(partition)

    async def _process_after(
        self, previous: "asyncio.Task[None] | None", partition: Partition, segment: Segment, records: Sequence[Record]
    ) -> None:
        try:
            if previous is not None:
                await asyncio.wait([previous])
            self.processor.check(partition)
            await self.processor.process(partition, segment, records)
            segment.close(records[-1])
        except Halted:
            pass
        except asyncio.CancelledError:
            if not partition.is_halted and not self._process.stopping.is_set():
                is_ending = self._main is not None and self._main.cancelling()
                reason = "the task of a handler was cancelled; its record was not committed"
                self._process.fail(ServiceError(_LOOP_ENDED if is_ending else reason))
        except BaseException as error:
            # An abandoned task ends with `GeneratorExit`.
            if not self._process.has_returned.is_set():
                self._process.fail(error)


def worker_for(process: Process, service: ConsumerService, handlers: Handlers) -> Worker:
    return (AsyncWorker if service.concurrency else SerialWorker)(process, service, handlers)
