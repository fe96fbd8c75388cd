"""Protobuf, on the official library. Only the packages of projects with Protobuf schemas import this module."""

from collections.abc import Callable, Sequence
from typing import Any

from google.protobuf import message_factory
from google.protobuf.message import Message

from .errors import DecodeError
from .protobuf_files import POOL
from .protobuf_files import Files as Files
from .schema import FRAME_LENGTH, Contract, Schema, WriterSchema, instance_of, tokens

_MAX_INDEXES = 100


def message(full_name: str, pool: Any = POOL) -> Any:
    """The class of a message, with its nested types as attributes."""
    descriptor = pool.FindMessageTypeByName(full_name)
    cls = message_factory.GetMessageClass(descriptor)
    for nested in descriptor.nested_types:
        setattr(cls, nested.name, message(nested.full_name, pool))
    return cls


def enum(full_name: str, pool: Any = POOL) -> Any:
    """The names and numbers of an enum."""
    descriptor = pool.FindEnumTypeByName(full_name)
    values = {value.name: value.number for value in descriptor.values if value.name not in vars(_Enum)}
    return type(descriptor.name, (_Enum,), values | {"DESCRIPTOR": descriptor})


class _Enum:
    """Has the methods of the enums in the output of `protoc`, whose class is internal to the library."""

    DESCRIPTOR: Any
    ValueType = int

    @classmethod
    def Name(cls, number: int) -> str:
        if number not in cls.DESCRIPTOR.values_by_number:
            raise ValueError(f"enum `{cls.DESCRIPTOR.full_name}` has no value {number!r}")
        return str(cls.DESCRIPTOR.values_by_number[number].name)

    @classmethod
    def Value(cls, name: str) -> int:
        if name not in cls.DESCRIPTOR.values_by_name:
            raise ValueError(f"enum `{cls.DESCRIPTOR.full_name}` has no value {name!r}")
        return int(cls.DESCRIPTOR.values_by_name[name].number)

    @classmethod
    def keys(cls) -> list[str]:
        return [value.name for value in cls.DESCRIPTOR.values]

    @classmethod
    def values(cls) -> list[int]:
        return [value.number for value in cls.DESCRIPTOR.values]

    @classmethod
    def items(cls) -> list[tuple[str, int]]:
        return [(value.name, value.number) for value in cls.DESCRIPTOR.values]


class ProtobufSchema(Schema):
    """A message. `indexes` are its position in its file, and then in each enclosing message."""

    kind = "PROTOBUF"

    def __init__(self, contract: Contract, python_type: type, indexes: Sequence[int]) -> None:
        self.contract, self.python_type, self._indexes = contract, python_type, list(indexes)

    def encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        cls: Any = self.python_type
        return self._framed(frame, cls.SerializeToString)

    def key_encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        return self._framed(frame, _as_in_rust)

    def without_framing(self, *, is_key: bool) -> tuple[Callable[[Any], bytes], Callable[[bytes], Any]]:
        cls: Any = self.python_type
        check = instance_of(cls)
        return lambda value: cls.SerializeToString(check(value)), cls.FromString

    def _framed(self, frame: bytes, serialize: Callable[[Any], bytes]) -> Callable[[Any], bytes]:
        numbers = [0] if self._indexes == [0] else [len(self._indexes), *self._indexes]
        frame += b"".join(_varint(number << 1) for number in numbers)
        check = instance_of(self.python_type or object)
        return lambda value: frame + serialize(check(value))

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

    def message_names(self, writer: WriterSchema) -> Callable[[bytes], str | None]:
        names = _outline(writer.text)

        def name_of(payload: bytes) -> str | None:
            try:
                return names.get(_read_indexes(payload)[0])
            except DecodeError:
                return None

        return name_of


def _outline(text: str) -> dict[tuple[int, ...], str]:
    """The full name of each message of a file, by its indexes."""
    names: dict[tuple[int, ...], str] = {}
    package, statement = "", list[str]()
    blocks: list[tuple[int, ...]] = [()]
    for token in tokens(text):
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


def _as_in_rust(value: Any) -> bytes:
    """Protobuf allows several encodings of one message. This is that of `prost`.

    It omits unknown fields, puts a `oneof` at its lowest number, sorts maps, and omits the zeros in their entries.
    -0.0 counts as zero.
    """
    if not value.IsInitialized():
        raise ValueError(f"it lacks the required fields {', '.join(value.FindInitializationErrors())}")
    parts: dict[int, bytes] = {}
    for field, content in value.ListFields():
        if field.is_extension:
            raise ValueError("a key cannot have extensions, because Rust services would drop them")
        if isinstance(content, float) and content == 0 and not field.has_presence:
            continue
        position = min(it.number for it in field.containing_oneof.fields) if field.containing_oneof else field.number
        # No attribute of a field says this in all versions of the library.
        is_repeated = not isinstance(content, Message | int | float | str | bytes)
        if field.message_type is None:
            alone = type(value)()
            if is_repeated:
                getattr(alone, field.name).extend(content)
            else:
                setattr(alone, field.name, content)
            parts[position] = alone.SerializePartialToString()
        elif field.message_type.GetOptions().map_entry:
            parts[position] = b"".join(_nested(field, _entry(field, key, content[key])) for key in sorted(content))
        else:
            parts[position] = b"".join(_nested(field, it) for it in (content if is_repeated else [content]))
    return b"".join(part for _, part in sorted(parts.items()))


def _entry(field: Any, key: Any, value: Any) -> Any:
    is_zero = not (_as_in_rust(value) if isinstance(value, Message) else value)
    entry: Any = message_factory.GetMessageClass(field.message_type)
    return entry(key=key or None, value=None if is_zero else value)


def _nested(field: Any, value: Any) -> bytes:
    body, tag = _as_in_rust(value), field.number << 3
    if field.type == field.TYPE_GROUP:
        return _varint(tag | 3) + body + _varint(tag | 4)
    return _varint(tag | 2) + _varint(len(body)) + body


def _varint(number: int) -> bytes:
    rest, written = number, bytearray()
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
