"""Derives the sizes of fetches and the requests in flight from the round-trip time to the brokers.

librdkafka reads its properties once, so they follow from a measurement at startup. `TOPOLOGY_KAFKA_*` overrides each.
"""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

IN_FLIGHT = "max.in.flight.requests.per.connection"

_MAX_BUDGET = 64 << 20
_MEMORY_LIMITS = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")
_BYTES_PER_SECOND = 200e6
_RECORDS_PER_SECOND = 500e3
"""Both rates are above those of a fast handler."""
_BROKER_TIME = 0.004
_MIN_FETCH = 128 << 10
_MAX_FETCH = 1 << 20
_MIN_RESPONSE = 512 << 10
_MAX_RESPONSES = 2 << 20
_PARTITIONS_PER_FETCH = 32
"""Brokers fill a response in the order of the request, so it must have room for many partitions."""
_PIPELINING_FROM = 0.008
"""Below this round-trip time, larger batches make up for a single request in flight."""
_MAX_LINGER_MS = 250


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
        sizes["fetch.max.bytes"] = max(min(window, _MAX_RESPONSES) // brokers, _MIN_RESPONSE)
        # librdkafka refuses a smaller response size than this. A consumer still receives larger records.
        sizes["message.max.bytes"] = _MIN_RESPONSE
    return {name: size for name, size in sizes.items() if name not in overrides}


def pipelining(round_trip: float, overrides: Mapping[str, str]) -> dict[str, Any]:
    """The producer properties that must change for distant brokers.

    librdkafka sends no batch while another of its partition is in flight, and spins from the end of `linger.ms` until
    the acknowledgement. So records linger for a little more than a round trip.
    """
    if round_trip < _PIPELINING_FROM or IN_FLIGHT in overrides:
        return {}
    linger = min(int(round_trip * 1000) + 10, _MAX_LINGER_MS)
    # librdkafka refuses a timeout that is shorter than `linger.ms`.
    return {IN_FLIGHT: 5} | ({} if overrides.keys() & {"linger.ms", "message.timeout.ms"} else {"linger.ms": linger})


def is_pipelined(properties: Mapping[str, Any]) -> bool:
    return str(properties[IN_FLIGHT]) != "1"
