"""A schema as the registry stores it, and the interface of the three formats."""

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, TypeAlias

FRAME_LENGTH = 5
"""The length of the zero byte and the schema id that precede a key or value."""

_TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[\w.]+|\S""", re.DOTALL)

Convert: TypeAlias = Callable[[Any], Any]


@dataclass(frozen=True)
class Reference:
    """A schema that another schema refers to."""

    name: str
    """Also its subject, unless tabs add the subject, a version, and the subject relative to the referrer's context."""
    text: str
    refers_to: Sequence[str] = ()


@dataclass(frozen=True)
class Contract:
    """A schema in the form in which `topology apply` registers it."""

    name: str
    """The full name of the Avro record or Protobuf message, or the title of the JSON Schema."""
    text: str
    refers_to: Sequence[str] = ()
    references: Sequence[Reference] = ()
    """The transitive references, each after those that it refers to."""


@dataclass(frozen=True)
class WriterSchema:
    """The schema that the id of a record names."""

    kind: str
    text: str
    references: Sequence[str] = ()


class Schema(ABC):
    """A schema of the manifest, with its Python type."""

    kind: ClassVar[str]
    """The registry's `schemaType`."""
    contract: Contract
    python_type: type | None
    """The class of all its values, if there is one."""
    is_nullable: bool = False
    """Whether `None` is one of its values, and is written as a null key or value."""

    @abstractmethod
    def encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        """A function that writes a value after `frame`."""

    @abstractmethod
    def decoder(self, writer: WriterSchema, alternatives: Sequence["Schema"]) -> Callable[[bytes], Any]:
        """A function that reads framed payloads of `writer`. `alternatives` are all schemas that the topic allows.

        Raises `DecodeError` if none of these payloads can be read.
        """

    def load(self) -> None:  # noqa: B027
        """Imports what its encoders and decoders need. Raises `ServiceError` if that fails."""

    def key_encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        """As `encoder`, with exactly the bytes of a Rust service, because they select the partition."""
        return self.encoder(frame)

    def without_framing(self, *, is_key: bool) -> tuple[Callable[[Any], bytes], Callable[[bytes], Any]]:
        """The functions that write and read a value without a schema id."""
        raise TypeError(f"{self.kind} cannot be read without a schema id")

    def as_writer(self) -> WriterSchema:
        """This schema, for the records that have its own id."""
        return WriterSchema(self.kind, self.contract.text)

    def may_read(self, writer: WriterSchema) -> bool:
        """Whether a record of `writer` is meant to have this schema, and not another one of its topic."""
        return True

    def message_names(self, writer: WriterSchema) -> Callable[[bytes], str | None] | None:
        """A function that names the type of a framed payload of `writer`, if a schema of this kind has several."""
        return None


def tokens(text: str) -> list[str]:
    """The words, strings and other characters of a Protobuf or JSON schema, without comments."""
    return [token for token in _TOKEN.findall(text) if not token.startswith(("//", "/*"))]


def mistyped(expected: str, value: object) -> TypeError:
    """The error for a value of the wrong type. It omits the value, which may be personal data."""
    if type(value).__name__ == expected:
        return TypeError(f"expected this topic's {expected}, found that of another schema or package")
    return TypeError(f"expected {expected}, found {'None' if value is None else type(value).__name__}")


def located(error: Exception, name: str) -> Exception:
    """Prefixes an error with the name of the field in which it occurred."""
    if isinstance(error, RecursionError):
        return error
    text = str(error)
    return ValueError(f"at `{name}.{text[4:]}" if text.startswith("at `") else f"at `{name}`: {text}")


def from_numpy(value: Any) -> Any:
    """The Python value of a NumPy number or bool, or the list of an array. Any other value is returned as it is."""
    if type(value).__module__ == "numpy" and hasattr(value, "dtype") and value.dtype.kind in "biufU":
        return value.tolist()
    return value


def integer(low: int, high: int) -> Callable[[Any], int]:
    """A function that accepts the integers from `low` to `high`."""

    def check(value: Any) -> int:
        if type(value) is not int:
            value = from_numpy(value)
            if isinstance(value, bool) or not hasattr(value, "__index__"):
                raise mistyped("an int", value)
            value = int(value.__index__())
        if low <= value <= high:
            return value  # type: ignore[no-any-return]
        raise ValueError(f"{value} is not in the range from {low} to {high}")

    return check


int32 = integer(-(2**31), 2**31 - 1)
int64 = integer(-(2**63), 2**63 - 1)


def double(value: Any) -> float:
    """Accepts a float, or an integer that a float holds exactly."""
    if isinstance(value, float):
        return value
    if type(value) is not int and isinstance(value := from_numpy(value), float):
        return value
    if isinstance(value, bool) or not isinstance(value, int):
        raise mistyped("a float", value)
    if float(value) != value:
        raise ValueError(f"a float cannot hold {value} exactly")
    return float(value)


def instance_of(*types: type) -> Convert:
    """A function that accepts the instances of these types."""

    def check(value: Any) -> Any:
        if isinstance(value, types):
            return value
        if isinstance(converted := from_numpy(value), types):
            return converted
        raise mistyped("None" if types[0] is type(None) else types[0].__name__, value)

    return check
