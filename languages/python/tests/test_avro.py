"""Tests that Avro values never change silently, and that schemas resolve as in Rust services."""

import dataclasses
import enum
import io
import json
import math
from collections.abc import Mapping
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Any
from uuid import UUID

import fastavro
import pytest

from topology_runtime import Duration, Float32, Int32, TimestampNanos
from topology_runtime.avro import AvroSchema
from topology_runtime.schema import Contract, WriterSchema

FRAME = bytes(5)


@dataclasses.dataclass
class Box:
    value: Any


@dataclasses.dataclass
class Twin:
    value: Any


@dataclasses.dataclass
class Evolved:
    renamed: Any
    added: list[int] = dataclasses.field(default_factory=list)


class Color(enum.StrEnum):
    RED = "red"
    OTHER = "other"


TYPES: Mapping[str, type] = {"Box": Box, "a.Item": Box, "b.Item": Twin, "Evolved": Evolved, "Color": Color}


def record(name: str, value: Any) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": "value", "type": value}]}


def logical(base: str, name: str, **others: Any) -> dict[str, Any]:
    return {"type": base, "logicalType": name, **others}


def schema(definition: dict[str, Any]) -> AvroSchema:
    return AvroSchema(Contract(definition["name"], json.dumps(definition)), TYPES)


def write(type_: Any, value: Any) -> bytes:
    return schema(record("Box", type_)).encoder(b"")(Box(value))


def read(type_: Any, body: bytes, writer: Any = None) -> Any:
    text = json.dumps(record("Box", type_ if writer is None else writer))
    return schema(record("Box", type_)).decoder(WriterSchema("AVRO", text), [])(FRAME + body).value


def plain(type_: Any, value: Any) -> bytes:
    stream = io.BytesIO()
    fastavro.schemaless_writer(stream, type_, value)
    return stream.getvalue()


MILLIS, MONEY = logical("long", "timestamp-millis"), logical("bytes", "decimal", precision=38, scale=2)
COLOR = {"type": "enum", "name": "Color", "symbols": ["red", "other"]}
ITEMS = [record("a.Item", "int"), record("b.Item", "int")]


@pytest.mark.parametrize(
    ("type_", "value", "body"),
    [
        ("long", -(2**63), b"\xff" * 9 + b"\x01"),
        ("boolean", True, b"\x01"),
        ("float", -math.inf, b"\0\0\x80\xff"),
        (MILLIS, datetime(1969, 12, 31, 23, 59, 59, 999_000, UTC), b"\x01"),
        (logical("long", "local-timestamp-micros"), datetime.max, plain("long", 253_402_300_799_999_999)),
        (logical("long", "timestamp-nanos"), TimestampNanos(2**63 - 1), plain("long", 2**63 - 1)),
        (logical("int", "date"), date(1969, 12, 31), b"\x01"),
        (logical("int", "time-millis"), time(0, 0, 0, 1000), b"\x02"),
        (logical("string", "uuid"), UUID(int=0), b"H00000000-0000-0000-0000-000000000000"),
        (MONEY, Decimal("-1.28"), b"\x02\x80"),
        (MONEY, Decimal("9" * 36 + ".99"), b" " + (10**38 - 1).to_bytes(16)),
        (["int", "long"], Int32(1), b"\0\x02"),
        (["int", "long"], 1, b"\x02\x02"),
        (["null", "float", "double"], Float32(0), b"\x02" + bytes(4)),
        (["string", COLOR], Color.RED, b"\x02\0"),
        (ITEMS, Twin(1), b"\x02\x02"),
        ({"type": "array", "items": "null"}, [None, None], b"\x04\0"),
        ({"type": "map", "values": "int"}, {"b": 1, "a": 2}, b"\x04\x02a\x04\x02b\x02\0"),
    ],
)
def test_a_value_keeps_its_type_and_its_bytes(type_: Any, value: Any, body: bytes) -> None:
    assert write(type_, value) == body
    assert (read(type_, body), type(read(type_, body))) == (value, type(value))


@pytest.mark.parametrize("bits", range(64))
def test_integers_of_every_length_match_those_of_fastavro(bits: int) -> None:
    for number in (2**bits - 1, -(2**bits)):
        assert (write("long", number), read("long", plain("long", number))) == (plain("long", number), number)


def test_an_array_may_have_several_blocks_with_their_sizes() -> None:
    assert read({"type": "array", "items": "int"}, b"\x01\x02\x02\x02\x04\0") == [1, 2]


def test_a_time_is_converted_to_utc_and_truncated_to_its_unit() -> None:
    assert write(MILLIS, datetime(1970, 1, 1, 1, 0, 0, 1999, timezone(timedelta(hours=1)))) == b"\x02"


@pytest.mark.parametrize(
    ("type_", "value"),
    [
        ("int", 2**31),
        ("long", 1.5),
        ("long", True),
        ("float", 1e39),
        ("double", 2**53 + 1),
        ("double", "1"),
        ("boolean", 1),
        ("string", None),
        ("bytes", "text"),
        (MILLIS, datetime.min),
        (logical("long", "local-timestamp-millis"), datetime.now(UTC)),
        (logical("int", "date"), datetime.now(UTC)),
        (MONEY, Decimal("0.001")),
        (MONEY, Decimal("1e36")),
        (MONEY, Decimal("NaN")),
        (MONEY, 0.5),
        (COLOR, "blue"),
        (["null", "string"], 1),
        (ITEMS, Duration()),
        ({"type": "array", "items": "string"}, "text"),
        (MILLIS, datetime(1, 1, 1, tzinfo=timezone(timedelta(hours=5)))),
    ],
)
def test_a_value_that_would_change_is_refused(type_: Any, value: Any) -> None:
    with pytest.raises(ValueError, match="at `value`"):
        write(type_, value)


