"""Tests the replacement of a producer, against the mock cluster of librdkafka."""

import socket
import time
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import Producer

from topology_runtime import ServiceError, renewal


def test_unsent_records_pass_to_the_first_usable_successor(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(renewal, "_INTERVAL", 0)
    authority = tmp_path / "ca.pem"
    reports: list[tuple[Any, ...]] = []
    with socket.create_server(("127.0.0.1", 0)) as silent:

        def create() -> Producer:
            if authority.read_text() == "half":
                raise ServiceError("no certificate")
            if authority.read_text() == "old":
                return Producer({"bootstrap.servers": f"127.0.0.1:{silent.getsockname()[1]}"})
            return Producer({"test.mock.num.brokers": 1, "enable.idempotence": True})

        authority.write_text("old")
        properties = {"security.protocol": "ssl", "ssl.ca.location": str(authority)}
        producer = renewal.RenewingProducer(renewal.ClientFactory(create, properties, lambda: True))
        for number in range(100):
            producer.produce("t", b"%d" % number, None, 0, lambda *it: reports.append(it), None, 0, None)
        authority.write_text("half")
        assert (producer.flush(0), reports) == (100, [])
        authority.write_text("new")
        deadline = time.monotonic() + 40
        while producer.flush(0.05):
            assert time.monotonic() < deadline
    assert [(error, int(it.value()), it.offset()) for error, it in reports] == [(None, it, it) for it in range(100)]
