"""Tests `key_version`, with the responses of a registry but without a connection."""

import json
from dataclasses import dataclass
from typing import Any

import pytest

from topology_runtime.avro import AvroSchema
from topology_runtime.config import Config
from topology_runtime.errors import RegistryError
from topology_runtime.http import HttpClient
from topology_runtime.json_schema import ANY, JsonSchema
from topology_runtime.key_version import encode_identically
from topology_runtime.protobuf import ProtobufSchema
from topology_runtime.schema import Contract, Schema, WriterSchema
from topology_runtime.topic import Topic

AVRO = '{"type": "record", "name": "Key", "fields": [{"name": "id", "type": "string"}]}'
PROTO = "package p; message Key { Kind kind = 1; } enum Kind { A = 0; B = 1; }"
JSON = '{"properties": {"title": {}, "id": {}}}'
RESPONSES = {
    "old-key/versions": [1, 2],
    "new-key/versions": [1],
    "old-key/versions/1": {"id": 7, "schema": AVRO.replace('"string"', '{"type": "string", "avro.java.string": "S"}')},
    "old-key/versions/2": {"id": 8, "schema": AVRO.replace("string", "long")},
    "new-key/versions/1": {"id": 9, "schema": AVRO},
}


@dataclass
class Key:
    id: str


def respond(_: HttpClient, url: str, *__: object) -> tuple[int, dict[str, str], str]:
    body = RESPONSES.get(url.split("/subjects/")[1].removesuffix("?deleted=true"))
    return 200 if body else 404, {}, json.dumps(body or {"error_code": 40402})


def encoded(name: str, version: int, overrides: str = "") -> bytes | None:
    schema = AvroSchema(Contract("Key", AVRO), {"Key": Key})
    topic: Topic[Key, Any] = Topic(name, [(f"{name}-key", schema)], "string", key_version=version)
    variables = {"TOPOLOGY_BOOTSTRAP_SERVERS": "unused:1", "TOPOLOGY_SCHEMA_REGISTRY_URL": "http://unused"}
    return topic.bind(Config(variables | {"TOPOLOGY_KEY_VERSIONS": overrides})).encode_key(Key("a"))


def test_keys_get_the_id_of_their_pinned_version(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(HttpClient, "request", respond)
    assert encoded("old", 1) == encoded("old", 3, "new=2,old=1") == b"\0\0\0\0\x07\x02a"
    assert encoded("new", 3) == b"\0\0\0\0\x09\x02a"
    for version, problem in [(2, "encodes keys differently"), (3, "does not exist")]:
        with pytest.raises(RegistryError, match=problem):
            encoded("old", version)


@pytest.mark.parametrize(
    ("text", "old", "new", "expected"),
    [
        (PROTO, "Kind kind = 1; }", ".p.Kind kind = 1 [deprecated = true]; /* a */ } message Other {}", True),
        (PROTO, "message", "message Other {} message", False),
        (PROTO, "B = 1", "B = 2", False),
        (JSON, '"id": {}', '"id": {"description": "A, b."}', True),
        (JSON, '"title": {}, "id"', '"id": {}, "title"', False),
    ],
)
def test_only_edits_that_keep_the_bytes_are_accepted(text: str, old: str, new: str, expected: bool) -> None:
    contract = Contract("p.Key", text)
    schema: Schema = ProtobufSchema(contract, Key, [0]) if text == PROTO else JsonSchema(contract, ANY)
    assert encode_identically(schema, WriterSchema(schema.kind, text.replace(old, new))) == expected
