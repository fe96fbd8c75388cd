"""Passes each delivery report to the caller who waits for it, or else to `losses`."""

import asyncio
import threading
import weakref
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Generic, NamedTuple, TypeVar, cast

from confluent_kafka import KafkaError

from . import logs
from .errors import SendError
from .losses import QUEUED_BY, Caller, Losses, current_caller
from .message import Record, offset_of
from .process import Process
from .sender import Report, reported_failure

T = TypeVar("T")


class Delivery(NamedTuple):
    """Where a record was written."""

    partition: int
    offset: int


class Receipt(Generic[T]):
    """An outcome that one thread or task waits for. If that caller is interrupted, a failure is logged."""

    __slots__ = ("_outcome", "_wake")

    def __init__(self) -> None:
        self._outcome: list[T | SendError] = []
        self._wake: Callable[[], object] | None = None

    def settle(self, outcome: T | SendError) -> None:
        self._outcome.append(outcome)
        if self._wake is not None:
            try:
                self._wake()
            except RuntimeError:
                # The caller's event loop is closed.
                self._log_failure()

    def wait(self) -> T:
        settled = threading.Event()
        self._wake = settled.set
        try:
            if not self._outcome:
                settled.wait()
        except BaseException:
            self._abandon()
            raise
        return self._result()

    async def wait_async(self) -> T:
        loop = asyncio.get_running_loop()
        settled: asyncio.Future[None] = loop.create_future()
        self._wake = partial(loop.call_soon_threadsafe, _resolve, settled)
        try:
            if not self._outcome:
                await settled
        except BaseException:
            self._abandon()
            raise
        return self._result()

    def _result(self) -> T:
        if isinstance(outcome := self._outcome[0], SendError):
            raise outcome
        return outcome

    def _abandon(self) -> None:
        self._wake = self._log_failure
        self._log_failure()

    def _log_failure(self) -> None:
        with suppress(IndexError):
            if isinstance(outcome := self._outcome.pop(), SendError):
                logs.report(f"the record of a cancelled call was not written: {outcome}")


def _resolve(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


class Generation:
    """The records between two flushes. A flush does not wait for later ones, so other callers cannot starve it."""

    def __init__(self, tracker: "DeliveryTracker") -> None:
        self.accepted = 0
        self.reported = 0
        self.flushed: Receipt[None] = Receipt()
        self._tracker = tracker

    def report_sent(self, receipt: Receipt[Delivery], error: KafkaError | None, record: Record) -> None:
        self._tracker.receipts.discard(receipt)
        if error is None and not (self._tracker.is_pipelined and record.offset() is None):
            self._tracker.process.metrics.produced[record.topic()] += 1
            receipt.settle(Delivery(record.partition() or 0, offset_of(record)))
        else:
            receipt.settle(reported_failure(self._tracker.process, error, record))
        self.reported += 1


class _QueuedRecords:
    """The records of one caller in one generation."""

    __slots__ = ("_caller", "_generation", "_needs_offset", "_produced", "_tracker")

    def __init__(self, tracker: "DeliveryTracker", generation: Generation, caller: Caller) -> None:
        self._generation = generation
        self._caller = caller
        self._tracker = tracker
        self._needs_offset = tracker.is_pipelined
        self._produced = tracker.process.metrics.produced

    def report(self, error: KafkaError | None, record: Record) -> None:
        if error is None and not (self._needs_offset and record.offset() is None):
            self._produced[record.topic()] += 1
        else:
            self._tracker.losses.add(self._caller, str(reported_failure(self._tracker.process, error, record)))
        self._generation.reported += 1


class DeliveryTracker:
    """The records of a producer that have no report yet, and the queued ones that were lost."""

    def __init__(self, process: Process) -> None:
        self.process = process
        self.is_pipelined = False
        self.current = Generation(self)
        self.receipts: set[Receipt[Delivery]] = set()
        self.flushing: deque[Generation] = deque()
        self.losses = Losses()
        self.thread = threading.local()
        """`last` has the generation, event loop, caller and report of each thread's last queued record."""
        self._lock = threading.RLock()

    def report_for(self, generation: Generation) -> Report:
        """The report of the current caller. An object for each record would keep the garbage collector busy."""
        owner = current_caller()
        with suppress(AttributeError):
            last, _, caller, report = self.thread.last
            if last is generation and caller() is owner:
                return cast("Report", report)
        caller = weakref.ref(owner)
        QUEUED_BY.set(caller)
        made = _QueuedRecords(self, generation, caller).report
        self.thread.last = (generation, owner.get_loop() if asyncio.isfuture(owner) else None, caller, made)
        return made

    def begin_flush(self) -> Receipt[None]:
        with self._lock:
            ended = self.current
            self.current = Generation(self)
            self.flushing.append(ended)
        return ended.flushed

    def end_flushes(self, pending: Callable[[], int]) -> None:
        """An exception from a signal handler can skip a count, so an empty client ends a flush too."""
        with self._lock:
            while self.flushing and (self.flushing[0].reported >= self.flushing[0].accepted or not pending()):
                self.flushing.popleft().flushed.settle(None)

    def reopen(self, generation: Generation) -> None:
        """Makes later flushes wait for a record that reached the client only after another caller's flush had ended."""
        with self._lock:
            if generation not in self.flushing:
                self.flushing.appendleft(generation)

    def unacknowledged(self) -> int:
        """The queued records without a report."""
        with self._lock:
            return max(sum(it.accepted - it.reported for it in (*self.flushing, self.current)) - len(self.receipts), 0)

    def abort(self, reason: str) -> None:
        """Fails all callers who still wait."""
        with self._lock:
            for receipt in self.receipts.copy():
                receipt.settle(SendError(reason))
            self.receipts.clear()
            while self.flushing:
                self.flushing.popleft().flushed.settle(SendError(reason))
