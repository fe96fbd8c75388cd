"""Derives the sizes of fetches from the round-trip time to the brokers.

librdkafka reads its properties once, so they follow from a measurement at startup. `TOPOLOGY_KAFKA_*` overrides each.
"""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

_MAX_BUDGET = 64 << 20
_MEMORY_LIMITS = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")
_BYTES_PER_SECOND = 200e6
_RECORDS_PER_SECOND = 500e3
"""Both rates are above those of a fast handler."""
_BROKER_TIME = 0.004
_MIN_FETCH = 128 << 10
_MAX_FETCH = 1 << 20
_MAX_RESPONSES = 3 << 20
_PARTITIONS_PER_FETCH = 32
"""Brokers fill a response in the order of the request, so it must have room for many partitions."""


def memory_budget() -> int:
    """The bytes for records that wait for their handler: at most an eighth of the container's limit."""
    for path in _MEMORY_LIMITS:
        with suppress(OSError, ValueError):
            return min(_MAX_BUDGET, int(Path(path).read_bytes()) // 8)
    return _MAX_BUDGET


def prefetching(round_trip: float, partitions: int, brokers: int, overrides: Mapping[str, str]) -> dict[str, Any]:
    """The consumer properties with which one fetch lasts until the next has arrived."""
    if overrides.keys() & {"message.max.bytes", "receive.message.max.bytes", "queued.max.messages.kbytes"}:
        # librdkafka derives the size of a response from these, and refuses one that contradicts them.
        return {}
    # Decompression and the overhead of small records multiply the size of a response.
    max_window = memory_budget() // 8
    window = min(int((round_trip + _BROKER_TIME) * _BYTES_PER_SECOND), max_window)
    sizes = {
        "fetch.message.max.bytes": min(max(window // min(partitions, _PARTITIONS_PER_FETCH), _MIN_FETCH), _MAX_FETCH),
        # This is also the default of `fetch.max.bytes`.
        "queued.max.messages.kbytes": max(window >> 10, 4096),
        "queued.min.messages": min(20_000 + int(round_trip * _RECORDS_PER_SECOND), 100_000),
    }
    if partitions * _MIN_FETCH > max_window:
        # The sizes of the partitions no longer bound the responses, of which each broker sends one at a time.
        sizes["fetch.max.bytes"] = max(min(window, _MAX_RESPONSES) // brokers, _MAX_FETCH)
    return {name: size for name, size in sizes.items() if name not in overrides}
