"""A topic of the manifest, and its binding to a cluster: its name there, and the encoding of its keys and values.

Keys and values with a schema have Confluent's wire format, unless they are declared without framing. The others match
Kafka's built-in serializers.
"""

import struct
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Generic, Literal, TypeAlias, TypeVar, cast, overload

from .config import MAX_MESSAGE_BYTES, Config
from .errors import DecodeError, EncodeError, RegistryError
from .id_header import NAMES, display_id, prefix_of
from .json_schema import JsonSchema
from .message import HeaderList, Headers, Record, header_list, headers_of
from .model_schema import ModelSchema
from .registry import NotFoundError, Registry
from .schema import FRAME_LENGTH, Schema, WriterSchema, instance_of, int32, int64, mistyped

K = TypeVar("K")
V = TypeVar("V")
M = TypeVar("M")

Format: TypeAlias = Literal["nothing", "bytes", "string", "int", "long", "double"] | list[tuple[str, Schema]] | Schema
"""A built-in encoding, the allowed schemas with their subjects, or the schema of records without a schema id."""

REGISTRATION_TIMEOUT = 5.0
"""How long a schema may be missing, because the followers of a registry learn of it later than its leader."""
_UNREGISTERED_TTL = 10.0
_MAX_UNREGISTERED = 1000


@dataclass(frozen=True, eq=False)
class Topic(Generic[K, V]):
    """A topic with keys of type `K` and values of type `V`."""

    name: str
    """Its name in the manifest."""
    key: Format
    value: Format
    tombstones: bool = False
    """Whether a value may be `None`, which deletes its key."""
    max_message_bytes: int = MAX_MESSAGE_BYTES
    key_version: int | None = None
    """The registered version whose id keys are written with. `TOPOLOGY_KEY_VERSIONS` overrides it."""
    partitioner: Literal["murmur2", "crc32"] = "murmur2"
    compression: Literal["none", "gzip", "snappy", "lz4", "zstd"] = "lz4"
    null_keys: bool = False
    """Whether a key may be `None`."""
    headers: Sequence[Mapping[str, str]] = ()
    """The constant headers of each schema of `value`, in order."""
    type_header: str | None = None
    """The one of them that names the schema of a value, which then has no schema id."""

    def bind(self, config: Config) -> "Binding[K, V]":
        """The name and the encodings of this topic in an environment. Keep the result: it caches schemas."""
        return Binding(self, config.topic_prefix(self.name), config.registry, config.key_versions.get(self.name))

    @overload
    def with_value_class(self, model: type[M]) -> "Topic[K, M]": ...
    @overload
    def with_value_class(self, model: object) -> "Topic[K, Any]": ...
    def with_value_class(self, model: object) -> "Topic[K, Any]":
        """This topic with a Pydantic model, or a union of models, for its values. They must have one JSON Schema."""
        schemas = [it for _, it in self.value] if isinstance(self.value, list) else [self.value]
        generated = schemas[0].generated if isinstance(schemas[0], ModelSchema) else schemas[0]
        if len(schemas) > 1 or not isinstance(generated, JsonSchema):
            raise TypeError(f"cannot bind a class to the values of topic `{self.name}`: they need one JSON Schema")
        schema = ModelSchema(generated, model)
        value: Format = [(self.value[0][0], schema)] if isinstance(self.value, list) else schema
        return cast("Topic[K, Any]", replace(self, value=value))

    def __repr__(self) -> str:
        return f"Topic({self.name!r})"


