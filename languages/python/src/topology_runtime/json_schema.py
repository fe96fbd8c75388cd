"""JSON Schema, on the standard `json` module.

Generated code describes each type as a `Shape`. As in Rust services, shapes check types, but no patterns, lengths or
ranges, and unknown properties are ignored.
"""

import dataclasses
import json
import math
import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from decimal import Decimal
from enum import StrEnum
from types import NoneType
from typing import Any, Literal, NamedTuple

from .schema import (
    FRAME_LENGTH,
    Contract,
    Convert,
    Schema,
    WriterSchema,
    double,
    from_numpy,
    instance_of,
    int64,
    integer,
    located,
    mistyped,
)
from .values import ABSENT

_EXACT = 2**53
"""From this magnitude on, a float cannot hold every integer."""

_OPTIONAL_NULL = "Rust services drop this null from a key that they read, and so change its partition; leave it out"

Side = Literal["key", "value"]

_dict, _mapping, _list, _str = instance_of(dict), instance_of(Mapping), instance_of(list, tuple), instance_of(str)


class Shape(ABC):
    """A type. Its methods raise `TypeError` or `ValueError` for a value that does not fit."""

    is_nullable = False

    @abstractmethod
    def read(self, plain: Any, choice: "Choice | None") -> Any:
        """Converts parsed JSON. `choice` is the state of the enclosing `OneOf`."""

    @abstractmethod
    def write(self, value: Any, side: Side) -> Any:
        """Converts a value to JSON types. A key is restricted to what Rust services write."""


class Choice(NamedTuple):
    """One attempt to find the branch of a `OneOf`."""

    is_strict: bool
    """Whether the value must match the schema exactly. Otherwise it may be from another version of the schema."""
    known: dict[tuple[int, int, bool], Any]
    """The results of nested unions, without which the time would be exponential."""


class _Scalar(Shape):
    def __init__(self, read: Convert, write: Convert | None = None) -> None:
        self._read, self._write = read, write or read

    def read(self, plain: Any, choice: Choice | None) -> Any:
        return self._read(plain)

    def write(self, value: Any, side: Side) -> Any:
        return self._write(value)


def _whole(check: Convert) -> Shape:
    """`3`, `3.0` and `3e0` are the same integer."""
    return _Scalar(
        lambda it: check(int(it) if type(it) is float and it.is_integer() and abs(it) < _EXACT else it), check
    )


def _finite(value: Any) -> float:
    if not math.isfinite(number := double(value)):
        raise ValueError(f"JSON has no number {number}")
    return number


def _any(value: Any, side: Side) -> Any:
    if isinstance(value, Mapping):
        return {_str(name): _any(value[name], side) for name in sorted(value)}
    if isinstance(value, list | tuple):
        return [_any(item, side) for item in value]
    if side == "key" and isinstance(value, int) and not -(2**63) <= value < 2**64:
        raise ValueError(f"Rust services would round {value} in a key, and so change its partition; use a string")
    if isinstance(value, str | int | float | None):
        return value
    if type(converted := from_numpy(value)) is not type(value):
        return _any(converted, side)
    raise mistyped("JSON", value)


def _all_finite(plain: Any) -> Any:
    """The parser reads a number such as `1e999` as infinity."""
    if type(plain) is float:
        _finite(plain)
    elif type(plain) in (dict, list):
        for item in plain.values() if type(plain) is dict else plain:
            _all_finite(item)
    return plain


class _Any(Shape):
    def read(self, plain: Any, choice: Choice | None) -> Any:
        return _all_finite(plain)

    def write(self, value: Any, side: Side) -> Any:
        return _any(value, side)


ANY: Shape = _Any()
NULL = _Scalar(instance_of(NoneType))
BOOLEAN = _Scalar(instance_of(bool))
SIGNED = _whole(int64)
UNSIGNED = _whole(integer(0, 2**64 - 1))
NUMBER = _Scalar(lambda plain: _finite(float(plain) if type(plain) is int else plain), _finite)
STRING = _Scalar(_str)


def enum_of(cls: type[StrEnum]) -> Shape:
    """One of several strings."""
    return _Scalar(lambda plain: cls(_str(plain)), lambda value: cls(_str(value)).value)


@dataclasses.dataclass
class Nullable(Shape):
    inner: Shape
    is_nullable = True

    def read(self, plain: Any, choice: Choice | None) -> Any:
        return None if plain is None else self.inner.read(plain, choice)

    def write(self, value: Any, side: Side) -> Any:
        return None if value is None else self.inner.write(value, side)


@dataclasses.dataclass
class List(Shape):
    item: Shape

    def read(self, plain: Any, choice: Choice | None) -> Any:
        return [self.item.read(item, choice) for item in _list(plain)]

    def write(self, value: Any, side: Side) -> Any:
        return [self.item.write(item, side) for item in _list(value)]


