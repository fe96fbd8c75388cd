"""The logical types of JSON Schema, which have the Python types of Avro's.

A string is read in any exact notation, and written in that of Rust services. An integer is Avro's number.
"""

import re
from base64 import b64decode, b64encode
from dataclasses import dataclass
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any

from .avro import logical
from .avro.model import Node
from .json_schema import SIGNED, STRING, Choice, Shape, Side
from .schema import Convert, instance_of

_DECIMAL = re.compile(r"[+-]?\d+(\.\d+)?([eE][+-]?\d{1,5})?", re.ASCII)
_DATE = r"\d{4}-\d\d-\d\d"
_OFFSET = r"([Zz]| *UTC| *[+-]\d\d(:?[0-5]\d)?)"

_bytes = instance_of(bytes, bytearray)


@dataclass
class _Converted(Shape):
    base: Shape
    from_base: Convert
    to_base: Convert

    def read(self, plain: Any, choice: Choice | None) -> Any:
        return self.from_base(self.base.read(plain, choice))

    def write(self, value: Any, side: Side) -> Any:
        return self.to_base(value)


def integer(name: str) -> Shape:
    """A date, a time or a timestamp as an integer."""
    node = Node("long", logical=name)
    return _Converted(SIGNED, logical.reader(node), logical.writer(node))


def string(name: str) -> Shape:
    """Any type but a decimal as a string."""
    if name == "bytes":
        return _Converted(STRING, lambda it: b64decode(it, validate=True), lambda it: b64encode(_bytes(it)).decode())
    node = Node("string", logical=name)
    read, write = logical.reader(node), logical.writer(node)
    if name == "uuid":
        return _Converted(STRING, read, write)
    # The round trip checks the value, truncates it to the unit, and converts an instant to UTC.
    return _temporal(name, lambda value: read(write(value)))


def decimal(scale: int) -> Shape:
    """A decimal as a string. It is never rounded."""
    node = Node("bytes", logical="decimal", precision=39, scale=scale)
    read, write = logical.reader(node), logical.writer(node)

    def scaled(value: Any) -> Any:
        if len(unscaled := write(value)) > 16:
            raise ValueError(f"{value} does not fit a decimal of 128 bits")
        return read(unscaled)

    def parse(text: str) -> Any:
        if not _DECIMAL.fullmatch(text):
            raise ValueError(f"`{text:.60}` is not a finite decimal")
        return scaled(Decimal(text))

    return _Converted(STRING, parse, lambda value: f"{scaled(value):f}")


def _temporal(name: str, normalized: Convert) -> Shape:
    cls: Any = logical.TYPES[name]
    digits, unit = (3, "milliseconds") if name.endswith("millis") else (6, "microseconds")
    clock = rf"([01]\d|2[0-3]):\d\d:\d\d(\.\d{{1,{digits}}}0*)?"
    offset = _OFFSET if name.startswith("timestamp") else ""
    pattern = re.compile({date: _DATE, time: clock, datetime: f"{_DATE}[Tt ]{clock}{offset}"}[cls], re.ASCII)

    def parse(text: str) -> Any:
        if not pattern.fullmatch(text):
            raise ValueError(f"`{text:.60}` is not a finite `{name}` in ISO 8601 format, or is more precise")
        return normalized(cls.fromisoformat(text[:11] + text[11:].upper().replace("UTC", "Z").replace(" ", "")))

    def to_text(value: Any) -> Any:
        value = normalized(value)
        return value.isoformat() if cls is date else value.isoformat(timespec=unit).replace("+00:00", "Z")

    return _Converted(STRING, parse, to_text)
