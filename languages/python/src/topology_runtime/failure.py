"""Classifies failed attempts, and defines the records of retry topics and dead-letter topics.

These have the original key, value and headers, followed by nine headers that describe the failure.
"""

import time
from contextlib import suppress
from typing import NamedTuple

from .errors import DecodeError, EncodeError, RefusedError, Reject, describe
from .message import HeaderList, Record, headers_of, new_record, offset_of, timestamp_of

_NAMES = [
    f"topology-{name}"
    for name in ("topic", "partition", "offset", "timestamp", "tries", "kind", "error", "service", "failed-at")
]
_MAX_ERROR_LENGTH = 4000
_THRESHOLD = 20
_MAX_PAUSE = 60.0


class DeadlineExceeded(BaseException):
    """Interrupts a handler. Like a cancellation, it passes `except Exception`."""


def kind_of(error: BaseException) -> str:
    """The header `topology-kind`. Only `failed` is retried."""
    if isinstance(error, DecodeError):
        return "poison"
    if isinstance(error, RefusedError):
        return "refused"
    return "rejected" if isinstance(error, Reject | EncodeError) else "failed"


class Origin(NamedTuple):
    """A record as it was first read, and its attempts before it was written to a failure topic."""

    topic: str
    record: Record
    tries: int


def restore(record: Record) -> Origin | None:
    """The original of a record in a failure topic; `None` if the failure headers are missing."""
    with suppress(ValueError):
        headers = headers_of(record)
        own, others = headers[-len(_NAMES) :], headers[: -len(_NAMES)]
        if [name for name, _ in own] == _NAMES:
            topic, partition, offset, timestamp, tries = ((value or b"").decode() for _, value in own[:5])
            position, time_ = (topic, int(partition), int(offset)), int(timestamp) if timestamp else None
            return Origin(topic, new_record(position, record.key(), record.value(), time_, others), int(tries))
    return None


def failure_headers(record: Record, tries: int, error: BaseException, service: str, kind: str) -> HeaderList:
    """The headers with which a record is written to a failure topic, after `tries` attempts in its current topic."""
    origin = restore(record) or Origin(record.topic() or "", record, 0)
    timestamp = timestamp_of(origin.record)
    values = (
        origin.topic,
        origin.record.partition(),
        offset_of(origin.record),
        "" if timestamp is None else timestamp,
        origin.tries + tries,
        kind,
        describe(error)[:_MAX_ERROR_LENGTH],
        service,
        time.time_ns() // 1_000_000,
    )
    own = [(name, str(value).encode(errors="replace")) for name, value in zip(_NAMES, values, strict=True)]
    try:
        return [*headers_of(origin.record), *own]
    except DecodeError:
        return [*own]


def display_key(key: bytes) -> str:
    """A key as text if it is printable, and otherwise in hexadecimal."""
    text = key.decode(errors="surrogateescape")
    shown = f"`{text[:120]}`" if text.isprintable() else f"0x{key[:120].hex()}"
    return f"{shown}... ({len(key)} bytes)" if len(key) > 120 else shown


class CircuitBreaker:
    """Keeps an outage of another system from draining the source topics into the failure topics."""

    def __init__(self, min_pause: float) -> None:
        self._min_pause = self._pause = min_pause
        self._next_trial: float | None = None
        self.failures = 0
        """The records that have used up their retries since the last success."""

    @property
    def is_open(self) -> bool:
        return self.failures >= _THRESHOLD

    def close(self) -> None:
        self.failures, self._pause, self._next_trial = 0, self._min_pause, None

    def admits(self) -> bool:
        """Whether the caller's record may make its last attempt now. One is admitted after each pause."""
        now = time.monotonic()
        if self._next_trial is None:
            self._next_trial = now + self._pause
        if now < self._next_trial:
            return False
        self._pause, self._next_trial = min(self._pause * 2, max(_MAX_PAUSE, self._min_pause)), None
        return True
