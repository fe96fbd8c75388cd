"""Tests the variables, the logins and the client of the registry."""

import json
import os
import sys
import time
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from conftest import MockServer
from topology_runtime import Binding, Config, ConfigError, DecodeError, RegistryError, Topic
from topology_runtime.json_schema import STRING, JsonSchema
from topology_runtime.schema import Contract, Reference
from topology_runtime.variables import duration

OAUTH = {"SECURITY_PROTOCOL": "SASL_SSL", "SASL_MECHANISM": "oauthbearer"}


def config(**variables: str) -> Config:
    return Config({f"TOPOLOGY_{name}": it for name, it in ({"BOOTSTRAP_SERVERS": "b:9092"} | variables).items()})


def test_clients_have_the_safe_properties() -> None:
    found = config(KAFKA_QUEUE_BUFFERING_MAX_MS="50", KAFKA_PREFIX="dev.", REJOIN_WITHIN="2m", STATE_DIR="x", LOG="")
    safe = {"partitioner": "murmur2_random", "acks": "all", "enable.idempotence": True, "linger.ms": "50"}
    assert found.producer().items() >= safe.items()
    member = {"isolation.level": "read_committed", "group.id": "dev.g", "session.timeout.ms": 120_000}
    assert found.consumer("g").items() >= (member | {"enable.auto.commit": False}).items()
    assert "session.timeout.ms" not in config(KAFKA_GROUP_PROTOCOL="consumer").consumer("g")


def test_a_producer_obeys_its_topics() -> None:
    crc32: Topic[str, str] = Topic("a", "string", "string", partitioner="crc32", compression="gzip")
    plain: Topic[str, str] = Topic("b", "string", "string")
    assert (
        config().producer_for(crc32).items() >= {"partitioner": "consistent_random", "compression.type": "gzip"}.items()
    )
    assert config().producer_for(plain) == config().producer()
    assert config().compression([crc32, plain]) == {"compression.type": "none"}
    assert config(KAFKA_COMPRESSION_TYPE="zstd").producer_for(crc32)["compression.type"] == "zstd"
    with pytest.raises(ValueError, match="differ in their partitioners"):
        config().producer_for(crc32, plain)


def test_all_problems_are_reported_at_once() -> None:
    wrong = {
        "BOOTSTRAP_SERVERS": "a b",
        "KAFKA_ACKS": "1",
        "KAFAK_LINGER_MS": "1",
        "LOG_LEVEL": "info",
        "LOG": "verbose",
        "HTTP_LISTEN": "8080",
        "STUCK_AFTER": "0s",
        "ON_GAP": "skip",
        "SCHEMA_REGISTRY_URL": "user:hush@registry",
        "SASL_MECHANISM": "OAUTHBEARER",
        "SSL_CA_FILE": "/missing",
    }
    with pytest.raises(ConfigError) as error:
        config(**wrong, ENV="unrelated", PYTHON="unrelated", VENV="unrelated")
    assert sorted(it.split(":")[0].removeprefix("TOPOLOGY_") for it in error.value.problems) == sorted(wrong)
    assert "hush" not in str(error.value)


def test_durations_have_the_syntax_of_the_manifest() -> None:
    assert [duration(it) for it in ("1h30m", "1.5 Hours")] == [timedelta(minutes=90)] * 2
    for text in ("7", "1M", "1.5ms", "1y", "", "-1s"):
        with pytest.raises(ValueError, match=text or "^$"):
            duration(text)


def token(**variables: str) -> Any:
    return config(**OAUTH | variables).producer()["oauth_cb"]("")


def test_a_token_comes_from_any_source(tmp_path: Path, server: MockServer, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "token").write_text('{"access_token": "from-file", "expires_in": 60}')
    value, expires, _, extensions = token(OAUTH_TOKEN_FILE=str(tmp_path / "token"), SASL_EXTENSIONS="pool=7")
    assert (value, extensions) == ("from-file", {"pool": "7"})
    assert time.time() < expires <= time.time() + 60
    assert token(OAUTH_TOKEN_COMMAND='["cat", "token"]', OAUTH_COMMAND_DIR=str(tmp_path))[0] == "from-file"
    assert token(OAUTH_TOKEN="fixed")[0] == "fixed"

    client = {"OAUTH_TOKEN_ENDPOINT": f"{server.url}/token", "OAUTH_CLIENT_ID": "a", "OAUTH_CLIENT_SECRET": "hush"}
    server.responses["/token"] = (200, {"access_token": "issued"})
    assert token(**client, OAUTH_AUDIENCE="k")[0] == "issued"
    _, headers, body = server.requests[0]
    assert (headers["Authorization"], body) == ("Basic YTpodXNo", b"grant_type=client_credentials&audience=k")
    server.responses["/token"] = (401, {"error": "hush is wrong"})
    with pytest.raises(OSError, match=r"HTTP 401: \*\*\* is wrong"):
        token(**client)

    signer = SimpleNamespace(generate_auth_token=lambda region: (region, 4e12))
    monkeypatch.setitem(sys.modules, "aws_msk_iam_sasl_signer.MSKAuthTokenProvider", signer)
    monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", "unused")
    for given, session in (("", "topology"), ("billing", "billing")):
        monkeypatch.setenv("AWS_ROLE_SESSION_NAME", given)
        assert token(SASL_MECHANISM="aws-msk-iam", AWS_REGION="eu-west-1")[:2] == ("eu-west-1", 4e9)
        assert os.environ["AWS_ROLE_SESSION_NAME"] == session