@pytest.mark.parametrize(
    ("type_", "body", "reason"),
    [
        ("int", plain("long", 2**31), "not in the range"),
        ("int", b"\0\0", "trailing"),
        ("long", b"\xff" * 9 + b"\x02", "more than 64 bits"),
        ("string", b"\x04a", "truncated"),
        ("double", b"\0", "truncated"),
        ("bytes", b"\x01", "negative"),
        ("boolean", b"\x02", "not a Boolean"),
        (["null", "long"], b"\x01\x02", "-1 is not the index of a branch"),
        ({"type": "array", "items": ["null", ITEMS[0], "long"]}, b"\x02\x01\x02\0", "-1 is not the index"),
        (COLOR, b"\x01", "not the index of a symbol"),
        (MILLIS, plain("long", 2**63 - 1), "outside the years"),
        (logical("int", "time-millis"), b"\x01", "not a time of day"),
        (logical("string", "uuid"), plain("string", "0" * 32), "not a UUID"),
        ({"type": "array", "items": "null"}, plain("long", 2**40), "too many items"),
    ],
)
def test_bytes_without_a_value_are_refused(type_: Any, body: bytes, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        read(type_, body)


def test_a_recursive_record_is_read_to_a_depth_of_128_and_never_overflows_the_stack() -> None:
    assert read(["null", "Box"], b"\x02" * 128 + b"\0") is not None
    with pytest.raises(RecursionError):
        read(["null", "Box"], b"\x02" * 1_000_000 + b"\0")


@pytest.mark.parametrize(
    ("writer", "written", "reader", "value"),
    [
        ("int", 1, "double", 1.0),
        ("long", 2**60 + 2**36 + 1, "float", float(2**60 + 2**37)),
        ("bytes", b"\xc3\xa9", "string", "é"),
        ("int", 1, ["null", "double", "int"], 1),
        (["string", "long"], 1, "long", 1),
        ("long", 1, MILLIS, datetime(1970, 1, 1, 0, 0, 0, 1000, UTC)),
        (COLOR | {"symbols": ["blue", "red"]}, "blue", COLOR | {"default": "other"}, Color.OTHER),
        (ITEMS[1], {"value": 1}, ITEMS, Twin(1)),
        (record("c.Item", "int"), {"value": 1}, [ITEMS[0], ITEMS[1] | {"aliases": ["c.Item"]}], Twin(1)),
    ],
)
def test_another_writer_is_resolved(writer: Any, written: Any, reader: Any, value: Any) -> None:
    found = read(reader, plain(writer, written), writer)
    assert (found, type(found)) == (value, type(value))


@pytest.mark.parametrize(
    ("writer", "written", "reader", "reason"),
    [
        ("long", 1, "int", "long cannot be read as int"),
        (logical("long", "timestamp-micros"), 1, MILLIS, "the writer has timestamp-micros"),
        (MONEY | {"scale": 3}, b"\x01", MONEY, "scale 3"),
        (["string", "long"], "text", "long", "string cannot be read as long"),
        (COLOR | {"symbols": ["blue"]}, "blue", COLOR, "no symbol `blue`"),
        (record("c.Item", "int"), {"value": 1}, ITEMS, "several branches"),
    ],
)
def test_an_incompatible_writer_is_refused(writer: Any, written: Any, reader: Any, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        read(reader, plain(writer, written), writer)


def test_fields_match_by_alias_and_missing_ones_get_a_fresh_default() -> None:
    added = {"name": "added", "type": {"type": "array", "items": "int"}, "default": []}
    fields = [{"name": "renamed", "aliases": ["value"], "type": "long"}, added]
    reader = schema({"type": "record", "name": "Evolved", "fields": fields})
    writer = record("Old", "int")
    writer["fields"].insert(0, {"name": "dropped", "type": "a.Item"})
    decode = reader.decoder(WriterSchema("AVRO", json.dumps(writer), [json.dumps(ITEMS[0])]), [])
    first, second = decode(FRAME + b"\x02\x04"), decode(FRAME + b"\x02\x04")
    assert first == Evolved(2, [])
    assert first.added is not second.added
    with pytest.raises(ValueError, match="no field `renamed`"):
        reader.decoder(WriterSchema("AVRO", json.dumps(writer | {"fields": []})), [])


@pytest.mark.parametrize(
    ("writer", "reader", "body", "value"),
    [
        ("bytes", "bytes", b"", b""),
        ("bytes", "string", b"ab", "ab"),
        ("string", "bytes", b"\x04ab", b"ab"),
        (MONEY, MONEY, b"\x01\x00", Decimal("2.56")),
        (["string", "int"], ["long", "null", "string"], b"\0\x04ab", "ab"),
        (record("a.Item", "int"), [record("b.Item", "int"), record("a.Item", "int")], b"\x02", Box(1)),
    ],
)
def test_a_root_without_a_name_is_a_bare_value(writer: Any, reader: Any, body: bytes, value: Any) -> None:
    root = AvroSchema(Contract("", json.dumps(reader)), TYPES)
    assert root.decoder(WriterSchema("AVRO", json.dumps(writer)), [])(FRAME + body) == value
    assert root.is_nullable == ("null" in reader)
    if writer == reader:
        assert root.encoder(FRAME)(value) == FRAME + body
