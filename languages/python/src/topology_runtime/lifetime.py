"""Finds out whether anything will flush a producer before its process ends."""

import opcode
import os
import sys
from contextlib import suppress
from pathlib import Path

_IMPORTED_IN = os.getpid()
_FORKED_WITHOUT_EXEC = 0x40
"""Linux's `PF_FORKNOEXEC`, which shows a fork that happened before this module was imported."""


def is_worker() -> bool:
    """Whether this process was forked, or started by a pool. It then usually ends without exit hooks."""
    if os.getpid() != _IMPORTED_IN or "uwsgi" in sys.modules:
        return True
    for name in ("multiprocessing.process", "billiard.process"):
        process = sys.modules[name].current_process() if name in sys.modules else None
        # A spawned worker imports the main module before it knows its parent.
        if getattr(process, "_parent_pid", None) or getattr(process, "_inheriting", False):
            return True
    with suppress(OSError, ValueError, IndexError):
        flags = int(Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()[6])
        return bool(flags & _FORKED_WITHOUT_EXEC)
    return False


def is_uwsgi_master() -> bool:
    """uWSGI forks without Python's hooks, so the interpreter of a worker is sound only if the master has no threads."""
    worker_id = getattr(sys.modules.get("uwsgi"), "worker_id", None)
    return worker_id is not None and worker_id() == 0


def is_with_statement() -> bool:
    """Whether a `with` statement has called the caller. An `ExitStack` has none, and may never be closed."""
    code = sys._getframe(2).f_code
    has_statement = opcode.opmap.get("WITH_EXCEPT_START", -1) in list(code.co_code[::2])
    return has_statement and {"__enter__", "__aenter__"}.isdisjoint(code.co_names)
