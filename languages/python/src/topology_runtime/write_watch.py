"""Detects partitions whose records are not acknowledged, from the statistics of a producer's client.

Waiting is the remedy for every cause but one: librdkafka ignores a leader whose epoch is lower than the one it knows,
as after a topic was created again. Only a new client can then write, so the service fails.
"""

import math
import time
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, TypeAlias

from .errors import ServiceError
from .process import Process

Leaders: TypeAlias = dict[tuple[str, int], int]

_ACK_TIMEOUT = 15.0
_FAILURE_MEMORY = 5.0
"""A wait continues if another record follows a failed one within this time, as with a short delivery timeout."""
_SUSPECT_AFTER = 60.0
_MAX_METADATA_AGE = 30.0
"""A client with older metadata is cut off from the brokers, which is an outage."""
_COMPARISONS = 3
_COMPARISON_INTERVAL = 5.0
"""A sound client learns of a new leader within this time."""


@dataclass(slots=True)
class _Writes:
    """One partition. The client numbers its records, and shows the last that was queued and the last acknowledged."""

    queued: int = 0
    acknowledged: int = 0
    failed: int = 0
    """The part of the difference that will never be acknowledged."""
    waits_since: float = math.inf
    failed_at: float = -math.inf

    def update(self, entry: Mapping[str, int], failures: int, now: float, *, is_idle: bool) -> None:
        # The records of partition -1 wait for metadata, and are then counted again.
        difference = entry["msgs"] - entry["acked_msgid"] if entry["partition"] >= 0 else 0
        # The counters start again for a partition that was deleted.
        failed = failures + (self.failed if entry["msgs"] >= self.queued else 0)
        self.failed = difference if is_idle else min(failed, difference)
        self.failed_at = now if failures else self.failed_at
        if difference == self.failed and not entry["msgq_cnt"] and not entry["msgs_inflight"]:
            if entry["acked_msgid"] != self.acknowledged or now - self.failed_at >= _FAILURE_MEMORY:
                self.waits_since = math.inf
        elif entry["acked_msgid"] != self.acknowledged or self.waits_since == math.inf:
            self.waits_since = now
        self.queued, self.acknowledged = entry["msgs"], entry["acked_msgid"]


class WriteWatch:
    """`request_leaders` returns the leaders of these topics as a new client sees them, or none."""

    def __init__(
        self, process: Process, properties: Mapping[str, Any], request_leaders: Callable[[Collection[str]], Leaders]
    ) -> None:
        self._process = process
        self._linger = 0.0
        # The client reports a value that is no number.
        with suppress(ValueError):
            self._linger = float(properties["linger.ms"]) / 1000
        self._request_leaders = request_leaders
        self._client = ""
        self._writes: dict[tuple[str, int], _Writes] = {}
        self._throttled_until: dict[int, float] = {}
        self._suspects: Leaders = {}
        """The client's leader of each partition that has been stalled for long."""
        self._compare_at = 0.0

    def observe(self, statistics: dict[str, Any]) -> None:
        now, failures = statistics["ts"] / 1e6, self._process.failed_writes
        known = self._writes if statistics["name"] == self._client else {}
        self._client, self._writes = statistics["name"], {}
        for broker in statistics["brokers"].values():
            if throttle := broker["throttle"]["max"]:
                self._throttled_until[broker["nodeid"]] = now + throttle / 1000 + _ACK_TIMEOUT
        stalls, suspects = {}, {}
        for name, topic in statistics["topics"].items():
            for entry in topic["partitions"].values():
                key = (name, entry["partition"])
                writes = self._writes[key] = known.get(key) or _Writes()
                writes.update(entry, failures.pop(key, 0), now, is_idle=not statistics["msg_cnt"])
                if (waited := now - writes.waits_since - self._linger) >= _ACK_TIMEOUT:
                    stalls[key] = f"{self._symptom(key, _ACK_TIMEOUT)}: {self._cause(entry, statistics)}"
                if waited >= _SUSPECT_AFTER and topic["metadata_age"] / 1000 < _MAX_METADATA_AGE:
                    suspects[key] = entry["leader"]
        self._process.status.set_stalls("writes", stalls)
        self._suspects = suspects
        if suspects and time.monotonic() >= self._compare_at and not self._process.stopping.is_set():
            self._compare_at = math.inf
            self._process.spawn("leaders", self._compare_leaders)

    def _symptom(self, key: tuple[str, int], seconds: float) -> str:
        place = key[0] if key[1] < 0 else f"{key[0]}[{key[1]}]"
        return f"records for {place} have not been acknowledged for {seconds + self._linger:.0f} s"

    def _cause(self, entry: Mapping[str, int], statistics: dict[str, Any]) -> str:
        leader = entry["leader"]
        if entry["partition"] < 0:
            return "the client has no metadata for the topic"
        if leader < 0:
            return "the partition has no leader"
        if not any(it["nodeid"] == leader and it["state"] == "UP" for it in statistics["brokers"].values()):
            return f"its leader, broker {leader}, cannot be reached"
        if statistics["ts"] / 1e6 < self._throttled_until.get(leader, 0):
            return f"the client is throttled by a quota of broker {leader}"
        return f"broker {leader} refuses them or does not respond, as when too few replicas are in sync"

    def _compare_leaders(self) -> None:
        """Asks several times, because the leader may just have moved, and one broker may have stale metadata."""
        suspects = self._suspects
        for _ in range(_COMPARISONS):
            if not suspects or self._process.stopping.wait(_COMPARISON_INTERVAL):
                break
            leaders = self._request_leaders({topic for topic, _ in suspects})
            suspects = {key: it for key, it in suspects.items() & self._suspects.items() if leaders.get(key, it) != it}
        if suspects and not self._process.stopping.is_set():
            key = min(suspects)
            raise ServiceError(
                f"{self._symptom(key, _SUSPECT_AFTER)}: broker {leaders[key]} is the leader, but the client ignores "
                "that, as after the topic was created again\n  help: restart the service, which then finds the leader"
            )
        self._compare_at = time.monotonic() + _SUSPECT_AFTER / 2