def binding(url: str, **variables: str) -> Binding[None, str]:
    schema = JsonSchema(Contract("Text", "{}", ["other"], [Reference("other", "true")]), STRING)
    topic = Topic[None, str]("t", "nothing", [("t-value", schema)])
    return topic.bind(config(SCHEMA_REGISTRY_URL=url, KAFKA_PREFIX="dev.", **variables))


def test_a_reference_is_looked_up_under_its_declared_subject(server: MockServer) -> None:
    unit = Reference("Unit\t:.eu:${prefix}unit\t\t${prefix}unit", "true")
    money = Reference("Money\t:.eu:money\t1", "true", [unit.name])
    schema = JsonSchema(Contract("Text", "{}", [money.name], [unit, money]), STRING)
    server.responses = {
        "/subjects/%3A.eu%3Adev.unit": (200, {"version": 3}),
        "/subjects/%3A.eu%3Amoney": (200, {"version": 4}),
        "/subjects/dev.t-value": (200, {"id": 1}),
    }
    topic = Topic[None, str]("t", "nothing", [("t-value", schema)])
    topic.bind(config(SCHEMA_REGISTRY_URL=server.url, KAFKA_PREFIX="dev.")).encode_value("x")
    assert [json.loads(body)["references"] for _, _, body in server.requests[1:]] == [
        [{"name": "Unit", "subject": "dev.unit", "version": 3}],
        [{"name": "Money", "subject": ":.eu:money", "version": 4}],
    ]


def test_a_schema_is_looked_up_with_its_references_and_never_registered(server: MockServer) -> None:
    bound = binding(server.url.replace("//", "//a:h%75sh@"), SCHEMA_REGISTRY_HEADERS="pool=7")
    with pytest.raises(RegistryError, match="run `topology apply`"):
        bound.encode_value("x")
    server.responses = {"/subjects/dev.other": (200, {"version": 3}), "/subjects/dev.t-value": (200, {"id": 258})}
    assert [bound.encode_value("x") for _ in range(2)] == [b'\0\0\0\x01\x02"x"'] * 2
    _, headers, body = server.requests[-1]
    assert (len(server.requests), headers["Authorization"], headers["pool"]) == (3, "Basic YTpodXNo", "7")
    assert json.loads(body)["references"] == [{"name": "other", "subject": "dev.other", "version": 3}]


@pytest.mark.parametrize(
    "response", [(503, {}), (401, {}), (404, "a wrong URL"), (404, {"error_code": 404}), (200, {}), (302, {})]
)
def test_a_failure_of_the_registry_is_not_that_of_the_record(server: MockServer, response: tuple[int, Any]) -> None:
    bound, server.responses["/schemas/ids/1"] = binding(server.url), response
    with pytest.raises(RegistryError):
        bound.decode_value(b'\0\0\0\0\x01"x"')
    server.responses["/schemas/ids/1"] = (200, {"schemaType": "JSON", "schema": "{}"})
    assert bound.decode_value(b'\0\0\0\0\x01"x"') == "x"
    with pytest.raises(DecodeError, match="not framed"):
        bound.decode_value(b'"text"')


def test_a_header_names_the_schema_unless_only_the_prefix_fits(server: MockServer) -> None:
    bound = binding(server.url)
    schema = (200, {"schemaType": "JSON", "schema": "{}"})
    server.responses["/schemas/guids/0a0a0a0a-0a0a-0a0a-0a0a-0a0a0a0a0a0a"] = schema
    server.responses["/schemas/ids/1?subject=dev.t-value"] = schema
    headers = [("__value_schema_id", b"\x01" + b"\x0a" * 16)]
    assert bound.decode_value(b'"x"', headers) == "x"
    assert bound.decode_value(b'\0\0\0\0\x01"y"', headers) == "y"
    with pytest.raises(DecodeError, match="Expecting value"):
        bound.decode_value(b"x", headers)
