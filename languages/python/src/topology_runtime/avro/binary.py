"""Reads Avro's binary encoding. Each function takes bytes and a position, and returns a value and the next position.

Past the end of the bytes, a function raises `IndexError` or `struct.error`, or returns a position after the end.
"""

import struct
import threading
from collections.abc import Callable
from typing import Any, TypeAlias

from ..errors import DecodeError

Read: TypeAlias = Callable[[bytes, int], tuple[Any, int]]

FLOAT, DOUBLE = struct.Struct("<f"), struct.Struct("<d")
_MAX_EMPTY_ITEMS = 65_536


class Table(dict[int, Any]):
    """The meaning of each number that the encoding allows."""

    def __init__(self, what: str, entries: dict[int, Any], reasons: dict[int, str] | None = None) -> None:
        super().__init__(entries)
        self._what, self._reasons = what, reasons or {}

    def __missing__(self, number: int) -> Any:
        raise DecodeError(self._reasons.get(number, f"{number} is not {self._what}"))


class EmptyItems(threading.local):
    """Counts the items of one record that have no bytes, of which a few bytes can announce billions."""

    count = 0


def read_long(data: bytes, at: int) -> tuple[int, int]:
    number = data[at]
    if number < 0x80:
        return (number >> 1) ^ -(number & 1), at + 1
    number -= 0x80
    for shift in (7, 14, 21, 28, 35, 42, 49, 56, 63):
        at += 1
        byte = data[at]
        if byte < 0x80:
            if shift == 63 and byte > 1:
                break
            number += byte << shift
            return (number >> 1) ^ -(number & 1), at + 1
        number += byte - 0x80 << shift
    raise DecodeError("an integer has more than 64 bits")


def read_int(data: bytes, at: int) -> tuple[int, int]:
    found = read_long(data, at)
    if -0x8000_0000 <= found[0] < 0x8000_0000:
        return found
    raise DecodeError(f"{found[0]} is not in the range of an int")


def read_bytes(data: bytes, at: int) -> tuple[bytes, int]:
    size, at = read_long(data, at)
    if size < 0:
        raise DecodeError("a length is negative")
    if at + size > len(data):
        raise IndexError
    return data[at : at + size], at + size


def read_string(data: bytes, at: int) -> tuple[str, int]:
    content, at = read_bytes(data, at)
    return content.decode(), at


def read_double(data: bytes, at: int) -> tuple[float, int]:
    return DOUBLE.unpack_from(data, at)[0], at + 8


_BOOLEANS = Table("a Boolean", {0: False, 1: True})
SCALARS: dict[str, Read] = {
    "null": lambda data, at: (None, at),
    "boolean": lambda data, at: (_BOOLEANS[data[at]], at + 1),
    "int": read_int,
    "long": read_long,
    "enum": read_long,
    "float": lambda data, at: (FLOAT.unpack_from(data, at)[0], at + 4),
    "double": read_double,
    "bytes": read_bytes,
    "string": read_string,
}


def fixed(size: int) -> Read:
    layout = struct.Struct(f"{size}s")
    return lambda data, at: (layout.unpack_from(data, at)[0], at + size)


def union(branches: list[Read]) -> Read:
    by_index = Table("the index of a branch of its union", dict(enumerate(branches)))

    def read(data: bytes, at: int) -> tuple[Any, int]:
        index, at = read_long(data, at)
        branch: Read = by_index[index]
        return branch(data, at)

    return read


def array(item: Read, empty: EmptyItems | None) -> Read:
    """`empty` is given if the items have no bytes."""

    def read(data: bytes, at: int) -> tuple[list[Any], int]:
        items: list[Any] = []
        while True:
            count, at = read_long(data, at)
            if count == 0:
                return items, at
            if count < 0:
                count, at = -count, read_long(data, at)[1]
            if empty is not None:
                empty.count += count
                if empty.count > _MAX_EMPTY_ITEMS:
                    raise DecodeError("it has too many items without content")
            for _ in range(count):
                value, at = item(data, at)
                items.append(value)

    return read


def entry(item: Read) -> Read:
    """A map is encoded as an array of these."""

    def read(data: bytes, at: int) -> tuple[tuple[str, Any], int]:
        key, at = read_string(data, at)
        value, at = item(data, at)
        return (key, value), at

    return read
