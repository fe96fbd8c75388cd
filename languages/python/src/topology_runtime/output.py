"""Collects the records that a handler writes."""

from collections.abc import Mapping
from typing import Any

from . import id_header
from .message import Headers, Message, Record, headers_of
from .partition import Segment
from .sender import Outgoing, Target
from .topic import Topic

_UNINHERITED = frozenset(id_header.NAMES.values()).union(
    f"topology-{name}" for name in ("call", "expects", "command", "version", "origin", "pack")
)
"""The headers that describe one specific record."""


class BaseOutput:
    """The base of a generated output. Its records are sent only after the handler has returned."""

    __slots__ = ("_is_closed", "_staged", "_targets")

    def __init__(self, targets: Mapping[Topic[Any, Any], Target]) -> None:
        self._targets = targets
        self._staged: list[tuple[Outgoing, Message[Any, Any] | None]] = []
        self._is_closed = False

    def _send(
        self,
        topic: Topic[Any, Any],
        key: Any,
        value: Any,
        headers: Headers | None,
        timestamp: int | None,
        partition: int | None,
        follows: Message[Any, Any] | None = None,
    ) -> None:
        if self._is_closed:
            raise RuntimeError("the handler of this output has returned, so the record would not be sent")
        self._staged.append((self._targets[topic].prepare(key, value, headers, timestamp, partition), follows))

    def _write(self, segment: Segment, record: Record | None) -> None:
        """Sends the records with the timestamp and the headers of their input."""
        for outgoing, follows in self._staged:
            source = record if follows is None else follows._record
            timestamp, inherited = 0, None
            if source is not None:
                timestamp = source.timestamp()[1]
                if headers := headers_of(source):
                    inherited = [header for header in headers if header[0] not in _UNINHERITED]
            segment.send(outgoing, timestamp if timestamp > 0 else 0, inherited)
        self._staged.clear()
