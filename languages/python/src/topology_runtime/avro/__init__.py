"""Avro's binary encoding, directly from and to the generated types, as in Rust services.

`fastavro` would change values silently: it reads a negative index of a union and an integer of more than 64 bits as
other values, and guesses the branch of a union. It also refuses nesting that Rust services write, and resolves schemas
by other rules. Checking and converting its dictionaries costs more than this package does. The tests compare with it.

* `model`: parses a schema.
* `logical`: converts times, decimals and UUIDs exactly.
* `classes`: relates the types of a schema to the generated classes.
* `binary`, `read`: read values, by the rules of schema resolution.
* `write`: checks and writes values.
"""

import struct
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ..errors import DecodeError
from ..schema import FRAME_LENGTH, Contract, Schema, WriterSchema
from .binary import SCALARS
from .model import Node, parse
from .read import Resolver
from .write import Encoder


class AvroSchema(Schema):
    """An Avro schema. `types` has the class of each named type, by its full name.

    As in Confluent's serializers, a root of `bytes` has no length.
    """

    kind = "AVRO"

    def __init__(self, contract: Contract, types: Mapping[str, type], definition: str | None = None) -> None:
        self.contract = contract
        self.python_type = types.get(contract.name)
        self._types = types
        self._definition = definition or contract.text
        if not contract.name:
            root = parse(self._definition)
            self.is_nullable = any(node.kind == "null" for node in (root.children if root.kind == "union" else [root]))

    def encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        root = parse(self._definition)
        write = Encoder(self._types).compile(root)
        if root.kind == "bytes":
            return lambda value: frame + SCALARS["bytes"](write(value), 0)[0]
        return lambda value: frame + write(value)

    def decoder(self, writer: WriterSchema, alternatives: Sequence[Schema]) -> Callable[[bytes], Any]:
        resolver = Resolver(self._types)
        written = parse(writer.text, writer.references)
        read = resolver.root(written, parse(self._definition))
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

        if written.kind == "bytes":
            with_length = Encoder({}).compile(Node("bytes"))
            return lambda payload: decode(payload[:FRAME_LENGTH] + with_length(payload[FRAME_LENGTH:]))
        return decode

    def as_writer(self) -> WriterSchema:
        return WriterSchema(self.kind, self._definition)

    def may_read(self, writer: WriterSchema) -> bool:
        return parse(writer.text, writer.references).name == self.contract.name
