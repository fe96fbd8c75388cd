"""Writes the generated types, and refuses a value that does not fit its schema."""

import dataclasses
from collections.abc import Callable, Mapping
from types import NoneType
from typing import Any, TypeAlias

from ..schema import double, from_numpy, instance_of, int32, int64, located, mistyped
from . import logical
from .binary import DOUBLE, FLOAT
from .classes import function, tag
from .model import Node

Write: TypeAlias = Callable[[Any], bytes]
"""Raises `TypeError` or `ValueError` for a value that does not fit."""

_TYPES: dict[str, tuple[type, ...]] = {
    "null": (NoneType,),
    "boolean": (bool,),
    "int": (int,),
    "long": (int,),
    "float": (float,),
    "double": (float,),
    "bytes": (bytes, bytearray),
    "string": (str,),
    "array": (list, tuple),
    "map": (dict, Mapping),
}
_CHECKS = {kind: instance_of(*types) for kind, types in _TYPES.items()}
_SMALL = [bytes([number << 1]) for number in range(64)]


def _varint(number: int) -> bytes:
    if 0 <= number < 64:
        return _SMALL[number]
    rest, written = (number << 1) ^ (number >> 63), []
    while rest > 0x7F:
        written.append(rest & 0x7F | 0x80)
        rest >>= 7
    written.append(rest)
    return bytes(written)


def _null(value: Any) -> bytes:
    _CHECKS["null"](value)
    return b""


def _float(value: Any) -> bytes:
    try:
        return FLOAT.pack(double(value))
    except OverflowError:
        raise ValueError(f"{value} is too large for a float of 32 bits") from None


def _bytes(value: Any) -> bytes:
    content: bytes = _CHECKS["bytes"](value)
    return _varint(len(content)) + content


def _string(value: Any) -> bytes:
    if not isinstance(value, str):
        raise mistyped("str", value)
    content = value.encode()
    size = len(content)
    return (_SMALL[size] if size < 64 else _varint(size)) + content


_SCALARS: dict[str, Write] = {
    "null": _null,
    "boolean": lambda value: b"\x01" if _CHECKS["boolean"](value) else b"\0",
    "int": lambda value: _varint(int32(value)),
    "long": lambda value: _varint(int64(value)),
    "float": _float,
    "double": lambda value: DOUBLE.pack(double(value)),
    "bytes": _bytes,
    "string": _string,
}


class Encoder:
    """Compiles types to functions."""

    def __init__(self, types: Mapping[str, type]) -> None:
        self._types = types
        self._records: dict[Node, Write] = {}

    def compile(self, node: Node) -> Write:
        match node.kind:
            case "record":
                return self._records.get(node) or self._record(node)
            case "union":
                return self._union(node)
            case "array" | "map":
                return self._collection(node)
            case "enum":
                return _enum(node)
        write = _fixed(node.size) if node.kind == "fixed" else _SCALARS[node.kind]
        if node.logical is None:
            return write
        # The conversion of a logical type yields a number in the range of its base type.
        convert, base = logical.writer(node), _varint if node.kind in ("int", "long") else write
        return lambda value: base(convert(value))

    def _record(self, node: Node) -> Write:
        cls: Any = self._types[node.name]
        names: dict[str, Any] = {"cls": cls, "located": located, "mistyped": mistyped}
        self._records[node] = lambda value: names["compiled"](value)
        lines = ["if not isinstance(value, cls): raise mistyped(cls.__name__, value)"]
        for at, (field, attribute) in enumerate(zip(node.fields, dataclasses.fields(cls), strict=True)):
            names[f"write{at}"] = self.compile(field.node)
            lines.append(f"try: part{at} = write{at}(value.{attribute.name})")
            lines.append(f"except Exception as error: raise located(error, {attribute.name!r}) from None")
        parts = "".join(f"part{at}, " for at in range(len(node.fields)))
        self._records[node] = function("value", [*lines, f"return b''.join(({parts}))"], names)
        return self._records[node]

    def _collection(self, node: Node) -> Write:
        item, check, is_map = self.compile(node.children[0]), _CHECKS[node.kind], node.kind == "map"

        def write(value: Any) -> bytes:
            if is_map:
                # Sorted as in Rust, so that equal keys of records have equal bytes and partitions.
                items = [_string(key) + item(value[key]) for key in sorted(check(value))]
            else:
                items = list(map(item, check(value)))
            return b"".join((_varint(len(items)), *items, b"\0")) if items else b"\0"

        return write

    def _union(self, node: Node) -> Write:
        """The class of a value selects its branch."""
        branches: dict[type, tuple[bytes, Write]] = {}
        for index, branch in enumerate(node.children):
            branches |= dict.fromkeys(self._classes(node, branch), (_varint(index), self.compile(branch)))
        null = branches.pop(NoneType, (None,))[0]
        if float in branches:
            branches.setdefault(int, branches[float])
        if branches and not node.is_tagged:
            branches[object] = next(iter(branches.values()))

        def write(value: Any) -> bytes:
            if value is None and null is not None:
                return null
            for cls in type(value).__mro__:
                if cls in branches:
                    index, write_branch = branches[cls]
                    return index + write_branch(value)
            if type(converted := from_numpy(value)) is not type(value):
                return write(converted)
            raise mistyped(" or ".join(map(str, node.children)), value)

        return write

    def _classes(self, union: Node, branch: Node) -> tuple[type, ...]:
        cls = tag(union, branch, self._types) or self._types.get(branch.name)
        if cls is not None:
            return (cls,)
        return (logical.TYPES[branch.logical],) if branch.logical else _TYPES[branch.kind]


def _enum(node: Node) -> Write:
    indexes = {symbol: _varint(index) for index, symbol in enumerate(node.symbols)}

    def write(value: Any) -> bytes:
        try:
            return indexes[value]
        except (KeyError, TypeError):
            raise ValueError(f"{value!r} is not a symbol of `{node.name}`") from None

    return write


def _fixed(size: int) -> Write:
    def write(value: Any) -> bytes:
        if len(_CHECKS["bytes"](value)) != size:
            raise ValueError(f"expected {size} bytes, found {len(value)}")
        return bytes(value)

    return write
