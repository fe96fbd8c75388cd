"""Recognises the values of a type that the topic does not declare, without decoding them.

A value that may be a version of a declared type is never one of them, so that it fails if it cannot be decoded. Names
are therefore compared as in Avro's schema resolution: without their namespaces, and with their aliases.
"""

import json
from collections.abc import Callable
from typing import Any

from .errors import DecodeError
from .id_header import NAMES, prefix_of
from .logs import log
from .message import Record, headers_of
from .schema import FRAME_LENGTH, WriterSchema
from .topic import Binding

_MAX_LOGGED = 100
"""The most types that are logged for a topic. A header can have any number of values."""


class TypeFilter:
    """`header` names the type of a value. Without one, its schema id does."""

    def __init__(self, binding: Binding[Any, Any], header: str | None) -> None:
        self._topic, self._codec, self._header = binding.name, binding.values, header
        self._texts = {it[header].encode() for it in binding.topic.headers if header is not None and header in it}
        self._schemas = [schema for _, schema in binding.values.schemas]
        names = [name for it in self._schemas for name in (it.contract.name, *_names(it.as_writer()))]
        self._declared = set(map(_unqualified, names))
        self._by_frame: dict[bytes, Callable[[bytes], str | None]] = {}
        self._logged: set[str] = set()

    def ignores(self, record: Record) -> bool:
        """It never blocks, but raises `UnknownSchema`."""
        payload = record.value()
        try:
            headers = dict(headers_of(record))
        except DecodeError:
            return False
        if payload is None:
            return False
        if self._header is None:
            name = self._undeclared_schema(payload, headers.get(NAMES["value"]))
        else:
            text = headers.get(self._header)
            name = text.decode(errors="replace") if text and text not in self._texts else None
        if name is not None and name not in self._logged and len(self._logged) < _MAX_LOGGED:
            self._logged.add(name)
            log.info("%s: ignoring the records of the undeclared type `%s`", self._topic, repr(name)[1:-1])
        return name is not None

    def _undeclared_schema(self, payload: bytes, id_header: bytes | None) -> str | None:
        """An id header may be a copy from another record, so the payload's own id must not contradict it."""
        if not id_header or (prefix := prefix_of(id_header)) is None:
            return self._undeclared(payload)
        name = self._undeclared(prefix + payload)
        return name if name and (self._codec.writer_of(payload) is None or self._undeclared(payload)) else None

    def _undeclared(self, payload: bytes) -> str | None:
        """The name of a framed payload's type, if that is certainly not declared."""
        name_of = self._by_frame.get(payload[:FRAME_LENGTH])
        if name_of is None:
            if (writer := self._codec.writer_of(payload)) is None:
                return None
            name_of = self._by_frame[payload[:FRAME_LENGTH]] = self._naming(writer)
        name = name_of(payload)
        return name if name and _unqualified(name) not in self._declared else None

    def _naming(self, writer: WriterSchema) -> Callable[[bytes], str | None]:
        schema = next((it for it in self._schemas if it.kind == writer.kind), None)
        names = _names(writer)
        if schema is None or not self._declared.isdisjoint(map(_unqualified, names)):
            return lambda _: None
        return schema.message_names(writer) or (lambda _: next(iter(names), None))


def _names(schema: WriterSchema) -> list[str]:
    """The title of a JSON Schema, or the full name and the aliases of the root of an Avro schema."""
    try:
        root = json.loads(schema.text, strict=False)
    except ValueError:
        return []
    name = root.get("title" if schema.kind == "JSON" else "name") if isinstance(root, dict) else None
    if not isinstance(name, str):
        return []
    if schema.kind == "JSON":
        return [name]
    namespace = root.get("namespace")
    return [f"{namespace}.{name}" if namespace and "." not in name else name, *(root.get("aliases") or ())]


def _unqualified(name: str) -> str:
    return name.rpartition(".")[2]
