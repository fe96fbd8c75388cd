"""The types of the values for which Python has none."""

import enum
from dataclasses import dataclass, field, fields, is_dataclass
from datetime import UTC, datetime, time, timedelta
from typing import Final, NamedTuple, Self, TypeAlias

EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
LOCAL_EPOCH: Final = EPOCH.replace(tzinfo=None)
MICROSECOND: Final = timedelta(microseconds=1)

JsonValue: TypeAlias = bool | int | float | str | list["JsonValue"] | dict[str, "JsonValue"] | None
"""Any JSON."""


class Absent(enum.Enum):
    """The type of `ABSENT`."""

    ABSENT = "absent"

    def __bool__(self) -> bool:
        return False

    def __repr__(self) -> str:
        return "ABSENT"


ABSENT: Final = Absent.ABSENT
"""The value of a JSON property that is missing, where `None` means null."""


class Int32(int):
    """The branch `int` of an Avro union that also has `long`."""


class Float32(float):
    """The branch `float` of an Avro union that also has `double`."""


class TimeMillis(time):
    """The branch `time-millis` of an Avro union that also has `time-micros`."""


class Duration(NamedTuple):
    """Avro's `duration`. Months and days have no fixed length, so it is not a `timedelta`."""

    months: int = 0
    days: int = 0
    milliseconds: int = 0


@dataclass(frozen=True, order=True, slots=True)
class TimestampNanos:
    """Avro's `timestamp-nanos`. A `datetime` has only microseconds."""

    nanos: int
    """Nanoseconds since 1970 in UTC, as `time.time_ns()` returns them."""

    @classmethod
    def from_datetime(cls, value: datetime) -> Self:
        """Converts a `datetime` that has a time zone."""
        return cls((value - EPOCH) // MICROSECOND * 1000)

    def to_datetime(self) -> datetime:
        """The time in UTC, without the last three digits."""
        return EPOCH + MICROSECOND * (self.nanos // 1000)


@dataclass(frozen=True, order=True, slots=True)
class LocalTimestampNanos:
    """Avro's `local-timestamp-nanos`."""

    nanos: int
    """Nanoseconds since 1970 in an unspecified time zone."""

    @classmethod
    def from_datetime(cls, value: datetime) -> Self:
        """Converts a `datetime` that has no time zone."""
        return cls((value - LOCAL_EPOCH) // MICROSECOND * 1000)

    def to_datetime(self) -> datetime:
        """The time, without the last three digits."""
        return LOCAL_EPOCH + MICROSECOND * (self.nanos // 1000)


@dataclass(frozen=True, slots=True)
class Secret:
    """A setting that `repr` and `str` do not show."""

    _value: str = field(repr=False)

    def reveal(self) -> str:
        """The secret itself."""
        return self._value


def hash_of(value: object) -> int:
    """The hash of a generated key, whose fields may be lists, maps and other records."""
    if is_dataclass(value):
        return hash(tuple(hash_of(getattr(value, it.name)) for it in fields(value)))
    if isinstance(value, list | tuple):
        return hash(tuple(map(hash_of, value)))
    if isinstance(value, dict):
        return hash(frozenset((name, hash_of(item)) for name, item in value.items()))
    return hash(bytes(value) if isinstance(value, bytearray) else value)
