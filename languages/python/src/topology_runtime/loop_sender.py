"""Sends the output of handlers that run on the application's event loop, which a full queue must not block."""

import math
from collections.abc import Mapping
from typing import Any

from .message import HeaderList
from .process import Process
from .sender import Client, Outgoing, Report, Sender

_MAX_RECORDS = "queue.buffering.max.messages"
_MAX_KIB = "queue.buffering.max.kbytes"

UNLIMITED = {_MAX_RECORDS: 0, _MAX_KIB: 2**31 - 1}


class LoopSender(Sender):
    """The client's queue is `UNLIMITED`. Instead, the worker calls no handler while the sender `is_full`."""

    def __init__(self, process: Process, client: Client, properties: dict[str, Any], limits: Mapping[str, int]) -> None:
        super().__init__(process, client, limits)
        self._max_records = int(properties[_MAX_RECORDS]) or math.inf
        self._max_bytes = int(properties[_MAX_KIB]) << 10
        self._largest = 0
        """The size of the largest value since the queue was empty."""

    def send(self, record: Outgoing, report: Report, timestamp: int = 0, inherited: HeaderList | None = None) -> None:
        self._largest = max(self._largest if len(self) else 0, len(record[2] or b""))
        super().send(record, report, timestamp, inherited)

    def is_full(self) -> bool:
        queued = len(self)
        return queued >= self._max_records or queued * self._largest >= self._max_bytes
