"""Derives the schema that `fastavro` gets: it has the same encoding, but leaves `fastavro` no choices.

Integers, Booleans and enums are longs, and logical types are their base types. The fields of a record are named by
their position. Each branch of a tagged union is a record with one field, which is named by the branch's position.
"""

from io import BytesIO
from typing import Any

from fastavro import parse_schema

from ..errors import DecodeError
from .model import Node

_MAX_EMPTY_ITEMS = 65_536


class Table(dict[int, Any]):
    """The meaning of each number that the encoding allows."""

    def __init__(self, what: str, entries: dict[int, Any], reasons: dict[int, str] | None = None) -> None:
        super().__init__(entries)
        self._what, self._reasons = what, reasons or {}

    def __missing__(self, number: int) -> Any:
        raise DecodeError(self._reasons.get(number, f"{number} is not {self._what}"))


class BoundedStream(BytesIO):
    """Limits the number of reads, because a few bytes can announce billions of items that have no bytes."""

    def __init__(self, payload: bytes) -> None:
        super().__init__(payload)
        self._left = 2 * len(payload) + _MAX_EMPTY_ITEMS

    def read(self, size: int | None = -1, /) -> bytes:
        self._left -= 1
        if self._left < 0:
            raise DecodeError("it has too many items without content")
        return super().read(size)


def is_empty(node: Node, within: tuple[Node, ...] = ()) -> bool:
    """Whether the values of a type have no bytes. In an array, each is wrapped in a record that causes a read."""
    if node.kind == "record":
        return node in within or all(is_empty(field.node, (*within, node)) for field in node.fields)
    return node.kind == "null" or (node.kind == "fixed" and node.size == 0)


class Wire:
    """The plain schema of a record."""

    def __init__(self, root: Node) -> None:
        self.has_empty_items = False
        self._names: dict[object, str] = {}
        definitions: dict[str, Any] = {}
        self.schema: Any = parse_schema(self._plain(root), definitions)
        for named in (self.schema, *definitions.values()):
            _check_indexes(named)

    def branch_name(self, union: Node, index: int) -> str:
        """The name by which `fastavro` writes a branch."""
        branch = union.children[index]
        if union.is_tagged and branch.kind != "null":
            return self._names[union, index]
        return self._names.get(branch) or _primitive(branch)

    def _plain(self, node: Node) -> Any:
        if node in self._names:
            return self._names[node]
        match node.kind:
            case "record":
                name = self._name(node)
                return _record(name, {str(at): self._plain(field.node) for at, field in enumerate(node.fields)})
            case "fixed":
                return {"type": "fixed", "name": self._name(node), "size": node.size}
            case "array" if is_empty(node.children[0]):
                self.has_empty_items = True
                read = {"type": "fixed", "name": self._name((node, "read")), "size": 0}
                item = _record(self._name((node, "item")), {"0": self._plain(node.children[0]), "1": read})
                return {"type": "array", "items": item}
            case "array":
                return {"type": "array", "items": self._plain(node.children[0])}
            case "map":
                return {"type": "map", "values": self._plain(node.children[0])}
            case "union":
                return [self._branch(node, index) for index in range(len(node.children))]
        return _primitive(node)

    def _branch(self, union: Node, index: int) -> Any:
        branch = union.children[index]
        if union.is_tagged and branch.kind != "null":
            return _record(self._name((union, index)), {str(index): self._plain(branch)})
        return self._plain(branch)

    def _name(self, owner: object) -> str:
        return self._names.setdefault(owner, f"T{len(self._names)}")


def _primitive(node: Node) -> str:
    return "long" if node.kind in ("boolean", "int", "enum") else node.kind


def _record(name: str, fields: dict[str, Any]) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": name, "type": type_} for name, type_ in fields.items()]}


def _check_indexes(schema: Any) -> Any:
    """Makes the unions of a parsed schema refuse a negative index, which a list would count from its end."""
    if type(schema) is list:
        branches = [_check_indexes(branch) for branch in schema]
        by_index = Table("the index of a branch of its union", dict(enumerate(branches)))
        return type("Union", (list,), {"__getitem__": by_index.__getitem__})(branches)
    if isinstance(schema, dict):
        for field in schema.get("fields", ()):
            field["type"] = _check_indexes(field["type"])
        for key in schema.keys() & {"items", "values"}:
            schema[key] = _check_indexes(schema[key])
    return schema
