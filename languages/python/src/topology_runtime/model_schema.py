"""A JSON Schema whose values have a type of the application, which Pydantic reads and writes.

The generated type must be able to read the JSON too, so that the same records are poison in every service. Pydantic and
the application's module are imported when a topic is bound, so other topics work without them.
"""

import importlib
import pkgutil
from collections.abc import Callable, Sequence
from typing import Any

from .errors import ServiceError, describe
from .json_schema import JsonSchema
from .schema import FRAME_LENGTH, Schema, WriterSchema, mistyped


class ModelSchema(Schema):
    """`model` is a type that Pydantic accepts, or its full name."""

    kind = "JSON"

    def __init__(self, generated: JsonSchema, model: object) -> None:
        self.contract, self.python_type = generated.contract, None
        self.generated, self._model = generated, model
        self._name = model if isinstance(model, str) else getattr(model, "__name__", "the application's type")
        self._pydantic: Any = None
        self._adapter: Any = None

    def load(self) -> None:
        if self._adapter is not None:
            return
        try:
            self._pydantic = importlib.import_module("pydantic")
            model = pkgutil.resolve_name(self._model) if isinstance(self._model, str) else self._model
            # The values of a `TypedDict` are not instances of it.
            self.python_type = model if isinstance(model, type) and not issubclass(model, dict) else None
            self._adapter = self._pydantic.TypeAdapter(model)
        except Exception as error:
            raise ServiceError(
                f"cannot bind `{self._name}` to schema `{self.contract.name}`: {describe(error)}\n"
                "  help: install Pydantic 2.7 or later, and the package that defines the type"
            ) from error

    def encoder(self, frame: bytes) -> Callable[[Any], bytes]:
        check = self.generated.reader(0)

        def encode(value: Any) -> bytes:
            if self.python_type is not None and not isinstance(value, self.python_type):
                raise mistyped(f"{self.python_type.__module__}.{self.python_type.__name__}", value)
            try:
                body: bytes = self._adapter.dump_json(value, by_alias=True, warnings="error")
            except RuntimeError as error:
                raise TypeError(f"`{self._name}` cannot serialize it: {error}") from None
            # Pydantic does not validate assignments, so the model may reject its own instance.
            self._validate(body)
            try:
                check(body)
            except (TypeError, ValueError) as error:
                raise ValueError(f"the JSON of `{self._name}` does not match the topic's schema: {error}") from None
            return frame + body

        return encode

    def without_framing(self, *, is_key: bool) -> tuple[Callable[[Any], bytes], Callable[[bytes], Any]]:
        return self.encoder(b""), self._reader(0)

    def decoder(self, writer: WriterSchema, alternatives: Sequence[Schema]) -> Callable[[bytes], Any]:
        return self._reader(FRAME_LENGTH)

    def may_read(self, writer: WriterSchema) -> bool:
        return self.generated.may_read(writer)

    def _reader(self, start: int) -> Callable[[bytes], Any]:
        check = self.generated.reader(start)

        def decode(payload: bytes) -> Any:
            check(payload)
            return self._validate(payload[start:])

        return decode

    def _validate(self, body: bytes) -> Any:
        try:
            return self._adapter.validate_json(body)
        except self._pydantic.ValidationError as error:
            # Pydantic's own message has the values, which may be personal data.
            first = error.errors()[0]
            place = f" at `{'.'.join(map(str, first['loc']))}`" if first["loc"] else ""
            raise ValueError(f"`{self._name}` rejects it{place}: {first['msg']}") from None
