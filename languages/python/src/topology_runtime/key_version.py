"""Decides whether two versions of a schema give every key the same bytes, as `key_version` requires.

The comparison ignores documentation, and is otherwise conservative. It has the rules of Rust services.
"""

import json
import re
from collections import defaultdict
from dataclasses import dataclass, replace
from itertools import dropwhile, takewhile
from typing import TypeAlias

from .avro.model import Node, parse
from .schema import Schema, WriterSchema, tokens

_ANNOTATIONS = [[f'"{name}"', ":"] for name in ("title", "description", "$comment", "$schema")]

_Members: TypeAlias = dict[str, set[tuple[str, ...]]]
"""The words of each field or enum value, by the name of its type. Registries qualify names, so all are unqualified."""


def parse_overrides(text: str) -> dict[str, int]:
    """Parses `TOPOLOGY_KEY_VERSIONS`."""
    versions = {}
    for pair in text.split(","):
        found = re.fullmatch(r"([\w.-]+)=([1-9][0-9]*)", pair.strip())
        if found is None:
            raise ValueError(text)
        versions[found[1]] = int(found[2])
    return versions


def encode_identically(schema: Schema, registered: WriterSchema) -> bool:
    """Whether the keys that `schema` writes are exactly those of a registered version."""
    if schema.kind != registered.kind:
        return False
    if schema.kind == "AVRO":
        return _same_avro(parse(schema.as_writer().text), parse(registered.text, registered.references), set())
    contract = schema.contract
    own = WriterSchema(schema.kind, contract.text, [reference.text for reference in contract.references])
    if schema.kind == "JSON":
        return _json_layout(own) == _json_layout(registered)
    return _protobuf_layout(own, contract.name) == _protobuf_layout(registered, contract.name)


def _same_avro(one: Node, other: Node, visited: set[tuple[Node, Node]]) -> bool:
    def outline(node: Node) -> object:
        names = [*node.symbols, *(field.name for field in node.fields)]
        return node.kind, node.name, node.logical, node.precision, node.scale, node.size, names, len(node.children)

    def inner(node: Node) -> list[Node]:
        return [*node.children, *(field.node for field in node.fields)]

    if (one, other) in visited:
        return True
    visited.add((one, other))
    pairs = zip(inner(one), inner(other), strict=True)
    return outline(one) == outline(other) and all(_same_avro(a, b, visited) for a, b in pairs)


def _json_layout(schema: WriterSchema) -> object:
    """The tokens of a schema and of its references. Their order counts, because properties are written in it."""
    return _json_tokens(schema.text), {_json_tokens(text) for text in schema.references}


def _json_tokens(text: str) -> tuple[str, ...]:
    found: list[str] = []
    for token in tokens(text):
        if token.startswith('"') and found[-2:] in _ANNOTATIONS:
            del found[-2:]
        elif token != ",":
            found.append(f'"{json.loads(token, strict=False)}"' if token.startswith('"') else token)
    return tuple(found)


@dataclass
class _Block:
    """A pair of braces in a `.proto` file."""

    path: tuple[str, ...] = ()
    indexes: tuple[int, ...] = ()
    messages: int = 0
    header: tuple[str, ...] = ()
    """The words that open it, unless it is a message or an enum."""


def _protobuf_layout(schema: WriterSchema, message: str) -> object:
    """The message indexes of a message, and the members of all types that it uses."""
    members: _Members = defaultdict(set)
    for text in schema.references:
        _read_members(text, message, members)
    indexes = _read_members(schema.text, message, members)
    used: _Members = {}
    pending = [_simple(message)]
    while pending:
        if (name := pending.pop()) in members:
            used[name] = members.pop(name)
            pending += (word for member in used[name] for word in member)
    return indexes, used


def _read_members(text: str, message: str, members: _Members) -> tuple[int, ...] | None:
    """Adds the members of a file, and returns the indexes of `message` in it."""
    blocks = [_Block()]
    words: list[str] = []
    package = ""
    found = None
    for token in tokens(text):
        if token not in ("{", "}", ";"):
            words.append(token)
            continue
        outer = blocks[-1]
        if outer.path and (member := _member(words)):
            members[outer.path[-1]].add((*outer.header, *member))
        match token, words:
            case "{", ["message" | "enum" as kind, name]:
                blocks.append(_Block((*outer.path, name), (*outer.indexes, outer.messages)))
                outer.messages += kind == "message"
                if package + ".".join(blocks[-1].path) == message:
                    found = blocks[-1].indexes
            case "{", _:
                blocks.append(replace(outer, header=tuple(words)))
            case "}", _ if len(blocks) > 1:
                blocks.pop()
            case _, ["package", "google.protobuf" | "google.type" | "confluent.type"]:
                # Only some clients register the well-known types as references.
                return None
            case _, ["package", name]:
                package = f"{name}."
        words = []
    return found


def _member(words: list[str]) -> list[str]:
    """The words of a field or an enum value up to its number, and its option `packed`."""
    declaration = [*takewhile(lambda word: word != "[", words)]
    if "=" not in declaration or declaration[0] in ("option", ","):
        return []
    packed = [*dropwhile(lambda word: word != "packed", words)][:3]
    return [_simple(word) for word in declaration + packed]


def _simple(name: str) -> str:
    return name.rpartition(".")[2]
