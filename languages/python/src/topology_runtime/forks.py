"""Keeps a forked child from destroying the Kafka clients of its parent.

A client's destructor waits for threads that exist only in the parent, and writes to sockets that both processes share.
"""

import os
import weakref
from importlib import import_module

_owners: weakref.WeakSet[object] = weakref.WeakSet()


def protect(owner: object) -> None:
    """In a forked child, this object is never destroyed, so neither are the clients in its attributes."""
    _owners.add(owner)


def leak(owner: object) -> None:
    """The interpreter clears every global variable when it exits, so an ordinary reference is not enough."""
    ctypes = import_module("ctypes")
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(owner))


def _leak_owners() -> None:
    if owners := list(_owners):
        leak(owners)
        _owners.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_leak_owners)
