"""Tests the built-in encodings, the framing, JSON Schema and Protobuf."""

import dataclasses
from typing import Any

import pytest
from google.protobuf import descriptor_pb2, struct_pb2, timestamp_pb2, wrappers_pb2

from topology_runtime import ABSENT, Config, DecodeError, EncodeError, Topic
from topology_runtime import json_schema as shapes
from topology_runtime.protobuf import Files, ProtobufSchema, message
from topology_runtime.schema import Contract, WriterSchema
from topology_runtime.topic import Format

CONFIG = Config({"TOPOLOGY_BOOTSTRAP_SERVERS": "unused", "TOPOLOGY_KAFKA_PREFIX": "dev."})
FRAME = bytes(5)


@pytest.mark.parametrize(
    ("format_", "value", "payload"),
    [
        ("string", "é", b"\xc3\xa9"),
        ("string", "", b""),
        ("bytes", b"\xff", b"\xff"),
        ("int", -2, b"\xff\xff\xff\xfe"),
        ("long", 1, bytes(7) + b"\x01"),
        ("nothing", None, None),
    ],
)
def test_built_in_encodings_match_those_of_kafka(format_: Format, value: Any, payload: bytes | None) -> None:
    binding = Topic[Any, Any]("t", format_, format_).bind(CONFIG)
    assert (binding.name, binding.encode_key(value), binding.decode_value(payload)) == ("dev.t", payload, value)


def test_only_the_value_of_a_compacted_topic_may_be_null() -> None:
    binding = Topic[Any, Any]("t", "string", "int", tombstones=True).bind(CONFIG)
    assert (binding.encode_value(None), binding.decode_value(None)) == (None, None)
    with pytest.raises(DecodeError, match="its key cannot be decoded: it is null"):
        binding.decode_key(None)
    with pytest.raises(DecodeError, match="expected 4 bytes, found 0"):
        binding.decode_value(b"")
    for key, value in ((None, 1), ("k", 2**31)):
        with pytest.raises(EncodeError):
            binding.encode_key(key) and binding.encode_value(value)


@dataclasses.dataclass
class Cat:
    lives: int
    name: Any = ABSENT


def test_plain_json_is_typed_without_a_registry() -> None:
    schema = shapes.JsonSchema(Contract("Cat", "{}"), shapes.Object(Cat, {"lives": shapes.SIGNED, "name": shapes.ANY}))
    binding = Topic[str, Any]("t", "string", schema, tombstones=True).bind(CONFIG)
    assert (binding.encode_value(Cat(9)), binding.encode_value(None)) == (b'{"lives":9}', None)
    assert binding.decode_value(b' {"lives": 9, "age": 2}', {"__value_schema_id": FRAME}) == Cat(9)
    for poison in (b"", b"[]", b"null", b"[" * 100_000, FRAME + b'{"lives":9}'):
        with pytest.raises(DecodeError, match="its value cannot be decoded"):
            binding.decode_value(poison)
    with pytest.raises(EncodeError, match="expected Cat, found dict"):
        binding.encode_value({"lives": 9})


def test_a_plain_json_key_has_the_bytes_of_kafka_connect() -> None:
    schema = shapes.JsonSchema(Contract("Cat", "{}"), shapes.Object(Cat, {"lives": shapes.SIGNED, "name": shapes.ANY}))
    binding = Topic[Any, str]("t", schema, "string").bind(CONFIG)
    key = Cat(9, "ü\x1f😀\\u00ff\n")
    assert binding.encode_key(key) == r'{"lives":9,"name":"ü\u001F\uD83D\uDE00\\u00ff\n"}'.encode()
    assert binding.decode_key(binding.encode_key(key)) == key


@dataclasses.dataclass
class Dog:
    lives: int
    tricks: list[str] | None = None


PET = shapes.OneOf(
    shapes.Object(Cat, {"lives": shapes.UNSIGNED, "name": shapes.Nullable(shapes.STRING)}, is_closed=True),
    shapes.Object(Dog, {"lives": shapes.UNSIGNED, "tricks": shapes.List(shapes.STRING)}),
)


def read_json(shape: shapes.Shape, text: str) -> Any:
    schema = shapes.JsonSchema(Contract("", "{}"), shape)
    return schema.decoder(schema.as_writer(), [])(FRAME + text.encode())


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ('{"lives":18446744073709551615}', Cat(2**64 - 1)),
        ('{"lives":1,"name":null}', Cat(1, None)),
        ('{"lives":1,"tricks":["é"]}', Dog(1, ["é"])),
    ],
)
def test_json_keeps_its_branch_and_its_bytes(text: str, value: Any) -> None:
    assert read_json(PET, text) == value
    assert shapes.JsonSchema(Contract("", "{}"), PET).encoder(b"")(value) == text.encode()


def test_a_json_integer_has_any_notation_but_must_be_exact() -> None:
    assert read_json(shapes.List(shapes.SIGNED), "[3.0, 9007199254740993.0, 1e17]") == [3, 2**53 + 1, 10**17]
    for shape, text in ((shapes.SIGNED, "1.5"), (shapes.SIGNED, "true"), (shapes.NUMBER, "1e999"), (shapes.ANY, "NaN")):
        with pytest.raises((TypeError, ValueError)):
            read_json(shape, text)


