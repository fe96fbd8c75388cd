"""Converts Avro's logical types exactly, and refuses the values that the other side cannot hold.

The one exception is a time with more precision than its field, which is truncated, as in Rust services.
"""

import re
import struct
from collections.abc import Callable
from datetime import date, datetime, time, timedelta
from decimal import MAX_EMAX, MAX_PREC, MIN_EMIN, Context, Decimal
from functools import partial
from typing import Any
from uuid import UUID

from ..schema import Convert, int64, mistyped
from ..values import EPOCH, LOCAL_EPOCH, MICROSECOND, Duration, LocalTimestampNanos, TimeMillis, TimestampNanos
from .model import Node

_MILLISECOND = timedelta(milliseconds=1)
_EPOCH_DAY = EPOCH.toordinal()
_EXACT = Context(prec=MAX_PREC, Emax=MAX_EMAX, Emin=MIN_EMIN)
_DURATION = struct.Struct("<III")
_UUID = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_TIMESTAMPS = {
    "timestamp-millis": (EPOCH, _MILLISECOND),
    "timestamp-micros": (EPOCH, MICROSECOND),
    "local-timestamp-millis": (LOCAL_EPOCH, _MILLISECOND),
    "local-timestamp-micros": (LOCAL_EPOCH, MICROSECOND),
}
TYPES: dict[str, type] = dict.fromkeys(_TIMESTAMPS, datetime) | {
    "date": date,
    "time-millis": time,
    "time-micros": time,
    "timestamp-nanos": TimestampNanos,
    "local-timestamp-nanos": LocalTimestampNanos,
    "uuid": UUID,
    "decimal": Decimal,
    "duration": Duration,
}
"""The Python type of each logical type."""


def read(logical: str, plain: int | str | bytes, scale: int = 0, cls: type | None = None) -> Any:
    """Converts one value, such as the default of a field."""
    return reader(Node("fixed" if isinstance(plain, bytes) else "", logical=logical, scale=scale), cls)(plain)


def reader(node: Node, cls: type | None = None) -> Convert:
    """A function from the base type to the Python type, or to its subclass `cls`."""
    logical = node.logical or ""
    make: Any = cls or TYPES[logical]
    if logical in _TIMESTAMPS:
        return _timestamp_reader(*_TIMESTAMPS[logical])
    match logical:
        case "date":
            return _read_date
        case "time-millis" | "time-micros":
            return partial(_read_time, make, 1000 if logical == "time-millis" else 1)
        case "uuid":
            return (lambda plain: make(bytes=plain)) if node.kind == "fixed" else _read_uuid
        case "decimal":
            return lambda plain: make(Decimal(int.from_bytes(plain, signed=True)).scaleb(-node.scale, _EXACT))
        case "duration":
            return lambda plain: make(*_DURATION.unpack(plain))
    return make  # type: ignore[no-any-return]


def writer(node: Node) -> Convert:
    """A function from the Python type to the base type."""
    logical = node.logical or ""
    if logical in _TIMESTAMPS:
        return _timestamp_writer(*_TIMESTAMPS[logical])
    writers: dict[str, Convert] = {
        "date": _write_date,
        "time-millis": lambda value: _write_time(value) // 1000,
        "time-micros": _write_time,
        "uuid": (lambda value: value.bytes) if node.kind == "fixed" else str,
        "decimal": partial(_write_decimal, node),
        "duration": lambda value: _DURATION.pack(*value),
    }
    expected, convert = TYPES[logical], writers.get(logical, lambda value: int64(value.nanos))

    def write(value: Any) -> Any:
        if not isinstance(value, expected):
            raise mistyped(expected.__name__, value)
        return convert(value)

    return write


def _timestamp_reader(epoch: datetime, unit: timedelta) -> Callable[[int], datetime]:
    def read_timestamp(count: int) -> datetime:
        try:
            return epoch + unit * count
        except OverflowError:
            raise ValueError(f"the timestamp {count} is outside the years 1 to 9999 of a datetime") from None

    return read_timestamp


def _timestamp_writer(epoch: datetime, unit: timedelta) -> Callable[[Any], int]:
    first, last = (datetime.min - LOCAL_EPOCH) // unit, (datetime.max - LOCAL_EPOCH) // unit

    def write_timestamp(value: Any) -> int:
        if not isinstance(value, datetime):
            raise mistyped("datetime", value)
        try:
            count = (value - epoch) // unit
        except TypeError:
            expected = "with a time zone, such as datetime.now(UTC)" if epoch.tzinfo else "without a time zone"
            raise ValueError(f"expected a datetime {expected}") from None
        if first <= count <= last:
            return count
        raise ValueError("in UTC, the datetime is outside the years 1 to 9999")

    return write_timestamp


def _read_date(days: int) -> date:
    if not 1 <= days + _EPOCH_DAY <= date.max.toordinal():
        raise ValueError(f"day {days} is outside the years 1 to 9999 of a date")
    return date.fromordinal(days + _EPOCH_DAY)


def _write_date(value: date) -> int:
    if isinstance(value, datetime):
        raise mistyped("date", value)
    return value.toordinal() - _EPOCH_DAY


def _read_time(cls: type[time | TimeMillis], micros_per_unit: int, count: int) -> time:
    seconds, micros = divmod(count * micros_per_unit, 1_000_000)
    if not 0 <= seconds < 86_400:
        raise ValueError(f"{count} is not a time of day")
    return cls(seconds // 3600, seconds // 60 % 60, seconds % 60, micros)


def _write_time(value: time) -> int:
    if value.tzinfo is not None:
        raise ValueError("expected a time without a time zone")
    return ((value.hour * 60 + value.minute) * 60 + value.second) * 1_000_000 + value.microsecond


def _read_uuid(text: str) -> UUID:
    if not _UUID.fullmatch(text):
        raise ValueError("the string is not a UUID")
    return UUID(text)


def _write_decimal(node: Node, value: Decimal) -> bytes:
    if not value.is_finite() or (value and value.adjusted() + node.scale >= node.precision):
        raise ValueError(f"{value} does not fit a decimal with {node.precision - node.scale} digits before the point")
    shifted = value.scaleb(node.scale, _EXACT)
    if shifted != shifted.to_integral_value():
        raise ValueError(f"{value} has more than {node.scale} digits after the point; round it with `quantize`")
    unscaled = int(shifted)
    return unscaled.to_bytes(node.size or max(unscaled, ~unscaled).bit_length() // 8 + 1, signed=True)
