"""Imports every generated package, and compares its Avro with that of an unmodified `fastavro`."""

import dataclasses
import importlib
import io
import json
import multiprocessing
import pkgutil
import random
import uuid
from concurrent.futures import ProcessPoolExecutor
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path
from typing import Any

import fastavro
import pytest

SOURCES = Path("generated/python/src")
PACKAGES = sorted(path.name for path in SOURCES.iterdir())
FRAME = bytes(5)


def plain(schema: Any) -> Any:
    """The schema without what `fastavro` would interpret."""
    if isinstance(schema, list):
        return [plain(branch) for branch in schema]
    if isinstance(schema, dict):
        return {key: plain(it) for key, it in schema.items() if key not in ("logicalType", "default")}
    return schema


def varint(number: int) -> bytes:
    stream = io.BytesIO()
    fastavro.schemaless_writer(stream, "long", number)
    return stream.getvalue()


def sample(node: Any, depth: int) -> bytes:
    """The canonical encoding of a random value."""
    size = random.randint(0, 2) if depth < 4 else 0
    match node.logical or node.kind:
        case "record":
            return b"".join(sample(field.node, depth + 1) for field in node.fields)
        case "union":
            shallow = [at for at, it in enumerate(node.children) if it.kind != "record" or depth < 6]
            index = random.choice(shallow or range(len(node.children)))
            return varint(index) + sample(node.children[index], depth)
        case "array" | "map":
            keys = [b"\x02" + bytes([65 + at]) if node.kind == "map" else b"" for at in range(size)]
            items = b"".join(key + sample(node.children[0], depth + 1) for key in keys)
            return (varint(size) + items if size else b"") + b"\0"
        case "enum":
            return varint(random.randrange(len(node.symbols)))
        case "decimal":
            number = random.choice([-1, 1]) * (10**node.precision - 1)
            body: bytes = number.to_bytes(node.size or number.bit_length() // 8 + 1, signed=True)
            return body if node.size else varint(len(body)) + body
        case "uuid" if node.kind == "string":
            return varint(36) + str(uuid.UUID(int=random.getrandbits(128))).encode()
        case "int" | "long" | "timestamp-nanos" | "local-timestamp-nanos":
            limit = 2 ** (31 if node.kind == "int" else 63)
            return varint(random.choice([-limit, 0, limit - 1]))
        case "date" | "time-millis" | "time-micros":
            return varint(random.randrange(2_000_000))
        case _ if node.kind == "long":
            return varint(random.randint(-(2**45), 2**47))
        case _ if node.kind == "fixed":
            return random.randbytes(node.size)
    constants = {"null": b"", "boolean": bytes([size % 2]), "float": b"\x01\0\xc0?", "double": b"\x01" * 8}
    return constants.get(node.kind, b"\x04\xc3\xa9")


@pytest.mark.parametrize("package", PACKAGES)
def test_a_package_imports_and_writes_what_it_has_read(package: str) -> None:
    # A process can have only one version of a Protobuf message.
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as process:
        process.submit(check, package).result()


def test_two_packages_in_one_process_share_the_runtime() -> None:
    names = ("examples_shop", "examples_bank")
    first, second = (importlib.import_module(f"{name}.runtime") for name in names)
    assert first.Reject is second.Reject
    topics = vars(importlib.import_module(f"{names[1]}.topics")).values()
    assert any(isinstance(topic, first.Topic) for topic in topics)


def test_logical_types_in_json_have_the_notation_of_rust() -> None:
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as process:
        process.submit(check_logical_types).result()


def check_logical_types() -> None:
    schema = importlib.import_module("codegen_tests_projects_formats._schemas").ROW
    encode, decode = schema.key_encoder(b""), schema.reader(0)
    for case in (Path(__file__).parent.parent / "formats/logical.txt").read_text().splitlines()[1:]:
        name, given, expected = case.split(" | ")
        try:
            row = decode(f'{{"{name}":{given}}}'.encode())
        except (TypeError, ValueError):
            assert expected == "!", case
        else:
            assert encode(row).decode() == f'{{"{name}":{given if expected == "=" else expected}}}', case
    row = decode(b'{"amount":"1.5","at_millis":1000}')
    assert (row.amount, row.at_millis) == (Decimal("1.50"), datetime(1970, 1, 1, 0, 0, 1, tzinfo=UTC))


def check(package: str) -> None:
    random.seed(package)
    for module in pkgutil.walk_packages([str(SOURCES / package)], f"{package}."):
        importlib.import_module(module.name)
    for cls in vars(importlib.import_module(f"{package}.events")).values():
        for field in dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ():
            if field.default_factory is not dataclasses.MISSING:
                field.default_factory()
    model = importlib.import_module(f"{package}.runtime.avro.model")
    for name, schema in vars(importlib.import_module(f"{package}._schemas")).items():
        if not name.isupper() or name.startswith("_"):
            continue
        writer = schema.as_writer()
        encode, decode = schema.encoder(FRAME), schema.decoder(writer, [schema])
        if schema.kind == "PROTOBUF" and schema.python_type().IsInitialized():
            assert decode(encode(schema.python_type())) == schema.python_type()
        for _ in range(10 if schema.kind == "AVRO" else 0):
            root = model.parse(writer.text)
            body = sample(root, 0)
            stream = io.BytesIO(body)
            value: Any = fastavro.schemaless_reader(stream, plain(json.loads(writer.text)))
            assert stream.tell() == len(body), name
            payload = FRAME + (value if root.kind == "bytes" else body)
            assert encode(decode(payload)) == payload, name
