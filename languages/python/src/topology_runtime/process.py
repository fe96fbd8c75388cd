"""Runs a service as a process: its log, its HTTP port, signals and the exit code.

The main thread runs the user's code. Everything that must work while that code hangs has another thread.
"""

import math
import os
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import NoReturn

from . import logs
from .config import Config
from .errors import Halted, ServiceError, describe
from .logs import log
from .message import Context
from .metrics import Metrics
from .service import Service
from .status import Status, serve

WORK_TIMEOUT = 10.0
"""How long a handler may continue after a revocation or the start of the shutdown."""
FLUSH_TIMEOUT = 17.0
"""The time from the start of the shutdown after which unacknowledged records count as lost."""
_EXIT_TIMEOUT = 19.5
_SIGNAL_DEBOUNCE = 0.5
"""A terminal and a supervisor often both send a signal."""
_SIGNALS = (signal.SIGTERM, signal.SIGINT)


class Process:
    """The state that the threads of a service share."""

    def __init__(self, service: Service, config: Config) -> None:
        self.service, self.config = service, config
        self.metrics = Metrics()
        self.status = Status(config.prefix + service.topology, service.name, self.metrics)
        self.stopping = threading.Event()
        self.stopping_since = math.inf
        self.startup_deadline = math.inf
        self.context = Context(service.name, config.instance, 1, self.stopping)
        self.error: BaseException | None = None
        self.has_returned = threading.Event()
        """Set once the main thread no longer runs the user's code."""
        self.is_closed = threading.Event()
        """Set once records are flushed and offsets committed."""

    def stop(self) -> None:
        self.stopping_since = min(self.stopping_since, time.monotonic())
        self.status.waits("stop", "stopping", is_expected=True)
        self.stopping.set()

    def fail(self, error: BaseException) -> None:
        """Stops the service with exit code 1. The first error is reported."""
        self.error = self.error or error
        self.stop()

    def pause(self, seconds: float) -> None:
        """Sleeps during startup. Raises `Halted` if the service stops."""
        if time.monotonic() + seconds > self.startup_deadline:
            raise ServiceError(f"cannot connect: {'; '.join(self.status.reasons()[1:])}")
        if self.stopping.wait(seconds):
            raise self.error if isinstance(self.error, ServiceError) else Halted

    def spawn(self, name: str, body: Callable[[], object]) -> None:
        """Starts a thread whose failure stops the service."""

        def guarded() -> None:
            try:
                body()
            except BaseException as error:
                self.fail(error)

        threading.Thread(target=guarded, name=name, daemon=True).start()

    def started(self) -> None:
        self.status.met("start")
        log.info("started")


def backoff(first: float = 0.2, longest: float = 5.0) -> Iterator[float]:
    """Endless pauses that double. The defaults are for what a service needs at startup."""
    pause = min(first, longest)
    while True:
        yield pause
        pause = min(pause * 2, longest)


def run(service: Service, connect: Callable[[Process], Callable[[], None]]) -> NoReturn:
    """Runs a service and exits. `connect` starts the thread that sets `is_closed`, and returns the user's work."""
    if threading.current_thread() is not threading.main_thread():
        raise RuntimeError("`run` handles signals and exits the process, so call it on the main thread")
    try:
        process = Process(service, service.read_config())
        logs.begin(process.config.log_levels, process.config.log_format)
        _handle_signals(process)
        address = serve(process.config.listen, process.status.respond)
    except ServiceError as error:
        sys.exit(f"error: {error}")
    log.info("listening on http://%s", address)
    process.spawn("watchdog", lambda: _enforce_deadlines(process))
    work = None
    try:
        work = connect(process)
        work()
    except Halted:
        pass
    except BaseException as error:
        process.fail(error)
    process.stop()
    process.has_returned.set()
    if work is not None:
        process.is_closed.wait()
    sys.exit(_report(process))


def _report(process: Process) -> int:
    """Returns the exit code. An error goes directly to stderr, whatever `TOPOLOGY_LOG` says."""
    error = process.error
    if error is None:
        log.info("shutdown complete")
        return 0
    cause = error.__cause__ if isinstance(error, ServiceError) else error
    if cause is not None:
        sys.excepthook(type(cause), cause, cause.__traceback__)
    print(f"error: {describe(error)}", file=sys.stderr)
    return 1


def _handle_signals(process: Process) -> None:
    """Receives signals through a socket, because Python's handlers wait while the main thread is in native code."""
    receiver, sender = socket.socketpair()
    sender.setblocking(False)
    signal.set_wakeup_fd(sender.detach(), warn_on_full_buffer=False)
    previous = {number: signal.signal(number, lambda *_: None) for number in _SIGNALS}

    def restore() -> None:
        signal.set_wakeup_fd(-1)
        for number, handler in previous.items():
            signal.signal(number, handler)

    def receive() -> None:
        first = None
        while numbers := receiver.recv(4096):
            if not any(number in _SIGNALS for number in numbers):
                continue
            if first is None:
                first = time.monotonic()
                log.info("shutting down; send the signal again to exit immediately")
                process.stop()
            elif time.monotonic() - first > _SIGNAL_DEBOUNCE:
                log.warning("aborted by a second signal; in-flight records were not committed")
                _terminate(130)

    # Otherwise a signal to a child of `multiprocessing` would stop this process instead.
    os.register_at_fork(after_in_child=restore)
    process.spawn("signals", receive)


def _enforce_deadlines(process: Process) -> None:
    process.stopping.wait()
    deadline = process.stopping_since + _EXIT_TIMEOUT
    if process.is_closed.wait(deadline - time.monotonic()) and not process.has_returned.wait(0.5):
        log.warning("the service's code did not return within %.0f s, and is cancelled", WORK_TIMEOUT)
    else:
        time.sleep(max(deadline - time.monotonic(), 0))
        log.warning("the shutdown has reached its time limit; uncommitted records are processed again after a restart")
    _terminate(_report(process))


def _terminate(code: int) -> NoReturn:
    with suppress(OSError, ValueError):
        sys.stdout.flush()
        sys.stderr.flush()
    os._exit(code)