@dataclasses.dataclass
class Map(Shape):
    item: Shape

    def read(self, plain: Any, choice: Choice | None) -> Any:
        return {name: self.item.read(item, choice) for name, item in _dict(plain).items()}

    def write(self, value: Any, side: Side) -> Any:
        return {_str(name): self.item.write(value[name], side) for name in sorted(_mapping(value))}


class Named(Shape):
    """A type that is defined later, or is recursive."""

    def __init__(self, shapes: Mapping[str, Shape], name: str) -> None:
        self._shapes, self._name = shapes, name

    @property
    def is_nullable(self) -> bool:  # type: ignore[override]
        return self._shapes[self._name].is_nullable

    def read(self, plain: Any, choice: Choice | None) -> Any:
        return self._shapes[self._name].read(plain, choice)

    def write(self, value: Any, side: Side) -> Any:
        return self._shapes[self._name].write(value, side)


class Object(Shape):
    """A dataclass with one attribute for each property, in their order, and a last one for `rest`.

    The default of an attribute stands for an absent property, and one without a default is required. But for the
    properties in `defaults`, it is the schema's default, which is written like any other value.
    """

    def __init__(
        self,
        cls: Any,
        properties: Mapping[str, Shape],
        rest: Shape | None = None,
        *,
        is_closed: bool = False,
        defaults: Sequence[str] = (),
    ) -> None:
        attributes = dataclasses.fields(cls)
        self._cls, self._names, self._is_closed = cls, properties.keys(), is_closed
        self._members = [
            (name, shape, it.name, dataclasses.MISSING if name in defaults else it.default)
            for (name, shape), it in zip(properties.items(), attributes, strict=False)
        ]
        self._defaults = {name: it for name, it in zip(properties, attributes, strict=False) if name in defaults}
        self._rest = None if rest is None else (attributes[-1].name, Map(rest))

    def read(self, plain: Any, choice: Choice | None) -> Any:
        is_strict = choice is not None and choice.is_strict
        _dict(plain)
        record = object.__new__(self._cls)
        for name, shape, attribute, default in self._members:
            value = plain.get(name, ABSENT)
            if value is ABSENT and name in self._defaults:
                value = _default(self._defaults[name])
            elif value is ABSENT and default is dataclasses.MISSING:
                if is_strict or not shape.is_nullable:
                    raise ValueError(f"the property `{name}` is missing")
                value = None
            elif value is ABSENT or (value is None and default is None and not is_strict):
                value = default
            else:
                try:
                    value = shape.read(value, choice)
                except (TypeError, ValueError) as error:
                    if value is not None or is_strict or name not in self._defaults:
                        raise located(error, name) from None
                    value = _default(self._defaults[name])
            setattr(record, attribute, value)
        if is_strict and self._is_closed and plain.keys() - self._names:
            raise ValueError("it has additional properties")
        if self._rest is not None:
            others = {name: value for name, value in plain.items() if name not in self._names}
            setattr(record, self._rest[0], self._rest[1].read(others, choice))
        return record

    def write(self, value: Any, side: Side) -> Any:
        if not isinstance(value, self._cls):
            raise mistyped(self._cls.__name__, value)
        plain = {}
        for name, shape, attribute, default in self._members:
            member = getattr(value, attribute)
            # Rust has one `None` for an absent property and a null one, and omits it.
            if side == "key" and member is None and default is ABSENT and isinstance(shape, Nullable):
                continue
            if member is not default:
                try:
                    plain[name] = shape.write(member, side)
                    if side == "key" and plain[name] is None and default is not dataclasses.MISSING:
                        raise ValueError(_OPTIONAL_NULL)
                except (TypeError, ValueError) as error:
                    raise located(error, attribute) from None
        if self._rest is not None:
            others = self._rest[1].write(getattr(value, self._rest[0]), side)
            if declared := others.keys() & self._names:
                raise ValueError(f"`{self._rest[0]}` has the declared property `{min(declared)}`")
            plain |= others
        return plain


def _default(field: "dataclasses.Field[Any]") -> Any:
    return field.default if field.default_factory is dataclasses.MISSING else field.default_factory()


class OneOf(Shape):
    """The first branch that matches exactly, or else the first that can read the value."""

    def __init__(self, *branches: Shape) -> None:
        self._branches = branches

    def read(self, plain: Any, choice: Choice | None) -> Any:
        known = {} if choice is None else choice.known
        for is_strict in (True,) if choice is not None and choice.is_strict else (True, False):
            key = (id(self), id(plain), is_strict)
            if key not in known:
                # A recursive union can match only through one of its other branches.
                known[key] = ABSENT
                known[key] = self._first(plain, Choice(is_strict, known))
            if known[key] is not ABSENT:
                return known[key]
        raise ValueError("the value matches no branch of its schema")

    def _first(self, plain: Any, choice: Choice) -> Any:
        for branch in self._branches:
            try:
                return branch.read(plain, choice)
            except (TypeError, ValueError):
                continue
        return ABSENT

    def write(self, value: Any, side: Side) -> Any:
        errors: list[Exception] = []
        for branch in self._branches:
            try:
                return branch.write(value, side)
            except (TypeError, ValueError) as error:
                errors.append(error)
        # A `ValueError` comes from the branch that has the value's class.
        raise next((it for it in errors if isinstance(it, ValueError)), mistyped("a branch of the union", value))