class Binding(Generic[K, V]):
    """Encodes and decodes the records of a topic for any Kafka client. It is thread-safe.

    The first use of a schema blocks for a request to the registry, and raises `RegistryError` if that fails. Try again
    then: only `DecodeError` and `EncodeError` say that the record is at fault.
    """

    def __init__(self, topic: Topic[K, V], prefix: str, registry: Registry, key_version: int | None = None) -> None:
        self.topic = topic
        self.name = prefix + topic.name
        """The name of the topic on the cluster."""
        self.keys = Codec("key", topic.key, prefix, registry, is_nullable=topic.null_keys)
        self.keys.version = key_version or topic.key_version
        self._schemas = [schema for _, schema in topic.value] if isinstance(topic.value, list) else []
        self._headers = [header_list(headers) for headers in topic.headers]
        self.values: Codec
        if topic.type_header is None:
            self.values = Codec("value", topic.value, prefix, registry, is_nullable=topic.tombstones)
        else:
            self.values = _TypeHeaderCodec(topic, topic.type_header, self._schemas, registry)
        self._reads_headers = bool(self.keys.schemas or self.values.schemas or topic.type_header)

    def headers(self, value: V) -> HeaderList:
        """The constant headers that a record with this value must have."""
        if value is None or not self._headers:
            return []
        return list(self._headers[_index_of(self._schemas, value) if len(self._headers) > 1 else 0])

    def encode_key(self, key: K) -> bytes | None:
        """The bytes of a key."""
        return self.keys.encode(key)

    def encode_value(self, value: V) -> bytes | None:
        """The bytes of a value; `None` for a tombstone."""
        return self.values.encode(value)

    def decode_key(self, payload: bytes | None, headers: Headers | None = None) -> K:
        """Reads a key that was written with any compatible version of its schema, which a header may name."""
        return self.keys.decode_blocking(payload, headers)  # type: ignore[no-any-return]

    def decode_value(self, payload: bytes | None, headers: Headers | None = None) -> V:
        """Reads a value that was written with any compatible version of its schema, which a header may name."""
        return self.values.decode_blocking(payload, headers)  # type: ignore[no-any-return]

    def _decode(self, record: Record) -> tuple[Any, Any]:
        """The key and the value of a record. It never blocks, but raises `UnknownSchema`."""
        try:
            headers = headers_of(record) if self._reads_headers else None
        except DecodeError:
            headers = None
        if not headers:
            return self.keys.decode(record.key()), self.values.decode(record.value())
        last = dict(headers)
        return self.keys.decode_with(record.key(), last), self.values.decode_with(record.value(), last)


class UnknownSchema(Exception):
    """Not yet a failure: the writer's schema must be fetched first."""

    def __init__(self, codec: "Codec", schema_id: int) -> None:
        super().__init__(f"schema id {schema_id} is not known yet")
        self.codec, self.schema_id = codec, schema_id


def _prefixed(prefix: str, subject: str) -> str:
    """The prefix of an environment follows the registry context."""
    start = subject.find(":", 1) + 1 if subject.startswith(":.") else 0
    return subject[:start] + prefix + subject[start:]


