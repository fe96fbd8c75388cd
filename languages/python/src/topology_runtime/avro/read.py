"""Reads the records of a writer's schema as the generated types.

The rules are those of Rust services. Two are stricter than Avro's: different logical types do not match, and neither
does a named type that fits several branches of a union only without its namespace.
"""

import dataclasses
from collections.abc import Mapping
from functools import partial
from typing import Any, NamedTuple

from ..errors import DecodeError
from ..schema import Convert, located
from . import binary, logical
from .binary import FLOAT, Read
from .classes import function, tag
from .model import Node


class Step(NamedTuple):
    """Reads a value with the writer's type, and converts it to the reader's."""

    read: Read
    convert: Convert | None = None

    def joined(self) -> Read:
        read, convert = self
        if convert is None:
            return read

        def both(data: bytes, at: int) -> tuple[Any, int]:
            value, at = read(data, at)
            return convert(value), at

        return both


def _to_float32(number: int) -> float:
    """Rounds once. The lowest bit stands for all that a double would drop, so that they cannot turn into a tie."""
    dropped = max(abs(number).bit_length() - 53, 0)
    if number & ((1 << dropped) - 1):
        number = (number >> dropped | 1) << dropped
    return float(FLOAT.unpack(FLOAT.pack(number))[0])


_PROMOTIONS: dict[tuple[str, str], Convert | None] = {
    **{(kind, kind): None for kind in ("null", "boolean", "int", "long", "float", "double", "bytes", "string")},
    ("int", "long"): None,
    ("int", "float"): _to_float32,
    ("int", "double"): float,
    ("long", "float"): _to_float32,
    ("long", "double"): float,
    ("float", "double"): None,
    ("bytes", "string"): bytes.decode,
    ("string", "bytes"): str.encode,
}
_INLINE: dict[Read, str] = {
    binary.read_string: (
        "size = data[at]\n"
        "if size & 0x81: value, at = {read}(data, at)\n"
        "else: size = at + 1 + (size >> 1); value = data[at + 1 : size].decode(); at = size"
    ),
    binary.read_double: "value, = unpack_double(data, at); at += 8",
    binary.read_long: ("value = data[at]\nif value & 0x81: value, at = {read}(data, at)\nelse: value >>= 1; at += 1"),
}
"""The most common cases, without a call."""


