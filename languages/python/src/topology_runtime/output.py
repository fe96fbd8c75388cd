"""Collects the records that a handler writes."""

from collections.abc import Collection, Mapping
from typing import Any

from . import id_header
from .message import Headers, Message, Record, header_list, headers_of
from .partition import Segment
from .sender import Outgoing, Target
from .topic import Topic

_UNINHERITED = frozenset(id_header.NAMES.values()).union(
    f"topology-{name}" for name in ("call", "expects", "command", "version", "origin", "pack")
)
"""The headers that describe one specific record."""
_NO_NAMES: frozenset[str] = frozenset()
_TRACE_CONTEXT = frozenset(("traceparent", "tracestate", "baggage"))


def inheritable(listed: Collection[str] | None) -> frozenset[str] | None:
    """The names of the headers that output inherits, if the manifest lists them."""
    return None if listed is None else _TRACE_CONTEXT.union(listed)


class BaseOutput:
    """The base of a generated output. Its records are sent only after the handler has returned."""

    __slots__ = ("_inheritable", "_is_closed", "_staged", "_targets")

    def __init__(self, targets: Mapping[Topic[Any, Any], Target], names: frozenset[str] | None = None) -> None:
        self._targets, self._inheritable = targets, names
        self._staged: list[tuple[Outgoing, Message[Any, Any] | None, frozenset[str]]] = []
        """Each record with the message that it follows, and the headers that it does not inherit."""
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
        replace_headers: Headers | None = None,
    ) -> None:
        if self._is_closed:
            raise RuntimeError("the handler of this output has returned, so the record would not be sent")
        target, names = self._targets[topic], _NO_NAMES
        if replace_headers is not None:
            replacements = header_list(replace_headers)
            names = frozenset(name for name, _ in replacements)
            retained = [header for header in header_list(headers or ()) if header[0] not in names]
            headers = retained + [header for header in replacements if header[1] is not None]
        outgoing = target.prepare(key, value, headers, timestamp, partition, names)
        excluded = _UNINHERITED | names | target.constant_names if names or target.constant_names else _UNINHERITED
        self._staged.append((outgoing, follows, excluded))

    def _write(self, segment: Segment, record: Record | None) -> None:
        """Sends the records with the timestamp and the headers of their input."""
        listed = self._inheritable
        for outgoing, follows, excluded in self._staged:
            source = record if follows is None else follows._record
            timestamp, inherited = 0, None
            if source is not None:
                timestamp = source.timestamp()[1]
                if headers := headers_of(source):
                    inherited = [it for it in headers if it[0] not in excluded and (listed is None or it[0] in listed)]
            segment.send(outgoing, timestamp if timestamp > 0 else 0, inherited)
        self._staged.clear()
