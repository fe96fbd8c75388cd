"""Chooses a record's partition as librdkafka would, because `first_batch` must know it before the client does.

The client also has only one partitioner, so the keys of a topic with `partitioner: crc32` are always hashed here.
"""

import random
import struct
import time
import zlib
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any

import confluent_kafka

from .sender import Client

_MURMUR = 0x5BD1E995
_MASK = 0xFFFFFFFF


class Partitioner:
    """The partitions of one topic, for a client with these properties."""

    def __init__(self, count: int, properties: Mapping[str, Any], *, is_crc32: bool = False) -> None:
        self._count = count
        self._available = [*range(count)]
        # The client exports its hash from version 2.13 on. It is about 20 times as fast as ours.
        by_murmur2: Callable[[bytes, int], int] = getattr(confluent_kafka, "murmur2", _partition_of)
        self._partition_of = _crc32_partition_of if is_crc32 else by_murmur2
        self._hashes_missing_key = properties["partitioner"] == "murmur2"
        self._sticky_time = float(properties.get("sticky.partitioning.linger.ms", 10)) / 1000
        self._random = random.Random()
        self._sticky = 0
        self._sticky_until = 0.0

    def partition(self, key: bytes | None) -> int:
        if self._count == 1:
            return 0
        if key is not None or self._hashes_missing_key:
            return self._partition_of(key or b"", self._count)
        if (now := time.monotonic()) >= self._sticky_until:
            self._sticky = self._random.choice(self._available)
            self._sticky_until = now + self._sticky_time
        return self._sticky

    def observe(self, topic: Mapping[str, Any]) -> None:
        """Follows the client's metadata, as its statistics show it."""
        known = [it for it in topic["partitions"].values() if it["partition"] >= 0 and not it["unknown"]]
        if known:
            self._count = len(known)
            self._available = [it["partition"] for it in known if it["leader"] >= 0] or [*range(len(known))]


class PartitioningProducer:
    """A client whose records get their partitions from these partitioners, if their topic has one."""

    def __init__(self, client: Client, partitioners: Mapping[str, Partitioner]) -> None:
        self._client, self._partitioners = client, partitioners

    def produce(self, topic: str, value: bytes | None, key: bytes | None, number: int, *others: Any) -> None:
        if number < 0 and key is not None and topic in self._partitioners:
            number = self._partitioners[topic].partition(key)
        self._client.produce(topic, value, key, number, *others)

    def poll(self, timeout: float) -> int:
        return self._client.poll(timeout)

    def flush(self, timeout: float) -> int:
        return self._client.flush(timeout)

    def __len__(self) -> int:
        return len(self._client)


def _crc32_partition_of(key: bytes, count: int) -> int:
    return zlib.crc32(key) % count


def _partition_of(key: bytes, count: int) -> int:
    return murmur2(key) % count


@lru_cache(maxsize=1024)
def murmur2(key: bytes) -> int:
    """The hash that selects the partition of a key."""
    words = len(key) // 4
    state: int = 0x9747B28C ^ len(key)
    for word in struct.unpack_from(f"<{words}I", key):
        mixed = word * _MURMUR & _MASK
        state = (state * _MURMUR ^ (mixed ^ mixed >> 24) * _MURMUR) & _MASK
    if tail := key[words * 4 :]:
        state = (state ^ int.from_bytes(tail, "little")) * _MURMUR & _MASK
    state = (state ^ state >> 13) * _MURMUR & _MASK
    return (state ^ state >> 15) & 0x7FFFFFFF
