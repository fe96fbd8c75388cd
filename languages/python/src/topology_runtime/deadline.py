"""Interrupts a handler that is not on the main thread, where no signal can reach it.

The exception is raised at the handler's next Python instruction, so a blocking call returns first. Abandoning the
thread instead would let the handler run beside its own retry and the later records of its partition.
"""

import math
import threading
import time
from collections.abc import Callable
from importlib import import_module
from typing import Any

from .failure import DeadlineExceeded
from .process import Process


class ThreadDeadline:
    """The deadline of the handlers on the thread that creates it."""

    def __init__(self, process: Process, seconds: float) -> None:
        self._process = process
        self._seconds = seconds
        self._ctypes = import_module("ctypes")
        self._thread = self._ctypes.c_ulong(threading.get_ident())
        self._lock = threading.Lock()
        self._due = math.inf
        process.spawn("deadline", self._watch)

    def call(self, handle: Callable[..., object], arguments: tuple[Any, ...]) -> object:
        """Raises `DeadlineExceeded`, without a message, if the handler takes too long."""
        try:
            self._due = time.monotonic() + self._seconds
            return handle(*arguments)
        finally:
            with self._lock:
                if self._due == math.inf:
                    # An exception that is still pending must not be raised after this method.
                    self._set_exception(None)
                self._due = math.inf

    def _watch(self) -> None:
        while not self._process.has_returned.wait(min(self._due - time.monotonic(), self._seconds)):
            with self._lock:
                if time.monotonic() >= self._due:
                    self._due = math.inf
                    self._set_exception(self._ctypes.py_object(DeadlineExceeded))

    def _set_exception(self, exception: object) -> None:
        self._ctypes.pythonapi.PyThreadState_SetAsyncExc(self._thread, exception)
