"""Turns the plain values of a writer's schema into the generated types.

The rules are those of Rust services. Two are stricter than Avro's: different logical types do not match, and neither
does a named type that fits several branches of a union only without its namespace.
"""

import dataclasses
import struct
from collections.abc import Mapping
from functools import partial
from typing import Any

from ..errors import DecodeError
from ..schema import Convert, int32, located
from . import logical
from .classes import function, tag
from .model import Node
from .wire import Table, is_empty

_FLOAT = struct.Struct("<f")


def _same(value: Any) -> Any:
    return value


def _to_float32(number: int) -> float:
    """Rounds once. The lowest bit stands for all that a double would drop, so that they cannot turn into a tie."""
    dropped = max(abs(number).bit_length() - 53, 0)
    if number & ((1 << dropped) - 1):
        number = (number >> dropped | 1) << dropped
    return float(_FLOAT.unpack(_FLOAT.pack(number))[0])


_PROMOTIONS: dict[tuple[str, str], Convert] = {
    **{(kind, kind): _same for kind in ("null", "long", "float", "double", "bytes", "string")},
    ("boolean", "boolean"): Table("a Boolean", {0: False, -1: True}).__getitem__,
    ("int", "int"): int32,
    ("int", "long"): _same,
    ("int", "float"): _to_float32,
    ("int", "double"): float,
    ("long", "float"): _to_float32,
    ("long", "double"): float,
    ("float", "double"): _same,
    ("bytes", "string"): bytes.decode,
    ("string", "bytes"): str.encode,
}


class Resolver:
    """Compiles pairs of a writer's and a reader's type to functions. A mismatch is a `ValueError`."""

    def __init__(self, types: Mapping[str, type]) -> None:
        self._types = types
        self._records: dict[tuple[Node, Node], Convert] = {}

    def root(self, writer: Node, reader: Node) -> Convert:
        """The names of top-level records are not compared, because the subject relates them."""
        if writer.kind == reader.kind == "record":
            return self._record(writer, reader)
        return self._compile(writer, reader, self._types[reader.name] if reader.kind == "fixed" else None)

    def _compile(self, writer: Node, reader: Node, cls: type | None = None) -> Convert:
        if writer.kind == "union":
            return self._from_union(writer, reader)
        if reader.kind == "union":
            return self._to_union(writer, reader)
        if writer.kind == reader.kind and _names_match(writer, reader):
            match writer.kind:
                case "record":
                    return self._record(writer, reader)
                case "enum":
                    return self._enum(writer, reader)
                case "array" | "map":
                    return self._collection(writer, reader)
                case "fixed" if writer.size == reader.size:
                    return _scalar(writer, reader, _same, cls)
        if (writer.kind, reader.kind) not in _PROMOTIONS:
            raise ValueError(f"{writer} cannot be read as {reader}")
        return _scalar(writer, reader, _PROMOTIONS[writer.kind, reader.kind], cls)

    def _attempt(self, writer: Node, reader: Node, cls: type | None = None) -> Convert | ValueError:
        """Compiles one of several alternatives, and forgets the records of one that fails."""
        records = dict(self._records)
        try:
            return self._compile(writer, reader, cls)
        except ValueError as error:
            self._records = records
            return error

    def _from_union(self, writer: Node, reader: Node) -> Convert:
        attempts = [self._attempt(branch, reader) for branch in writer.children]
        if all(isinstance(attempt, ValueError) for attempt in attempts):
            raise ValueError(str(attempts[0]) if attempts else "the union is empty")
        # An incompatible branch fails only the records that use it.
        converts = [partial(_refuse, str(it)) if isinstance(it, ValueError) else it for it in attempts]
        by_key = {"null" if it.kind == "null" else str(at): converts[at] for at, it in enumerate(writer.children)}
        null = by_key.pop("null", _same)
        if writer.is_tagged:

            def tagged(plain: dict[str, Any] | None) -> Any:
                if plain is None:
                    return null(None)
                index, value = plain.popitem()
                return by_key[index](value)

            return tagged
        other = next(iter(by_key.values()), _same)
        if null is _same and other is _same:
            return _same
        return lambda plain: null(None) if plain is None else other(plain)

    def _to_union(self, writer: Node, reader: Node) -> Convert:
        branches = sorted(reader.children, key=lambda branch: _affinity(writer, branch))
        attempts = ((branch, self._attempt(writer, branch, tag(reader, branch, self._types))) for branch in branches)
        matches = ((branch, convert) for branch, convert in attempts if not isinstance(convert, ValueError))
        for branch, convert in matches:
            if _affinity(writer, branch) == _OTHER_NAME and next(matches, None):
                raise ValueError(f"several branches of the reader's union match {writer}: add an alias to one")
            return convert
        raise ValueError(f"no branch of the reader's union matches {writer}")

    def _collection(self, writer: Node, reader: Node) -> Convert:
        item = self._compile(writer.children[0], reader.children[0])
        if writer.kind == "array" and is_empty(writer.children[0]):
            return lambda plain: [item(wrapped["0"]) for wrapped in plain]
        if item is _same:
            return _same
        if writer.kind == "array":
            return lambda plain: list(map(item, plain))
        return lambda plain: {key: item(value) for key, value in plain.items()}

    def _enum(self, writer: Node, reader: Node) -> Convert:
        cls = self._types[reader.name]
        members, reasons = {}, {}
        for index, symbol in enumerate(writer.symbols):
            known = symbol if symbol in reader.symbols else reader.default
            if known is None:
                reasons[index] = f"the reader's enum has no symbol `{symbol}` and no default"
            else:
                members[index] = cls(known)
        return Table(f"the index of a symbol of `{writer.name}`", members, reasons).__getitem__

    def _record(self, writer: Node, reader: Node) -> Convert:
        if (writer, reader) in self._records:
            return self._records[writer, reader]
        cls: Any = self._types[reader.name]
        names: dict[str, Any] = {"new": object.__new__, "cls": cls, "located": located}
        self._records[writer, reader] = lambda plain: names["convert"](plain)
        positions = _positions(writer, reader)
        lines = ["record = new(cls)"]
        for at, (field, attribute) in enumerate(zip(reader.fields, dataclasses.fields(cls), strict=True)):
            target = f"record.{attribute.name}"
            if at in positions:
                try:
                    names[f"f{at}"] = self._compile(writer.fields[positions[at]].node, field.node)
                except ValueError as error:
                    raise located(error, field.name) from None
                plain = f"value['{positions[at]}']"
                if names[f"f{at}"] is _same:
                    lines.append(f"{target} = {plain}")
                else:
                    lines.append(f"try: {target} = f{at}({plain})")
                    lines.append(f"except ValueError as error: raise located(error, {attribute.name!r}) from None")
            elif attribute.default is not dataclasses.MISSING:
                names[f"f{at}"] = attribute.default
                lines.append(f"{target} = f{at}")
            elif attribute.default_factory is not dataclasses.MISSING:
                names[f"f{at}"] = attribute.default_factory
                lines.append(f"{target} = f{at}()")
            else:
                raise ValueError(f"the writer has no field `{field.name}`, and the reader has no default")
        self._records[writer, reader] = function([*lines, "return record"], names)
        return self._records[writer, reader]


