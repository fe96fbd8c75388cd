"""Detects partitions that no member of the consumer group owns.

The group's leader assigns from one Metadata response. If that lacks a topic, its partitions have no owner until the
next rebalance. A member cannot tell that from its own assignment, because it may be a spare, so it describes the group.
"""

import math
import time
from collections.abc import Collection

from .cluster import Cluster
from .process import FLUSH_TIMEOUT, Process, backoff

_STEP = 5.0
_HANDOVER_TIMEOUT = FLUSH_TIMEOUT + _STEP
"""A revoked partition has no owner, in a stable group, until its former owner has finished its records."""
_MAX_PAUSE = 300.0


class OwnerWatch:
    """`check` may block for a request, so the thread that polls only reads and resets `needs_rejoin`."""

    def __init__(self, process: Process, cluster: Cluster, group: str) -> None:
        self.needs_rejoin = False
        self._process = process
        self._cluster = cluster
        self._group = group
        self._rebalances = 0
        self._check_at = math.inf
        self._missing_since: dict[tuple[str, int], float] = {}
        self._unowned: set[tuple[str, int]] = set()
        self._pauses = backoff(2 * _STEP, _MAX_PAUSE)
        self._rejoin_at = 0.0

    def check(self, own: Collection[tuple[str | None, int | None]]) -> None:
        """`own` is the assignment of this member."""
        if self._rebalances != self._process.metrics.rebalances:
            self._rebalances = self._process.metrics.rebalances
            self._missing_since, self._check_at = {}, time.monotonic() + _STEP
        elif time.monotonic() >= self._check_at:
            self._describe(own)
        self._unowned = {it for it in self._unowned if it not in own}
        cause = f"has no owner in group `{self._group}`, so its records are not processed; joining the group again"
        self._process.status.set_stalls("owners", {it: f"{it[0]}[{it[1]}] {cause}" for it in self._unowned})

    def _describe(self, own: Collection[tuple[str | None, int | None]]) -> None:
        existing = {(topic, it) for topic, count in self._cluster.partition_counts.items() for it in range(count)}
        if not existing:
            # No broker has responded to the last request for metadata.
            return
        members, now = self._cluster.request_assignments(self._group), time.monotonic()
        owned = {it for member in members for it in member}
        earlier, self._missing_since = self._missing_since, {}
        self._check_at = now + _STEP
        # A description that lacks the partitions of this member is outdated or incomplete.
        if members and owned.issuperset(own) and self._rebalances == self._process.metrics.rebalances:
            self._missing_since = {it: earlier.get(it, now) for it in existing - owned}
            timeout = _STEP if len(members) == 1 else _HANDOVER_TIMEOUT
            confirmed = {it for it, since in self._missing_since.items() if now - since >= timeout}
            self._unowned = confirmed | (self._unowned & self._missing_since.keys())
            if confirmed and now >= self._rejoin_at:
                self.needs_rejoin, self._rejoin_at = True, now + next(self._pauses)
            elif not self._missing_since:
                self._pauses, self._rejoin_at, self._check_at = backoff(2 * _STEP, _MAX_PAUSE), 0.0, math.inf