class Codec:
    """The encoding of a topic's keys or values. `decode` never blocks: it raises `UnknownSchema` instead."""

    def __init__(self, side: str, format_: Format, prefix: str, registry: Registry, *, is_nullable: bool) -> None:
        self._side, self._prefix, self._registry = side, prefix, registry
        self._is_nullable = is_nullable or format_ == "nothing"
        registered = [] if isinstance(format_, str | Schema) else format_
        self.schemas = [(_prefixed(prefix, subject), it) for subject, it in registered]
        for schema in [format_] if isinstance(format_, Schema) else [it for _, it in registered]:
            schema.load()
        self._is_nullable |= any(schema.is_nullable for _, schema in self.schemas)
        self.version: int | None = None
        """The registered version whose id is written in place of the schema's own."""
        self._encoders: dict[Schema, Callable[[Any], bytes]] = {}
        self._by_type: dict[type, Callable[[Any], bytes | None]] = {}
        self._by_frame: dict[bytes, Callable[[bytes], Any]] = {}
        self._writers: dict[bytes, WriterSchema] = {}
        self._unregistered: dict[int, float] = {}
        self._write: Callable[[Any], bytes | None] = self._write_framed
        self.decode: Callable[[bytes | None], Any] = self._decode_framed
        if isinstance(format_, str):
            self._write, self._read = _BUILT_IN[format_]
            self.decode = self._decode_plain
        elif isinstance(format_, Schema):
            self._write, self._read = format_.without_framing(is_key=side == "key")
            self.decode = self._decode_plain

    def encode(self, value: Any) -> bytes | None:
        if value is None and self._is_nullable:
            return None
        try:
            return (self._by_type.get(type(value), self._write) if self._by_type else self._write)(value)
        except RegistryError:
            raise
        except Exception as error:
            raise EncodeError(f"the {self._side} cannot be encoded: {self._explain(value, error)}") from None

    def _explain(self, value: object, error: Exception) -> object:
        if value is None:
            return f"it is None, but the topic does not allow a null {self._side}"
        return mistyped("str", value) if self._write is str.encode and isinstance(error, TypeError) else error

    def decode_with(self, payload: bytes | None, headers: Mapping[str, bytes | None]) -> Any:
        """As `decode`, for a record whose headers may name the schema.

        The header has precedence. But a program that passes headers on may have copied it from another record, so it
        is ignored if the payload can be decoded only without it.
        """
        header = headers.get(NAMES[self._side])
        if not header or payload is None or not self.schemas or (prefix := prefix_of(header)) is None:
            return self.decode(payload)
        try:
            return self.decode(prefix + payload)
        except DecodeError:
            with suppress(DecodeError):
                return self.decode(payload)
            raise

    def decode_blocking(self, payload: bytes | None, headers: Headers | None = None) -> Any:
        last = dict(header_list(headers)) if headers else {}
        since = time.monotonic()
        while True:
            try:
                return self.decode_with(payload, last)
            except UnknownSchema as unknown:
                schema_id = unknown.schema_id
            if not self.fetch(schema_id, since):
                time.sleep(0.25)

    def look_up(self, subject: str, schema: Schema) -> None:
        """Requests the id of one of `schemas`."""
        try:
            if self.version is not None and len(self.schemas) == 1:
                frame = _frame(self._registry.pinned_id(subject, self.version, schema, self._prefix))
            else:
                frame = _frame(self._registry.look_up(subject, schema, self._prefix))
        except NotFoundError:
            problem = f"schema `{schema.contract.name}` is not registered under subject `{subject}`"
            raise NotFoundError(f"{problem}\n  help: run `topology apply`", is_permanent=True) from None
        self._writers[frame] = schema.as_writer()
        self._by_frame[frame] = schema.decoder(schema.as_writer(), [it for _, it in self.schemas])
        self._encoders[schema] = schema.key_encoder(frame) if self._side == "key" else schema.encoder(frame)
        if schema.python_type is not None:
            self._by_type[schema.python_type] = self._encoders[schema]

    def fetch(self, schema_id: int, arrived: float) -> bool:
        """Requests a writer's schema. Returns false if the registry may not know it yet."""
        try:
            writer = self._registry.writer_schema(schema_id, [subject for subject, _ in self.schemas])
        except NotFoundError:
            if time.monotonic() - arrived < REGISTRATION_TIMEOUT:
                return False
            # Arbitrary bytes can look like any id.
            if len(self._unregistered) >= _MAX_UNREGISTERED:
                self._unregistered.clear()
            self._unregistered[schema_id] = time.monotonic() + _UNREGISTERED_TTL
            return True
        self._writers[_frame(schema_id)] = writer
        self._by_frame[_frame(schema_id)] = self._decoder(schema_id, writer)
        return True

    def writer_of(self, payload: bytes) -> WriterSchema | None:
        """The schema that a payload names; `None` if it has no registered id. Raises `UnknownSchema`."""
        writer = self._writers.get(payload[:FRAME_LENGTH])
        if writer is None and isinstance(unknown := self._unknown(payload), UnknownSchema):
            raise unknown
        return writer

    def _decoder(self, schema_id: int, writer: WriterSchema) -> Callable[[bytes], Any]:
        schemas = [schema for _, schema in self.schemas]
        try:
            for schema in schemas:
                if schema.kind == writer.kind and (len(schemas) == 1 or schema.may_read(writer)):
                    return schema.decoder(writer, schemas)
            reason = f"it is another {writer.kind} schema"
        except Exception as error:
            reason = str(error)

        def refuse(_: bytes) -> Any:
            names = " or ".join(f"`{schema.contract.name or subject}`" for subject, schema in self.schemas)
            raise DecodeError(f"schema id {display_id(schema_id)} cannot be read as {names}: {reason}")

        return refuse

    def _write_framed(self, value: Any) -> bytes:
        """Writes the first value of a class, or one whose class does not identify its schema."""
        subject, schema = self.schemas[_index_of([schema for _, schema in self.schemas], value)]
        if schema not in self._encoders:
            self.look_up(subject, schema)
        return self._encoders[schema](value)

    def _decode_plain(self, payload: bytes | None) -> Any:
        if payload is None:
            return self._null()
        try:
            return self._read(payload)
        except MemoryError:
            raise
        except Exception as error:
            raise self._poison(str(error)) from None

    def _decode_framed(self, payload: bytes | None) -> Any:
        if payload is None:
            return self._null()
        decode = self._by_frame.get(payload[:FRAME_LENGTH])
        if decode is None:
            raise self._unknown(payload)
        try:
            return decode(payload)
        except MemoryError:
            raise
        except Exception as error:
            raise self._poison(str(error)) from None

    def _null(self) -> None:
        if not self._is_nullable:
            raise self._poison("it is null, but the topic does not allow null")

    def _unknown(self, payload: bytes) -> Exception:
        if len(payload) < FRAME_LENGTH or payload[0] != 0:
            found = f"{len(payload)} bytes" if len(payload) < FRAME_LENGTH else f"first byte {payload[0]:#04x}"
            return self._poison(f"it is not framed: expected a zero byte and a four-byte schema id, found {found}")
        schema_id = int.from_bytes(payload[1:FRAME_LENGTH])
        if self._unregistered.get(schema_id, 0) > time.monotonic():
            return self._poison(f"the registry has no schema with id {display_id(schema_id)}")
        return UnknownSchema(self, schema_id)

    def _poison(self, reason: str) -> DecodeError:
        return DecodeError(f"its {self._side} cannot be decoded: {reason}")


