"""Parses an Avro schema, as far as its encoding and schema resolution depend on it."""

import json
import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

_PRIMITIVES = {"null", "boolean", "int", "long", "float", "double", "bytes", "string"}
_BASES = {"date": "int", "time-millis": "int", "time-micros": "long", "uuid": "string", "decimal": "bytes"} | {
    f"{local}timestamp-{unit}": "long" for local in ("", "local-") for unit in ("millis", "micros", "nanos")
}


@dataclass(eq=False)
class Node:
    """A type. Recursive types form cycles, so nodes are compared by identity."""

    kind: str
    name: str = ""
    aliases: Sequence[str] = ()
    logical: str | None = None
    precision: int = 0
    scale: int = 0
    size: int = 0
    symbols: Sequence[str] = ()
    default: str | None = None
    children: list["Node"] = field(default_factory=list)
    """The branches of a union, or the one type of the items of an array or map."""
    fields: list["Field"] = field(default_factory=list)

    @property
    def is_tagged(self) -> bool:
        """Whether this is a union in which a value that is not null can have several types."""
        return self.kind == "union" and sum(branch.kind != "null" for branch in self.children) > 1

    def __str__(self) -> str:
        return f"{self.kind} `{self.name}`" if self.name else self.logical or self.kind


@dataclass(eq=False)
class Field:
    name: str
    node: Node
    aliases: Sequence[str] = ()


def parse(text: str, references: Sequence[str] = ()) -> Node:
    """Parses a schema that the registry has accepted. `references` define the names that it uses."""
    names: dict[str, Node] = {}
    for reference in references:
        _node(json.loads(reference, strict=False), "", names)
    return _node(json.loads(text, strict=False), "", names)


def _node(schema: Any, namespace: str, names: dict[str, Node]) -> Node:
    if isinstance(schema, list):
        return Node("union", children=[_node(branch, namespace, names) for branch in schema])
    if isinstance(schema, str):
        found = Node(schema) if schema in _PRIMITIVES else names.get(_full(schema, namespace)) or names.get(schema)
        if found is None:
            raise ValueError(f"the type `{schema}` is not defined")
        return found
    kind = schema["type"]
    if kind in ("record", "error", "enum", "fixed"):
        return _named(schema, namespace, names)
    if kind in ("array", "map"):
        return Node(kind, children=[_node(schema["items" if kind == "array" else "values"], namespace, names)])
    node = _node(kind, namespace, names)
    if _BASES.get(str(schema.get("logicalType"))) == kind:
        _annotate(node, schema, math.inf)
    return node


def _named(schema: dict[str, Any], namespace: str, names: dict[str, Node]) -> Node:
    own = schema.get("namespace")
    name = _full(schema["name"], own if isinstance(own, str) else namespace)
    namespace = name.rpartition(".")[0]
    aliases = [_full(alias, namespace) for alias in schema.get("aliases") or ()]
    node = names[name] = Node("record" if schema["type"] == "error" else schema["type"], name, aliases)
    if node.kind == "record":
        for member in schema["fields"]:
            node.fields.append(
                Field(member["name"], _node(member["type"], namespace, names), member.get("aliases") or ())
            )
    elif node.kind == "enum":
        node.symbols, node.default = schema["symbols"], schema.get("default")
    else:
        node.size = int(schema["size"])
        logical = schema.get("logicalType")
        if logical == "decimal" or (logical, node.size) in (("duration", 12), ("uuid", 16)):
            _annotate(node, schema, math.log10(2) * (8 * node.size - 1))
    return node


def _annotate(node: Node, schema: dict[str, Any], max_precision: float) -> None:
    """Applies the logical type, unless its attributes are not valid: the specification says to ignore it then."""
    if schema["logicalType"] == "decimal":
        precision, scale = schema.get("precision"), schema.get("scale", 0)
        if type(precision) is not int or type(scale) is not int:
            return
        if not (0 <= scale <= precision and 0 < precision <= max_precision):
            return
        node.precision, node.scale = precision, scale
    node.logical = schema["logicalType"]


def _full(name: str, namespace: str) -> str:
    return name.removeprefix(".") if "." in name or not namespace else f"{namespace}.{name}"
