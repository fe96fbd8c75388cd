"""Enters a synchronous handler that is a context manager, unless the program does that itself.

A program may have `with Fraud() as handler: fraud.run(handler)`, and few context managers can be entered twice. So the
subclasses of a generated `Handler` record whether they are entered.
"""

import functools
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import Any

_entered: dict[int, object] = {}
_entered_by_service: dict[int, ExitStack] = {}


def track(cls: Any) -> None:
    """Makes the instances of a class record their `__enter__` and `__exit__`, if it has them."""
    if not (hasattr(cls, "__enter__") and hasattr(cls, "__exit__")):
        return
    original_enter = cls.__enter__
    original_exit = cls.__exit__

    @functools.wraps(original_enter)
    def enter(self: object) -> object:
        # A handler with `with self:` in its methods also enters itself.
        if (stack := _entered_by_service.pop(id(self), None)) is not None:
            stack.close()
        result = original_enter(self)
        _entered[id(self)] = self
        return result

    @functools.wraps(original_exit)
    def exit_(self: object, *details: object) -> object:
        _entered.pop(id(self), None)
        return original_exit(self, *details)

    vars(enter)["is_tracked"] = True
    cls.__enter__ = enter
    cls.__exit__ = exit_


@contextmanager
def entered(handler: object) -> Iterator[None]:
    is_tracked = isinstance(handler, AbstractContextManager) and hasattr(handler.__enter__, "is_tracked")
    with ExitStack() as stack:
        if isinstance(handler, AbstractContextManager) and is_tracked and id(handler) not in _entered:
            stack.enter_context(handler)
            stack.callback(_entered_by_service.pop, id(handler), None)
            _entered_by_service[id(handler)] = stack
        yield