class _TypeHeaderCodec(Codec):
    """Plain JSON of several schemas, whose type a header names."""

    def __init__(self, topic: Topic[Any, Any], header: str, schemas: Sequence[Schema], registry: Registry) -> None:
        super().__init__("value", "bytes", "", registry, is_nullable=topic.tombstones)
        codecs = [Codec("value", schema, "", registry, is_nullable=False) for schema in schemas]
        self._header = header
        self._by_text = {headers[header]: codec for headers, codec in zip(topic.headers, codecs, strict=True)}
        self._write = lambda value: codecs[_index_of(schemas, value)]._write(value)
        self.decode = lambda payload: self.decode_with(payload, {})

    def decode_with(self, payload: bytes | None, headers: Mapping[str, bytes | None]) -> Any:
        if payload is None:
            return self._null()
        text = (headers.get(self._header) or b"").decode(errors="replace")
        if text not in self._by_text:
            found, expected = f"`{text}`" if text else "missing", "`, `".join(self._by_text)
            raise self._poison(f"the header `{self._header}` is {found}, but must be one of `{expected}`")
        return self._by_text[text].decode(payload)


def _index_of(schemas: Sequence[Schema], value: Any) -> int:
    """The position of a value's schema."""
    candidates = [it for it in schemas if it.python_type is type(value)]
    candidates = candidates or [it for it in schemas if it.python_type and isinstance(value, it.python_type)]
    candidates = candidates or [it for it in schemas if len(schemas) == 1 or not it.python_type]
    if len(candidates) > 1:
        candidates = [it for it in candidates if _accepts(it, value)]
    if len(candidates) != 1:
        raise mistyped(f"exactly one of {', '.join(it.contract.name for it in schemas)}", value)
    return schemas.index(candidates[0])


def _frame(schema_id: int) -> bytes:
    return schema_id.to_bytes(FRAME_LENGTH)


def _accepts(schema: Schema, value: Any) -> bool:
    with suppress(TypeError, ValueError):
        schema.encoder(b"")(value)
        return True
    return False


def _number(size: int, check: Callable[[Any], int]) -> tuple[Callable[[Any], bytes], Callable[[bytes], int]]:
    def read(payload: bytes) -> int:
        if len(payload) != size:
            raise ValueError(f"expected {size} bytes, found {len(payload)}")
        return int.from_bytes(payload, signed=True)

    return lambda value: check(value).to_bytes(size, signed=True), read


def _read_double(payload: bytes) -> float:
    if len(payload) != 8:
        raise ValueError(f"expected 8 bytes, found {len(payload)}")
    return float(struct.unpack(">d", payload)[0])


_real = instance_of(float, int)
_bytes = instance_of(bytes, bytearray, memoryview)
_BUILT_IN: dict[str, tuple[Callable[[Any], bytes | None], Callable[[bytes], Any]]] = {
    "nothing": (instance_of(type(None)), lambda _: None),
    "bytes": (lambda value: bytes(_bytes(value)), bytes),
    "string": (str.encode, bytes.decode),
    "int": _number(4, int32),
    "long": _number(8, int64),
    "double": (lambda value: struct.pack(">d", _real(value)), _read_double),
}
