"""Avro. `fastavro` writes the bytes, but gets no choices: its logical types round, and it guesses a union's branch.

It does not read them. Its reader returns a value for some malformed bytes, such as a negative index of a union, refuses
records that are nested half as deep as Rust services allow, and resolves schemas by other rules.

* `model`: parses a schema.
* `logical`: converts times, decimals and UUIDs exactly.
* `classes`: relates the types of a schema to the generated classes.
* `wire`, `write`: check the generated types, and turn them into the plain values that `fastavro` writes.
* `binary`, `read`: read the generated types, by the rules of schema resolution.
"""

import struct
from collections.abc import Callable, Mapping, Sequence
from io import BytesIO
from typing import Any

from fastavro import schemaless_writer

from ..errors import DecodeError
from ..schema import FRAME_LENGTH, Contract, Schema, WriterSchema
from .model import Field, Node, parse
from .read import Resolver
from .wire import Wire
from .write import Flattener


class AvroSchema(Schema):
    """An Avro schema. `types` has the class of each named type, by its full name."""

    kind = "AVRO"

    def __init__(self, contract: Contract, types: Mapping[str, type], definition: str | None = None) -> None:
        self.contract = contract
        self.python_type = types[contract.name]
        self._types = types
        self._definition = definition or contract.text

    def encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        root = parse(self._definition)
        wire = Wire(_as_record(root))
        schema, convert = wire.schema, Flattener(wire, self._types).compile(root)
        flatten = convert if root.kind == "record" else lambda value: {"0": convert(value)}

        def encode(value: Any) -> bytes:
            stream = BytesIO()
            schemaless_writer(stream, schema, flatten(value))
            return frame + stream.getvalue()

        return encode

    def decoder(self, writer: WriterSchema, alternatives: Sequence[Schema]) -> Callable[[bytes], Any]:
        resolver = Resolver(self._types)
        read = resolver.root(parse(writer.text, writer.references), parse(self._definition))
        empty_items = resolver.empty_items

        def decode(payload: bytes) -> Any:
            if empty_items is not None:
                empty_items.count = 0
            try:
                value, end = read(payload, FRAME_LENGTH)
            except (IndexError, struct.error):
                raise DecodeError("it is truncated") from None
            if end != len(payload):
                raise DecodeError("it is truncated" if end > len(payload) else "it has trailing bytes")
            return value

        return decode

    def as_writer(self) -> WriterSchema:
        return WriterSchema(self.kind, self._definition)

    def may_read(self, writer: WriterSchema) -> bool:
        return parse(writer.text, writer.references).name == self.contract.name


def _as_record(root: Node) -> Node:
    """`fastavro` parses any other schema again for each value."""
    return root if root.kind == "record" else Node("record", fields=[Field("value", root)])