class Tagged(OneOf):
    """The branch that the value of the property `tag` selects."""

    def __init__(self, tag: str, branches: Mapping[str, Shape]) -> None:
        super().__init__(*branches.values())
        self._tag, self._by_text = tag, branches

    def read(self, plain: Any, choice: Choice | None) -> Any:
        text = _dict(plain).get(self._tag)
        if isinstance(text, str) and text in self._by_text:
            return self._by_text[text].read(plain, choice)
        found, expected = f"`{text[:60]}`" if isinstance(text, str) else "missing", "`, `".join(self._by_text)
        raise ValueError(f"the tag `{self._tag}` is {found}, but must be one of `{expected}`")


def _refuse_constant(name: str) -> Any:
    raise ValueError(f"JSON has no number {name}")


def _large_integer(text: str) -> int | float:
    exact = Decimal(text)
    return int(exact) if _EXACT <= exact.copy_abs() < 2**64 and exact == exact.to_integral_value() else float(text)


_PARSE = json.JSONDecoder(parse_constant=_refuse_constant).decode
_PARSE_LARGE = json.JSONDecoder(parse_constant=_refuse_constant, parse_float=_large_integer).decode
_PRINT = json.JSONEncoder(ensure_ascii=False, allow_nan=False, check_circular=False, separators=(",", ":")).encode


_SMALL_NUMBER = re.compile(rb'"(?:\\.|[^"\\])*"|([0-9])\.?([0-9]*)e-0([0-9])')


def _as_in_rust(found: re.Match[bytes]) -> bytes:
    """Python writes `1e-05` and `1e-06` for `0.00001` and `1e-6`."""
    if found[3] is None:
        return found[0]
    return b"0.0000" + found[1] + found[2] if found[3] == b"5" else found[0].replace(b"e-0", b"e-")


_ESCAPED = re.compile(rb"\\u....|\\.|[\xf0-\xf4]...")


def _as_in_connect(found: re.Match[bytes]) -> bytes:
    """Kafka Connect writes escapes in upper case, and a character beyond U+FFFF as a surrogate pair."""
    escaped = found[0] if found[0].startswith(b"\\") else json.dumps(found[0].decode())[1:-1].encode()
    return escaped.upper().replace(b"U", b"u") if escaped.startswith(b"\\u") else escaped


class JsonSchema(Schema):
    """A JSON Schema."""

    kind = "JSON"

    def __init__(self, contract: Contract, shape: Shape, python_type: type | None = None) -> None:
        self.contract, self.python_type, self._shape = contract, python_type, shape

    def encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        write = self._shape.write
        return lambda value: frame + _PRINT(write(value, "value")).encode()

    def key_encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        write = self._shape.write
        return lambda value: frame + _SMALL_NUMBER.sub(_as_in_rust, _PRINT(write(value, "key")).encode())

    def plain_key_encoder(self) -> Callable[[Any], bytes]:
        """A function that gives a key the bytes of Kafka Connect's `JsonConverter`, and so its partition."""
        encode = self.key_encoder(b"")
        return lambda value: _ESCAPED.sub(_as_in_connect, encode(value))

    def without_framing(self, *, is_key: bool) -> tuple[Callable[[Any], bytes], Callable[[bytes], Any]]:
        return self.plain_key_encoder() if is_key else self.encoder(b""), self.reader(0)

    def decoder(self, writer: WriterSchema, alternatives: Sequence[Schema]) -> Callable[[bytes], Any]:
        return self.reader(FRAME_LENGTH)

    def reader(self, start: int) -> Callable[[bytes], Any]:
        """A function that reads the document which begins at this index."""
        read = self._shape.read

        def decode(payload: bytes) -> Any:
            text = payload[start:].decode()
            plain = _PARSE(text)
            if "\\ud" in text or "\\uD" in text:
                # JSON can escape half of a surrogate pair, which is not a character and fails here.
                json.dumps(plain, ensure_ascii=False).encode()
            try:
                return read(plain, None)
            except (TypeError, ValueError):
                # An integer such as `1e17` has lost its digits as a float.
                return read(_PARSE_LARGE(text), None)

        return decode

    def may_read(self, writer: WriterSchema) -> bool:
        schema = json.loads(writer.text)
        return isinstance(schema, dict) and schema.get("title") == self.contract.name