class Resolver:
    """Compiles pairs of a writer's and a reader's type to functions. A mismatch is a `ValueError`."""

    def __init__(self, types: Mapping[str, type]) -> None:
        self._types = types
        self._records: dict[tuple[Node, Node | None], Read] = {}
        self.empty_items: binary.EmptyItems | None = None

    def root(self, writer: Node, reader: Node) -> Read:
        """The names of top-level records are not compared, because the subject relates them."""
        if writer.kind == reader.kind == "record":
            return self._record(writer, reader)
        return self._compile(writer, reader, self._types[reader.name] if reader.kind == "fixed" else None).joined()

    def _compile(self, writer: Node, reader: Node, cls: type | None = None) -> Step:
        if writer.kind == "union":
            return Step(self._from_union(writer, reader))
        if reader.kind == "union":
            return self._to_union(writer, reader)
        if writer.kind == reader.kind and _names_match(writer, reader):
            match writer.kind:
                case "record":
                    return Step(self._record(writer, reader))
                case "enum":
                    return Step(binary.read_long, self._enum(writer, reader))
                case "array" | "map":
                    return self._collection(writer, self._compile(writer.children[0], reader.children[0]).joined())
                case "fixed" if writer.size == reader.size:
                    return Step(binary.fixed(writer.size), _conversion(writer, reader, None, cls))
        if (writer.kind, reader.kind) not in _PROMOTIONS:
            raise ValueError(f"{writer} cannot be read as {reader}")
        return Step(
            binary.SCALARS[writer.kind], _conversion(writer, reader, _PROMOTIONS[writer.kind, reader.kind], cls)
        )

    def _skip(self, writer: Node) -> Read:
        """Reads a field that the reader does not have."""
        match writer.kind:
            case "record":
                return self._record(writer, None)
            case "union":
                return binary.union([self._skip(branch) for branch in writer.children])
            case "array" | "map":
                return self._collection(writer, self._skip(writer.children[0])).read
            case "fixed":
                return binary.fixed(writer.size)
        return binary.SCALARS[writer.kind]

    def _attempt(self, writer: Node, reader: Node, cls: type | None = None) -> Step | ValueError:
        """Compiles one of several alternatives, and forgets the records of one that fails."""
        known = len(self._records)
        try:
            return self._compile(writer, reader, cls)
        except ValueError as error:
            while len(self._records) > known:
                self._records.popitem()
            return error

    def _from_union(self, writer: Node, reader: Node) -> Read:
        attempts = [self._attempt(branch, reader) for branch in writer.children]
        if all(isinstance(attempt, ValueError) for attempt in attempts):
            raise ValueError(str(attempts[0]) if attempts else "the union is empty")
        # An incompatible branch fails only the records that use it.
        return binary.union([it.joined() if isinstance(it, Step) else partial(_refuse, str(it)) for it in attempts])

    def _to_union(self, writer: Node, reader: Node) -> Step:
        branches = sorted(reader.children, key=lambda branch: _affinity(writer, branch))
        attempts = ((branch, self._attempt(writer, branch, tag(reader, branch, self._types))) for branch in branches)
        matches = ((branch, step) for branch, step in attempts if isinstance(step, Step))
        for branch, step in matches:
            if _affinity(writer, branch) == _OTHER_NAME and next(matches, None):
                raise ValueError(f"several branches of the reader's union match {writer}: add an alias to one")
            return step
        raise ValueError(f"no branch of the reader's union matches {writer}")

    def _collection(self, writer: Node, item: Read) -> Step:
        if writer.kind == "map":
            return Step(binary.array(binary.entry(item), None), dict)
        if not _is_empty(writer.children[0], set()):
            return Step(binary.array(item, None))
        self.empty_items = self.empty_items or binary.EmptyItems()
        return Step(binary.array(item, self.empty_items))

    def _enum(self, writer: Node, reader: Node) -> Convert:
        cls = self._types[reader.name]
        members, reasons = {}, {}
        for index, symbol in enumerate(writer.symbols):
            known = symbol if symbol in reader.symbols else reader.default
            if known is None:
                reasons[index] = f"the reader's enum has no symbol `{symbol}` and no default"
            else:
                members[index] = cls(known)
        return binary.Table(f"the index of a symbol of `{writer.name}`", members, reasons).__getitem__

    def _record(self, writer: Node, reader: Node | None) -> Read:
        if (writer, reader) in self._records:
            return self._records[writer, reader]
        cls: Any = object if reader is None else self._types[reader.name]
        names = {"new": object.__new__, "cls": cls, "located": located, "unpack_double": binary.DOUBLE.unpack_from}
        self._records[writer, reader] = lambda data, at: names["compiled"](data, at)
        unset = dict(zip(reader.fields, dataclasses.fields(cls), strict=True)) if reader else {}
        by_name = {alias: field for field in reversed(unset) for alias in field.aliases}
        by_name |= {field.name: field for field in unset}
        lines = ["record = new(cls)"]
        for number, written in enumerate(writer.fields):
            field = by_name.get(written.name)
            if field is None or field not in unset:
                names[f"read{number}"] = self._skip(written.node)
                lines.append(f"at = read{number}(data, at)[1]")
                continue
            try:
                step = names[f"read{number}"], names[f"convert{number}"] = self._compile(written.node, field.node)
            except ValueError as error:
                raise located(error, field.name) from None
            attribute = unset.pop(field).name
            body = _INLINE.get(step.read, "value, at = {read}(data, at)").format(read=f"read{number}").splitlines()
            body.append(f"record.{attribute} = {f'convert{number}(value)' if step.convert else 'value'}")
            lines += ["try:", *(f"    {line}" for line in body)]
            lines.append(f"except ValueError as error: raise located(error, {attribute!r}) from None")
        for number, (field, member) in enumerate(unset.items()):
            has_factory = member.default_factory is not dataclasses.MISSING
            names[f"default{number}"] = member.default_factory if has_factory else member.default
            if names[f"default{number}"] is dataclasses.MISSING:
                raise ValueError(f"the writer has no field `{field.name}`, and the reader has no default")
            lines.append(f"record.{member.name} = default{number}{'()' * has_factory}")
        self._records[writer, reader] = function("data, at", [*lines, "return record, at"], names)
        return self._records[writer, reader]


def _conversion(writer: Node, reader: Node, promote: Convert | None, cls: type | None) -> Convert | None:
    if writer.logical and reader.logical and (writer.logical, writer.scale) != (reader.logical, reader.scale):
        written, read = (f"{it.logical} of scale {it.scale}" if it.precision else it.logical for it in (writer, reader))
        raise ValueError(f"the writer has {written}, the reader has {read}")
    convert = logical.reader(reader, cls) if reader.logical else cls
    if convert is None or promote is None:
        return convert or promote
    return lambda value: convert(promote(value))


def _refuse(reason: str, data: bytes, at: int) -> tuple[Any, int]:
    raise DecodeError(reason)


def _is_empty(node: Node, visited: set[Node]) -> bool:
    """Whether the values of a type have no bytes."""
    if node.kind != "record":
        return node.kind == "null" or (node.kind == "fixed" and node.size == 0)
    if node in visited:
        return True
    visited.add(node)
    return all(_is_empty(field.node, visited) for field in node.fields)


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