def test_untyped_json_has_no_infinity() -> None:
    with pytest.raises(ValueError, match="no number inf"):
        read_json(shapes.ANY, '{"a":[1e999]}')


def test_nested_json_unions_take_linear_time() -> None:
    named: dict[str, shapes.Shape] = {}
    named["list"] = shapes.OneOf(shapes.List(shapes.Named(named, "list")), shapes.List(shapes.Named(named, "list")))
    with pytest.raises(ValueError, match="no branch"):
        read_json(named["list"], "[" * 60 + "1" + "]" * 60)


def test_two_packages_can_have_the_same_protobuf_file_or_two_versions_of_it() -> None:
    def file(package: str, *names: str) -> bytes:
        messages = [descriptor_pb2.DescriptorProto(name=name) for name in names]
        return descriptor_pb2.FileDescriptorProto(
            name="a.proto", package=package, message_type=messages
        ).SerializeToString()

    for package, encoded in (("one", file("first", "A")), ("two", file("first", "A")), ("three", file("second", "A"))):
        Files(package).add(encoded)
    assert message("first.A") is not message("second.A")
    newer = descriptor_pb2.FileDescriptorProto.FromString(file("first", "A"))
    newer.dependency.append(timestamp_pb2.DESCRIPTOR.name)
    for number, (name, label) in enumerate([("at", "LABEL_OPTIONAL"), ("times", "LABEL_REPEATED")], 1):
        newer.message_type[0].field.add(
            name=name, number=number, label=label, type="TYPE_MESSAGE", type_name=".google.protobuf.Timestamp"
        )
    files = Files("four")
    files.add(timestamp_pb2.DESCRIPTOR.serialized_pb)
    files.add(newer.SerializeToString())
    time = timestamp_pb2.Timestamp(seconds=1)
    value = message("first.A", files.pool)(at=time, times=[time])
    value.times.add().CopyFrom(time)
    assert [it.ToSeconds() for it in (value.at, *value.times)] == [1, 1, 1]
    assert not message("first.A").DESCRIPTOR.fields


def test_keys_have_the_bytes_of_rust_services() -> None:
    numbers = shapes.JsonSchema(Contract("", "{}"), shapes.ANY).key_encoder(b"")
    assert numbers([-1.5e-5, 1e-7, 1e16, '"1e-05']) == rb'[-0.000015,1e-7,1e+16,"\"1e-05"]'
    double = ProtobufSchema(Contract("google.protobuf.DoubleValue", ""), wrappers_pb2.DoubleValue, [0]).key_encoder(b"")
    assert double(wrappers_pb2.DoubleValue(value=-0.0)) == b"\0"
    struct = ProtobufSchema(Contract("google.protobuf.Struct", ""), struct_pb2.Struct, [0]).key_encoder(b"")
    fields = {"b": struct_pb2.Value(), "": struct_pb2.Value(bool_value=False), "a": struct_pb2.Value()}
    assert struct(struct_pb2.Struct(fields=fields)) == b"\0\n\x04\x12\x02 \0\n\x03\n\x01a\n\x03\n\x01b"


def test_a_json_key_omits_an_optional_null_and_has_no_number_that_rust_rounds() -> None:
    def key(shape: shapes.Shape, value: Any) -> bytes:
        return shapes.JsonSchema(Contract("", "{}"), shape).key_encoder(b"")(value)

    assert key(shapes.Map(shapes.List(PET)), {"a": [Cat(1, None)]}) == b'{"a":[{"lives":1}]}'
    # A required null stays. Rust writes an untyped optional null, but drops it from a key that it reads.
    nulls = shapes.Object(Cat, {"required": shapes.Nullable(shapes.SIGNED), "any": shapes.ANY})
    assert key(nulls, Cat(None, [None])) == b'{"required":null,"any":[null]}'  # type: ignore[arg-type]
    with pytest.raises(ValueError, match="drop this null"):
        key(nulls, Cat(1, None))
    assert key(shapes.ANY, [-(2**63), 2**64 - 1]) == b"[-9223372036854775808,18446744073709551615]"
    with pytest.raises(ValueError, match="would round"):
        key(shapes.ANY, {"a": [2**64]})


def test_protobuf_messages_are_matched_by_name() -> None:
    schema = ProtobufSchema(Contract("google.protobuf.Timestamp", ""), timestamp_pb2.Timestamp, [0, 64])
    assert schema.encoder(b"")(timestamp_pb2.Timestamp(seconds=1)) == b"\x04\0\x80\x01\x08\x01"
    text = """package google.protobuf; // message Not {
        option (note) = "message Nor { }";
        message Other { oneof way { group Old = 1 {} } message Timestamp {} }
        message Timestamp {}"""
    decode = schema.decoder(WriterSchema("PROTOBUF", text), [schema])
    assert decode(FRAME + b"\x02\x02\x08\x01").seconds == 1
    for indexes, reason in (
        (b"\0", "`google.protobuf.Other`"),
        (b"\x04\0\x02", "Other.Timestamp"),
        (b"\x01", "negative"),
    ):
        with pytest.raises(DecodeError, match=reason):
            decode(FRAME + indexes)
