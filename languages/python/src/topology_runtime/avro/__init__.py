"""Avro, on `fastavro`.

`fastavro` only moves bytes. Its own logical types, its choice of a union's branch and its schema resolution round,
guess or differ from those of Rust services, so it gets a schema that has none of them:

* `model`: parses a schema.
* `wire`: derives the plain schema with the same encoding that `fastavro` gets.
* `logical`: converts times, decimals and UUIDs exactly.
* `classes`: relates the types of a schema to the generated classes.
* `read`: turns the plain values of a writer's schema into the generated types, by the rules of schema resolution.
* `write`: checks the generated types, and turns them into plain values.
"""

from collections.abc import Callable, Mapping, Sequence
from io import BytesIO
from typing import Any

from fastavro import schemaless_reader, schemaless_writer

from ..errors import DecodeError
from ..schema import FRAME_LENGTH, Contract, Schema, WriterSchema
from .model import Field, Node, parse
from .read import Resolver
from .wire import BoundedStream, Wire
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
        root = parse(writer.text, writer.references)
        wire = Wire(_as_record(root))
        schema, convert = wire.schema, Resolver(self._types).root(root, parse(self._definition))
        build = convert if root.kind == "record" else lambda plain: convert(plain["0"])
        open_stream = BoundedStream if wire.has_empty_items else BytesIO

        def decode(payload: bytes) -> Any:
            stream = open_stream(payload)
            stream.seek(FRAME_LENGTH)
            plain = schemaless_reader(stream, schema)
            if stream.read(1):
                raise DecodeError("it has trailing bytes")
            return build(plain)

        return decode

    def as_writer(self) -> WriterSchema:
        return WriterSchema(self.kind, self._definition)

    def may_read(self, writer: WriterSchema) -> bool:
        return parse(writer.text, writer.references).name == self.contract.name


def _as_record(root: Node) -> Node:
    """`fastavro` parses any other schema again for each value."""
    return root if root.kind == "record" else Node("record", fields=[Field("value", root)])
