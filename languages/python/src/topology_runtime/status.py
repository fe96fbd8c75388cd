"""Tracks whether a service is alive and ready."""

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
        self.stalls: list[str] = []
        """Why partitions make no progress. This list and `stuck` are replaced, not changed."""
        self.stuck: list[Stuck] = []
        self.last_error: str | None = None

    def waits(self, need: str, reason: str, *, is_expected: bool = False) -> None:
        """Records what the service is waiting for, and warns once about each reason."""
        if self._unmet.get(need) != reason and not is_expected:
            log.warning("%s", reason)
        self._unmet[need] = reason

    def met(self, need: str) -> None:
        self._unmet.pop(need, None)

    def reasons(self) -> list[str]:
        if self.failure is not None:
            return [self.failure]
        return [*self._unmet.copy().values(), *self.stalls, *map(str, self.stuck)]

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