def _positions(writer: Node, reader: Node) -> dict[int, int]:
    """The position of the writer's field for each reader's field that has one: by name, or else by alias."""
    by_name = {alias: at for at, field in reversed(list(enumerate(reader.fields))) for alias in field.aliases}
    by_name |= {field.name: at for at, field in enumerate(reader.fields)}
    positions: dict[int, int] = {}
    for position, field in enumerate(writer.fields):
        if field.name in by_name:
            positions.setdefault(by_name[field.name], position)
    return positions


def _scalar(writer: Node, reader: Node, promote: Convert, cls: type | None) -> Convert:
    if writer.logical and reader.logical and (writer.logical, writer.scale) != (reader.logical, reader.scale):
        written, read = (f"{it.logical} of scale {it.scale}" if it.precision else it.logical for it in (writer, reader))
        raise ValueError(f"the writer has {written}, the reader has {read}")
    convert = logical.reader(reader, cls) if reader.logical else cls
    if convert is None:
        return promote
    return convert if promote is _same else lambda plain: convert(promote(plain))


def _refuse(reason: str, plain: Any) -> Any:
    raise DecodeError(reason)


def _names_match(writer: Node, reader: Node) -> bool:
    return writer.name.rpartition(".")[2] in [name.rpartition(".")[2] for name in (reader.name, *reader.aliases)]


_SAME, _ALIAS, _OTHER_NAME, _OTHER_KIND = range(4)


def _affinity(writer: Node, branch: Node) -> int:
    """How closely a branch of the reader's union corresponds to a writer's type; the lowest is preferred."""
    if writer.kind != branch.kind:
        return _OTHER_KIND
    if writer.name == branch.name:
        return _SAME
    return _ALIAS if writer.name in branch.aliases else _OTHER_NAME
