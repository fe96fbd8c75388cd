"""Decides which calls fail for the queued records that were not written.

A caller is a task of `asyncio`, or else a thread. Its flush fails for its own losses, even if another has been told of
them. A loss whose caller is not flushing is also shared: it fails every flush in progress, or else the next one, so
that a caller can flush for others.
"""

import threading
import weakref
from asyncio import _get_running_loop, current_task
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

from . import logs
from .errors import SendError

Caller: TypeAlias = weakref.ref[object]

QUEUED_BY: ContextVar[Caller | None] = ContextVar("queued_by", default=None)
"""`wait_for` and `to_thread` run a flush in another task or thread, which inherits this from its real caller."""


def current_caller() -> object:
    loop = _get_running_loop()
    return (loop and current_task(loop)) or threading.current_thread()


@dataclass(slots=True)
class _OwnLosses:
    reason: str
    count: int = 0
    is_relayed: bool = False
    """Whether a flush that the caller may have started has raised them. Its own next flush still does."""


class Closing(NamedTuple):
    """What a close notes when it begins."""

    reported: int
    callers: list[object]


class Losses:
    def __init__(self) -> None:
        self.unreported = 0
        """The shared losses that no call has raised."""
        self._total = 0
        self._shared = 0
        """The losses whose callers were not flushing."""
        self._flushed = 0
        """`_shared` when a flush last ended."""
        self._reason = ""
        self._own: weakref.WeakKeyDictionary[object, _OwnLosses] = weakref.WeakKeyDictionary()
        self._flushing: dict[object, int] = {}
        """The callers that are flushing, and what they have lost meanwhile."""
        self._unlogged: Counter[str] = Counter()
        self._has_logged_total = False
        self._lock = threading.RLock()

    def add(self, caller: Caller, reason: str) -> None:
        with self._lock:
            self._reason = self._reason if self.unreported else reason
            self._unlogged[reason] += 1
            self._total += 1
            if (owner := caller()) is not None:
                own = self._own.setdefault(owner, _OwnLosses(reason))
                own.count += 1
                own.is_relayed = False
            if owner in self._flushing:
                self._flushing[owner] += 1
            else:
                self._share(1)

    def _share(self, count: int) -> None:
        self._shared += count
        self.unreported += count

    @contextmanager
    def flush(self) -> Iterator[None]:
        """Surrounds the wait of a flush, and then raises its `SendError`. An interrupted wait consumes no loss."""
        owner, flushed = current_caller(), self._flushed
        try:
            with self._lock:
                self._flushing.setdefault(owner, 0)
            yield
        except BaseException:
            with self._lock:
                self._share(self._flushing.pop(owner, 0))
            raise
        self.log()
        with self._lock:
            count = self._shared - flushed + self._flushing.pop(owner, 0)
            self._flushed, self.unreported = self._shared, 0
            self._raise(count, [self._own.pop(owner, None), *self._relay(_callers())])

    def begin_close(self) -> Closing:
        with self._lock:
            return Closing(self._total - self.unreported, _callers())

    def end_close(self, closing: Closing) -> None:
        """As the end of a flush, but a loss that a `queue` call has raised concerns only its own caller."""
        self.log()
        with self._lock:
            self._raise(self._total - closing.reported, self._relay(closing.callers))

    def _relay(self, callers: list[object]) -> list[_OwnLosses]:
        found = [own for it in callers if (own := self._own.get(it)) and not own.is_relayed]
        for own in found:
            own.is_relayed = True
        return found

    def _raise(self, count: int, owns: Iterable[_OwnLosses | None]) -> None:
        reason = self._reason
        for own in filter(None, owns):
            count, reason = max(count, own.count), own.reason
        if count:
            raise SendError(f"{_not_written(count)}: {reason}")

    def raise_unreported(self) -> None:
        """For a call that sends. A flush raises these losses again."""
        self.log()
        with self._lock:
            count, self.unreported = self.unreported, 0
            self._raise(count, ())

    def log(self) -> None:
        """Writes one line for each reason, because an outage fails thousands of records at once."""
        if self._unlogged:
            with self._lock:
                reasons, self._unlogged = self._unlogged, Counter()
            for reason, count in reasons.items():
                logs.report(f"{_not_written(count)}: {reason}")

    def log_total(self, unacknowledged: int) -> None:
        """Logs all losses since the start, once, when the producer ends."""
        if (count := self._total + unacknowledged) and not self._has_logged_total:
            self._has_logged_total = True
            logs.report(f"{_not_written(count)} in total")


def _callers() -> list[object]:
    """The current caller, and the one for which it may act."""
    inherited = QUEUED_BY.get()
    return [it for it in (inherited and inherited(), current_caller()) if it is not None]


def _not_written(count: int) -> str:
    return f"{count} queued {'record was' if count == 1 else 'records were'} not written"
