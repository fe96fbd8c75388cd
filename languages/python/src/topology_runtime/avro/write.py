"""Checks the generated types, and turns them into the plain values that `fastavro` writes."""

import dataclasses
import math
from collections.abc import Mapping
from types import NoneType
from typing import Any

from ..schema import Convert, double, instance_of, int32, int64, located, mistyped
from . import logical
from .classes import function, tag
from .model import Node
from .wire import Wire

_FLOAT_OVERFLOW = 2.0**128 - 2.0**103
"""From this magnitude on, a number is rounded to the infinity of 32 bits."""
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
_INLINE = {"string": "str", "double": "float", "bytes": "bytes", "boolean": "bool"}
"""The types whose exact instances need no other check."""


class Flattener:
    """Compiles a type to a function that raises `TypeError` or `ValueError` for a value that does not fit."""

    def __init__(self, wire: Wire, types: Mapping[str, type]) -> None:
        self._wire, self._types = wire, types
        self._records: dict[Node, Convert] = {}

    def compile(self, node: Node) -> Convert:
        if node.logical:
            return logical.writer(node)
        match node.kind:
            case "record":
                return self._records.get(node) or self._record(node)
            case "union":
                return self._union(node)
            case "array" | "map":
                return self._collection(node)
            case "enum":
                return _enum(node)
            case "fixed":
                return _fixed(node.size)
        scalars: dict[str, Convert] = {
            "int": int32,
            "long": int64,
            "float": _float32,
            "double": double,
        }
        return scalars.get(node.kind) or instance_of(*_TYPES[node.kind])

    def _record(self, node: Node) -> Convert:
        cls: Any = self._types[node.name]
        names: dict[str, Any] = {"cls": cls, "located": located, "mistyped": mistyped}
        self._records[node] = lambda value: names["compiled"](value)
        lines = ["if not isinstance(value, cls): raise mistyped(cls.__name__, value)"]
        for at, (field, attribute) in enumerate(zip(node.fields, dataclasses.fields(cls), strict=True)):
            names[f"f{at}"] = self.compile(field.node)
            inline = None if field.node.logical else _INLINE.get(field.node.kind)
            shortcut = f"v{at} if type(v{at}) is {inline} else " if inline else ""
            lines.append(f"try: v{at} = value.{attribute.name}; v{at} = {shortcut}f{at}(v{at})")
            lines.append(f"except Exception as error: raise located(error, {attribute.name!r}) from None")
        entries = ", ".join(f"'{at}': v{at}" for at in range(len(node.fields)))
        self._records[node] = function("value", [*lines, f"return {{{entries}}}"], names)
        return self._records[node]

    def _collection(self, node: Node) -> Convert:
        item, check, key = self.compile(node.children[0]), instance_of(*_TYPES[node.kind]), instance_of(str)
        if node.kind == "map":
            # Sorted as in Rust, so that equal keys of records have equal bytes and partitions.
            return lambda value: {key(name): item(value[name]) for name in sorted(check(value))}
        return lambda value: list(map(item, check(value)))

    def _union(self, node: Node) -> Convert:
        by_type: dict[type, Convert] = {}
        for index, branch in enumerate(node.children):
            by_type |= dict.fromkeys(self._classes(node, branch), self._branch(node, index))
        if not node.is_tagged:
            is_nullable, null = by_type.pop(NoneType, None) is not None, ("null", None)
            other = next(iter(by_type.values()), instance_of(NoneType))
            return lambda value: null if value is None and is_nullable else other(value)
        if float in by_type:
            by_type.setdefault(int, by_type[float])

        def tagged(value: Any) -> Any:
            for cls in type(value).__mro__:
                if cls in by_type:
                    return by_type[cls](value)
            raise mistyped(" or ".join(map(str, node.children)), value)

        return tagged

    def _branch(self, union: Node, index: int) -> Convert:
        name, convert = self._wire.branch_name(union, index), self.compile(union.children[index])
        if union.is_tagged:
            return lambda value: (name, {"0": convert(value)})
        return lambda value: (name, convert(value))

    def _classes(self, union: Node, branch: Node) -> tuple[type, ...]:
        cls = tag(union, branch, self._types) or self._types.get(branch.name)
        if cls is not None:
            return (cls,)
        return (logical.TYPES[branch.logical],) if branch.logical else _TYPES[branch.kind]


def _float32(value: Any) -> float:
    number = double(value)
    if _FLOAT_OVERFLOW <= abs(number) < math.inf:
        raise ValueError(f"{number} is too large for a float of 32 bits")
    return number


def _enum(node: Node) -> Convert:
    indexes = {symbol: index for index, symbol in enumerate(node.symbols)}

    def convert(value: Any) -> int:
        try:
            return indexes[value]
        except (KeyError, TypeError):
            raise ValueError(f"{value!r} is not a symbol of `{node.name}`") from None

    return convert


def _fixed(size: int) -> Convert:
    check = instance_of(bytes, bytearray)

    def convert(value: Any) -> object:
        if len(check(value)) != size:
            raise ValueError(f"expected {size} bytes, found {len(value)}")
        return bytes(value) if size else {}

    return convert
