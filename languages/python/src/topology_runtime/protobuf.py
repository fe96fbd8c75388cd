"""Protobuf, on the official library. Only the packages of projects with Protobuf schemas import this module."""

import importlib
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.internal.enum_type_wrapper import EnumTypeWrapper

from .errors import DecodeError
from .schema import FRAME_LENGTH, Contract, Schema, WriterSchema, mistyped

_POOL: Any = descriptor_pool.Default()  # type: ignore[no-untyped-call, unused-ignore]
_MAX_INDEXES = 100
_TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[\w.]+|\S""", re.DOTALL)


def add_file(name: str, descriptor: bytes) -> None:
    """Registers a file as a module from `protoc` does, unless an installed library of Google's has it."""
    if name.startswith("google/"):
        with suppress(ImportError):
            importlib.import_module(name.removesuffix(".proto").replace("/", ".") + "_pb2")
            return
    _POOL.AddSerializedFile(descriptor)


def message(full_name: str) -> Any:
    """The class of a message, with its nested types as attributes."""
    descriptor = _POOL.FindMessageTypeByName(full_name)
    cls = message_factory.GetMessageClass(descriptor)
    for nested in descriptor.nested_types:
        setattr(cls, nested.name, message(nested.full_name))
    return cls


def enum(full_name: str) -> Any:
    """The names and numbers of an enum."""
    return EnumTypeWrapper(_POOL.FindEnumTypeByName(full_name))


class ProtobufSchema(Schema):
    """A message. `indexes` are its position in its file, and then in each enclosing message."""

    kind = "PROTOBUF"

    def __init__(self, contract: Contract, python_type: type, indexes: Sequence[int]) -> None:
        self.contract, self.python_type, self._indexes = contract, python_type, list(indexes)

    def encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        numbers = [0] if self._indexes == [0] else [len(self._indexes), *self._indexes]
        frame += b"".join(map(_varint, numbers))
        cls: Any = self.python_type

        def encode(value: Any) -> bytes:
            if not isinstance(value, cls):
                raise mistyped(cls.__name__, value)
            body: bytes = value.SerializeToString(deterministic=True)
            return frame + body

        return encode

    def decoder(self, writer: WriterSchema, alternatives: Sequence[Schema]) -> Callable[[bytes], Any]:
        # Another version of the file may order its messages differently, so they are matched by name.
        names = _outline(writer.text)
        classes: dict[str, Any] = {it.contract.name: it.python_type for it in alternatives if it.kind == self.kind}
        parsers = {indexes: classes[name].FromString for indexes, name in names.items() if name in classes}
        first = parsers.get((0,))

        def decode(payload: bytes) -> Any:
            if first is not None and payload[FRAME_LENGTH : FRAME_LENGTH + 1] == b"\0":
                return first(payload[FRAME_LENGTH + 1 :])
            indexes, start = _read_indexes(payload)
            if indexes not in parsers:
                found = names.get(indexes, list(indexes))
                raise DecodeError(f"it is the message `{found}`, not `{'` or `'.join(classes)}`")
            return parsers[indexes](payload[start:])

        return decode


def _outline(text: str) -> dict[tuple[int, ...], str]:
    """The full name of each message of a file, by its indexes."""
    names: dict[tuple[int, ...], str] = {}
    package, statement = "", list[str]()
    blocks: list[tuple[int, ...]] = [()]
    for token in _TOKEN.findall(text):
        if token.startswith(("//", "/*")):
            continue
        if token not in ("{", "}", ";"):
            statement.append(token)
            continue
        outer = blocks[-1]
        match token, statement:
            case "{", ["message", name] | ["group", name, "=", *_] | [_, "group", name, "=", *_]:
                blocks.append((*outer, sum(indexes[:-1] == outer for indexes in names)))
                names[blocks[-1]] = f"{names[outer]}.{name}" if outer else name
            case "{", _:
                blocks.append(outer)
            case "}", _ if len(blocks) > 1:
                blocks.pop()
            case ";", ["package", name] if len(blocks) == 1:
                package = f"{name}."
        statement = []
    return {indexes: package + name for indexes, name in names.items()}


def _varint(number: int) -> bytes:
    rest, written = number << 1, bytearray()
    while rest > 0x7F:
        written.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes([*written, rest])


def _read_indexes(payload: bytes) -> tuple[tuple[int, ...], int]:
    """The message indexes after the schema id, and the position of the message."""
    numbers: list[int] = []
    value = shift = 0
    for position in range(FRAME_LENGTH, len(payload)):
        value |= (payload[position] & 0x7F) << shift
        shift += 7
        if payload[position] < 0x80:
            numbers.append(value >> 1)
            if value & 1 or numbers[0] > _MAX_INDEXES:
                break
            if len(numbers) > numbers[0]:
                return tuple(numbers[1:]) or (0,), position + 1
            value = shift = 0
        elif shift > 28:
            break
    raise DecodeError("its message indexes are truncated, negative or too many")
