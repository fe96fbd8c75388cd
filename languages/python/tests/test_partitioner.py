"""Tests that a key has the same partition with the client's hash and with the one for older clients."""

import random

import confluent_kafka
import pytest

from topology_runtime.partitioner import Partitioner

PROPERTIES = {"partitioner": "murmur2"}


@pytest.mark.skipif(not hasattr(confluent_kafka, "murmur2"), reason="the reference is in confluent-kafka 2.13")
@pytest.mark.parametrize("count", [1, 2, 6, 1000, 100_003])
def test_clients_without_a_hash_choose_the_same_partitions(count: int, monkeypatch: pytest.MonkeyPatch) -> None:
    generator = random.Random(count)
    keys = [None, b"\0", b"\xff\0\xff", *(generator.randbytes(length % 70) for length in range(700))]
    newer = Partitioner(count, PROPERTIES)
    expected = [newer.partition(key) for key in keys]

    monkeypatch.delattr(confluent_kafka, "murmur2")
    older = Partitioner(count, PROPERTIES)

    assert [older.partition(key) for key in keys] == expected
    assert len(set(expected)) >= min(count, 400)
