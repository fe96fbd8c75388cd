"""Relates the types of a schema to the generated classes."""

from collections.abc import Callable, Mapping
from typing import Any

from ..values import Float32, Int32, TimeMillis
from .model import Node

_NARROWER: dict[str, tuple[str, type]] = {
    "int": ("long", Int32),
    "float": ("double", Float32),
    "time-millis": ("time-micros", TimeMillis),
}


def tag(union: Node, branch: Node, types: Mapping[str, type]) -> type | None:
    """The subclass that distinguishes a branch from others with the same Python type, if it needs one."""
    if branch.kind == "fixed":
        return types[branch.name] if union.is_tagged else None
    wider, cls = _NARROWER.get(branch.logical or branch.kind, ("", None))
    return cls if any((other.logical or other.kind) == wider for other in union.children) else None


def function(parameters: str, lines: list[str], names: dict[str, Any]) -> Callable[..., Any]:
    """Compiles a function, as `dataclasses` does: a loop over the fields takes twice as long.

    The lines contain only numbers and the attributes of generated classes, and nothing from a writer's schema.
    """
    exec("\n    ".join([f"def compiled({parameters}):", *lines]), names)
    return names["compiled"]  # type: ignore[no-any-return]
