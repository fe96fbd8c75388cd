"""What a handler receives: a decoded record, and information about the process."""

import threading
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from operator import methodcaller
from typing import Any, Generic, TypeAlias, TypeVar, cast

import confluent_kafka

from .errors import DecodeError

K = TypeVar("K")
V = TypeVar("V")

Headers: TypeAlias = Mapping[str, str | bytes | None] | Iterable[tuple[str, str | bytes | None]]
"""The headers of a record to write: a mapping, or pairs if names repeat. Text is written as UTF-8."""

HeaderList: TypeAlias = list[tuple[str, bytes | None]]

Record: TypeAlias = confluent_kafka.Message
"""A record before it is decoded."""

_UNREADABLE: Any = []
_read_headers = methodcaller("headers")


class Message(Generic[K, V]):
    """A record of a topic, with its typed key and value. Create one yourself to call a handler in a test."""

    __slots__ = ("_record", "key", "topic", "value")

    key: K
    value: V
    topic: str
    """The topic's name in the manifest, without the prefix of the environment."""

    def __init__(
        self,
        key: K,
        value: V,
        *,
        topic: str = "",
        partition: int = 0,
        offset: int = 0,
        timestamp: int | None = None,
        headers: Headers = (),
    ) -> None:
        self.key, self.value, self.topic = key, value, topic
        self._record = new_record((topic, partition, offset), None, None, timestamp, header_list(headers))

    @property
    def partition(self) -> int:
        """The partition."""
        return self._record.partition() or 0

    @property
    def offset(self) -> int:
        """The offset in the partition."""
        return offset_of(self._record)

    @property
    def timestamp(self) -> int | None:
        """The create time, or the log append time if the topic uses that, in Unix milliseconds."""
        return timestamp_of(self._record)

    @property
    def headers(self) -> HeaderList:
        """All headers, in the order in which they were written."""
        return list(headers_of(self._record))

    def header(self, name: str) -> bytes | None:
        """The value of the last header with this name."""
        return dict(headers_of(self._record)).get(name)

    def __repr__(self) -> str:
        return f"Message({self.key!r}, {self.value!r}, at {self.topic}[{self.partition}] offset {self.offset})"


@dataclass(frozen=True, slots=True)
class Context:
    """The process in which a handler, or the function of a producer, runs."""

    service: str = ""
    """The name of the service."""
    instance: str = "0"
    """The name of this instance: `TOPOLOGY_INSTANCE`."""
    attempt: int = 1
    """1 at first, 2 in the first retry. A restart or a rebalance resets the count."""
    _stopping: threading.Event = field(default_factory=threading.Event, repr=False)

    @property
    def is_stopping(self) -> bool:
        """Whether the service is shutting down. Running code then has 10 seconds to return."""
        return self._stopping.is_set()

    def wait(self, seconds: float | None = None) -> bool:
        """Sleeps until the time has passed or the service shuts down, and returns `is_stopping`."""
        return self._stopping.wait(seconds)


class _LocalRecord:
    """A record that no client has returned. Only recent versions of `confluent_kafka.Message` have a constructor."""

    __slots__ = ("_headers", "_key", "_position", "_time", "_value")

    def __init__(
        self, position: tuple[str, int, int], key: bytes | None, value: bytes | None, time: int, headers: HeaderList
    ) -> None:
        self._position = position
        self._key = key
        self._value = value
        self._time = time
        self._headers = headers

    def topic(self) -> str:
        return self._position[0]

    def partition(self) -> int:
        return self._position[1]

    def offset(self) -> int:
        return self._position[2]

    def key(self) -> bytes | None:
        return self._key

    def value(self) -> bytes | None:
        return self._value

    def timestamp(self) -> tuple[int, int]:
        return confluent_kafka.TIMESTAMP_CREATE_TIME, self._time

    def headers(self) -> HeaderList | None:
        return self._headers or None

    def error(self) -> None:
        return None

    def __len__(self) -> int:
        return len(self._value or b"")


def new_record(
    position: tuple[str, int, int], key: bytes | None, value: bytes | None, timestamp: int | None, headers: HeaderList
) -> Record:
    """A record as a consumer would return it. `position` is its topic, partition and offset."""
    return cast("Record", _LocalRecord(position, key, value, -1 if timestamp is None else timestamp, list(headers)))


def offset_of(record: Record) -> int:
    return record.offset() or 0


def timestamp_of(record: Record) -> int | None:
    time = record.timestamp()[1]
    return None if time == -1 else time


def headers_of(record: Record) -> HeaderList:
    """For a name that is not UTF-8, `confluent_kafka` sets an exception, but returns and caches a corrupt list.

    Using that list crashes the process. A direct call may be optimized so that it misses the exception.
    """
    try:
        headers: HeaderList | None = _read_headers(record)
    except (UnicodeDecodeError, SystemError):
        record.set_headers(headers := _UNREADABLE)
    if headers is _UNREADABLE:
        raise DecodeError("its headers cannot be decoded: confluent-kafka needs their names in UTF-8")
    return headers or []


def header_list(headers: Headers) -> HeaderList:
    pairs = cast("Iterable[tuple[str, object]]", headers.items() if isinstance(headers, Mapping) else headers)
    found: HeaderList = []
    for name, value in pairs:
        if not isinstance(name, str) or not isinstance(value, str | bytes | None):
            raise TypeError(f"header {name!r} needs a str as its name, and a str, bytes or None as its value")
        found.append((name, value.encode() if isinstance(value, str) else value))
    return found
