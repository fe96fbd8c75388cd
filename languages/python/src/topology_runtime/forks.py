"""Keeps a forked child from destroying the Kafka clients of its parent, and from inheriting their locks.

A client's destructor waits for threads that exist only in the parent, and writes to sockets that both processes share.
"""

import os
import time
import weakref
from contextlib import suppress
from importlib import import_module
from pathlib import Path

_IDLE_TIMEOUT = 0.5
"""How long a fork waits for the threads of librdkafka."""

_owners: weakref.WeakSet[object] = weakref.WeakSet()


def protect(owner: object) -> None:
    """In a forked child, this object is never destroyed, so neither are the clients in its attributes."""
    _owners.add(owner)


def leak(owner: object) -> None:
    """The interpreter clears every global variable when it exits, so an ordinary reference is not enough."""
    ctypes = import_module("ctypes")
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(owner))


def _await_idle_clients() -> None:
    """A client connects to each broker on demand, and meanwhile holds a lock that every `getaddrinfo` needs."""
    deadline = time.monotonic() + _IDLE_TIMEOUT
    # A second look finds a thread that another one has woken during the first.
    while _owners and (_has_busy_client() or _has_busy_client()) and time.monotonic() < deadline:
        time.sleep(0.001)


def _has_busy_client() -> bool:
    """Whether a thread of librdkafka is not sleeping. Only Linux shows that."""
    with suppress(OSError):
        for thread in Path("/proc/self/task").iterdir():
            with suppress(OSError):
                name, _, fields = (thread / "stat").read_bytes().rpartition(b") ")
                if b"(rdk:" in name and not fields.startswith(b"S"):
                    return True
    return False


def _leak_owners() -> None:
    if owners := list(_owners):
        leak(owners)
        _owners.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_await_idle_clients, after_in_child=_leak_owners)
