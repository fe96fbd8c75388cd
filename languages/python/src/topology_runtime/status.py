"""Tracks whether a service is alive and ready."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from .logs import log
from .metrics import Metrics


class Stuck(NamedTuple):
    """A record that has been in its handler for too long."""

    topic: str
    partition: int
    offset: int
    seconds: int

    def __str__(self) -> str:
        position = f"{self.topic}[{self.partition}] offset {self.offset}"
        return f"the record at {position} has been in flight for {self.seconds} s"


class Status:
    """The reasons why the service is not ready; it is ready when there is none."""

    def __init__(self, topology: str, service: str, metrics: Metrics) -> None:
        self._topology = topology
        self._metrics = metrics
        self.name = service
        self.failure: str | None = None
        self._unmet = {"start": "starting"}
        self._stalls: dict[str, Mapping[Any, str]] = {}
        self.stuck: list[Stuck] = []
        """This list is replaced, not changed."""
        self.last_error: str | None = None

    def waits(self, need: str, reason: str, *, is_expected: bool = False) -> None:
        """Records what the service is waiting for, and warns once about each reason."""
        if self._unmet.get(need) != reason and not is_expected:
            log.warning("%s", reason)
        self._unmet[need] = reason

    def met(self, need: str) -> None:
        self._unmet.pop(need, None)

    def set_stalls(self, watch: str, stalls: Mapping[Any, str]) -> None:
        """Replaces the reasons for which one watch sees no progress. Each key is logged once while it lasts."""
        known, self._stalls[watch] = self._stalls.get(watch, {}), stalls
        for reason in sorted(stalls[key] for key in stalls.keys() - known.keys()):
            log.warning("%s", reason)

    def reasons(self) -> list[str]:
        if self.failure is not None:
            return [self.failure]
        stalls = sorted(reason for watch in self._stalls.copy().values() for reason in watch.values())
        return [*self._unmet.copy().values(), *stalls, *map(str, self.stuck)]

    def readiness(self) -> dict[str, Any]:
        lags = [records for records, _ in self._metrics.lag.values()]
        return {
            "reasons": self.reasons(),
            "last_error": self.last_error,
            "lag": sum(lags) if lags else None,
            "stuck": [stuck._asdict() for stuck in self.stuck],
        }

    def metrics_text(self) -> str:
        return self._metrics.text(self._topology, self.name, is_ready=not self.reasons())
