"""Passes each delivery report to the caller who waits for it, or else to the log and the next flush."""

import asyncio
import threading
from collections import Counter, deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Generic, NamedTuple, TypeVar

from confluent_kafka import KafkaError

from . import logs
from .errors import SendError
from .message import Record, offset_of
from .process import Process
from .sender import UNCONFIRMED, Report, failure_of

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
        self._produced = tracker.process.metrics.produced
        self.report_queued: Report = self._report_queued
        """Bound once, because an object for each queued record would keep the garbage collector busy."""

    def _report_queued(self, error: KafkaError | None, record: Record) -> None:
        if error is None and not (self._tracker.is_pipelined and record.offset() is None):
            self._produced[record.topic()] += 1
        else:
            self._tracker.lose(self._failure(error, record))
        self.reported += 1

    def report_sent(self, receipt: Receipt[Delivery], error: KafkaError | None, record: Record) -> None:
        self._tracker.receipts.discard(receipt)
        if error is None and not (self._tracker.is_pipelined and record.offset() is None):
            self._produced[record.topic()] += 1
            receipt.settle(Delivery(record.partition() or 0, offset_of(record)))
        else:
            receipt.settle(self._failure(error, record))
        self.reported += 1

    def _failure(self, error: KafkaError | None, record: Record) -> SendError:
        return failure_of(self._tracker.process, record.topic(), UNCONFIRMED if error is None else error)


class DeliveryTracker:
    """The records of a producer that have no report yet, and the queued ones that were lost."""

    def __init__(self, process: Process) -> None:
        self.process = process
        self.is_pipelined = False
        self.current = Generation(self)
        self.receipts: set[Receipt[Delivery]] = set()
        self.flushing: deque[Generation] = deque()
        self.lost = 0
        self._first_loss = ""
        self._unlogged: Counter[str] = Counter()
        self._lock = threading.RLock()

    def lose(self, error: SendError) -> None:
        with self._lock:
            self._first_loss = self._first_loss if self.lost else str(error)
            self._unlogged[str(error)] += 1
            self.lost += 1

    def raise_losses(self) -> None:
        """Raises `SendError` for the queued records that were lost since the last call."""
        self.log_losses()
        with self._lock:
            count = self.lost
            self.lost = 0
            if count:
                raise SendError(_loss(count, self._first_loss))

    def log_losses(self) -> None:
        """Writes one line for each reason, because an outage fails thousands of records at once."""
        if self._unlogged:
            with self._lock:
                reasons = self._unlogged
                self._unlogged = Counter()
            for reason, count in reasons.items():
                logs.report(_loss(count, reason))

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

    def abort(self, reason: str) -> None:
        """Fails all callers who still wait."""
        with self._lock:
            for receipt in self.receipts.copy():
                receipt.settle(SendError(reason))
            self.receipts.clear()
            while self.flushing:
                self.flushing.popleft().flushed.settle(SendError(reason))


def _loss(count: int, reason: str) -> str:
    return f"{count} queued {'record was' if count == 1 else 'records were'} not written: {reason}"
