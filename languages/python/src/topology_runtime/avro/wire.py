"""Derives the schema with which `fastavro` writes: it has the same encoding, but leaves `fastavro` no choices.

Integers and enums are longs, and logical types are their base types. The fields of a record are named by their
position. Each branch of a tagged union is a record with one field, so that it has a name of its own.
"""

from typing import Any

from fastavro import parse_schema

from .model import Node


class Wire:
    def __init__(self, root: Node) -> None:
        self._names: dict[object, str] = {}
        self.schema = parse_schema(self._plain(root))

    def branch_name(self, union: Node, index: int) -> str:
        """The name by which `fastavro` selects a branch."""
        branch = union.children[index]
        return self._names.get((union, index)) or self._names.get(branch) or _primitive(branch)

    def _plain(self, node: Node) -> Any:
        if node in self._names:
            return self._names[node]
        match node.kind:
            case "record":
                name = self._name(node)
                return _record(name, [self._plain(field.node) for field in node.fields])
            case "fixed" if node.size == 0:
                return _record(self._name(node), [])
            case "fixed":
                return {"type": "fixed", "name": self._name(node), "size": node.size}
            case "array":
                return {"type": "array", "items": self._plain(node.children[0])}
            case "map":
                return {"type": "map", "values": self._plain(node.children[0])}
            case "union" if node.is_tagged:
                return [_record(self._name((node, at)), [self._plain(it)]) for at, it in enumerate(node.children)]
            case "union":
                return [self._plain(branch) for branch in node.children]
        return _primitive(node)

    def _name(self, owner: object) -> str:
        return self._names.setdefault(owner, f"T{len(self._names)}")


def _primitive(node: Node) -> str:
    return "long" if node.kind in ("int", "enum") else node.kind


def _record(name: str, types: list[Any]) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": str(at), "type": it} for at, it in enumerate(types)]}
