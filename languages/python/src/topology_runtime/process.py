"""The state that the threads of a service share, and what `run` adds to it: the log, signals and the exit code.

Under `run`, the main thread runs the user's code. Everything that must work while that code hangs has another thread.
"""

import asyncio
import math
import os
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Literal, NoReturn

from . import logs, signals
from .config import Config
from .errors import Halted, ServiceError, describe
from .host import HOST
from .listener import describe_failure
from .logs import log
from .message import Context
from .metrics import Metrics
from .service import ConsumerService, Service
from .status import Status

WORK_TIMEOUT = 10.0
"""How long a handler may continue after a revocation or the start of the shutdown."""
FLUSH_TIMEOUT = 17.0
"""The time from the start of the shutdown after which unacknowledged records count as lost."""
_EXIT_TIMEOUT = 19.5
_SIGNAL_DEBOUNCE = 0.5
"""A terminal and a supervisor often both send a signal."""
_LATE = "the shutdown has reached its time limit; uncommitted records are processed again after a restart"

EMBEDDED: "set[Process]" = set()
"""The embedded services that are not closed yet."""


class Process:
    """The state that the threads of a service share."""

    def __init__(self, service: Service, config: Config) -> None:
        self.service, self.config = service, config
        self.metrics = Metrics()
        self.status = Status(config.prefix + service.topology, service.name, self.metrics)
        self.stopping = threading.Event()
        self.stopping_since = math.inf
        self.startup_deadline = math.inf
        self.listen_delay = 0.0
        self.context = Context(service.name, config.instance, 1, self.stopping)
        self.error: BaseException | None = None
        self.has_returned = threading.Event()
        """Set once the service no longer runs the user's code."""
        self.is_closed = threading.Event()
        """Set once records are flushed and offsets committed."""
        self.mode: Literal["test", "memory", "embedded", "run"] = "test"
        self.threads: set[threading.Thread] = set()
        self.loop: asyncio.AbstractEventLoop | None = None
        """The application's event loop, if the handlers run on it."""
        self.cancel_handlers: Callable[[], None] = lambda: None
        """Cancels the handlers on `loop`. Only that loop may call it."""
        self.failed_writes: Counter[tuple[str | None, int | None]] = Counter()
        """The records of each partition that the client has failed since its last statistics."""
        self.log_unwritten: Callable[[], None] = lambda: None
        """Logs the total of a producer's unwritten records, if the process ends before the producer is closed."""
        self._pid = os.getpid()

    @property
    def is_inherited(self) -> bool:
        """Whether this is a copy in a forked child, which has none of the threads and must not use the clients."""
        return os.getpid() != self._pid

    def stop(self) -> None:
        self.stopping_since = min(self.stopping_since, time.monotonic())
        self.status.waits("stop", "stopping", is_expected=True)
        self.stopping.set()

    def fail(self, error: BaseException) -> None:
        """Stops the service. The first error is logged, and fails the health check."""
        is_first = self.error is None
        if is_first:
            self.error = error
            self.status.failure = f"failed: {describe(error)}"
        self.stop()
        if is_first and self.mode != "test":
            # `run` prints the traceback when it exits.
            cause = _cause_of(error) if self.mode == "embedded" else None
            logs.report(f"service `{self.service.name}` has failed: {describe(error)}", cause)

    def pause(self, seconds: float) -> None:
        """Sleeps during startup. Raises `Halted` if the service stops."""
        if time.monotonic() + seconds > self.startup_deadline:
            raise ServiceError(f"cannot connect: {'; '.join(self.status.reasons()[1:])}")
        if self.stopping.wait(seconds):
            raise self.error if isinstance(self.error, ServiceError) else Halted

    def guard(self, body: Callable[[], object]) -> bool:
        """Calls a function whose failure stops the service, and returns whether it has completed."""
        try:
            body()
        except Halted:
            return False
        except BaseException as error:
            if self.is_inherited:
                raise
            self.fail(error)
            return False
        return True

    def spawn(self, name: str, body: Callable[[], object]) -> None:
        """Starts a thread whose failure stops the service."""

        def guarded() -> None:
            # Either thread may run first, and only a started thread can be joined.
            self.threads.add(thread)
            self.guard(body)

        thread = threading.Thread(target=guarded, name=f"{self.service.name}-{name}", daemon=True)
        thread.start()
        self.threads -= {it for it in self.threads.copy() if not it.is_alive()}
        self.threads.add(thread)

    def join(self, name: str) -> None:
        for thread in self.threads.copy():
            if thread.name == f"{self.service.name}-{name}":
                thread.join()

    def await_shutdown(self) -> None:
        """Waits until a stopping service has committed and its threads have ended, within the time limits."""
        if not self.is_closed.wait(self.stopping_since + _EXIT_TIMEOUT - time.monotonic()):
            logs.report(f"service `{self.service.name}`: {_LATE}")
        elif self.mode == "embedded":
            deadline = self.work_deadline()
            joined = {threading.current_thread()}
            while remaining := self.threads - joined:
                joined.add(thread := remaining.pop())
                thread.join(deadline - time.monotonic())
                if thread.is_alive():
                    log.warning("thread `%s` did not end within %.0f s, and is abandoned", thread.name, WORK_TIMEOUT)

    def work_deadline(self) -> float:
        """Until when the user's code is awaited once the service `is_closed`."""
        return max(self.stopping_since + WORK_TIMEOUT, time.monotonic() + 0.5)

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
    except ServiceError as error:
        sys.exit(f"error: {error}")
    process.mode = "run"
    logs.begin(process.config.log_levels, process.config.log_format)
    received = signals.intercept()
    process.spawn("signals", lambda: _handle_signals(process, received))
    try:
        HOST.add_main(process.status, process.config.listen)
    except OSError as error:
        sys.exit(f"error: {describe_failure(process.config.listen, error)}")
    process.spawn("watchdog", lambda: _enforce_deadlines(process))
    work: list[Callable[[], None]] = []
    if process.guard(lambda: work.append(connect(process))):
        process.guard(work[0])
    process.stop()
    process.has_returned.set()
    if work:
        process.is_closed.wait()
    sys.exit(_report(process))


def _cause_of(error: BaseException) -> BaseException | None:
    """The exception whose traceback explains a failure."""
    return error.__cause__ if isinstance(error, ServiceError) else error


def _report(process: Process) -> int:
    """Returns the exit code. An error goes directly to stderr, whatever `TOPOLOGY_LOG` says."""
    error = process.error
    if error is None:
        log.info("shutdown complete")
        return 0
    if (cause := _cause_of(error)) is not None:
        sys.excepthook(type(cause), cause, cause.__traceback__)
    print(f"error: {describe(error)}", file=sys.stderr)
    return 1


def _handle_signals(process: Process, received: Iterator[None]) -> None:
    next(received)
    first = time.monotonic()
    log.info("shutting down; send the signal again to exit immediately")
    process.stop()
    for _ in received:
        if time.monotonic() - first > _SIGNAL_DEBOUNCE:
            log.warning("aborted by a second signal; in-flight records were not committed")
            _terminate(process, 130)


def _enforce_deadlines(process: Process) -> None:
    process.stopping.wait()
    # The consumers of the process share the time limit. Its producers stay open for their handlers.
    for guest in EMBEDDED.copy():
        if isinstance(guest.service, ConsumerService):
            guest.stop()
    deadline = process.stopping_since + _EXIT_TIMEOUT
    is_closed = process.is_closed.wait(deadline - time.monotonic())
    if is_closed and not process.has_returned.wait(process.work_deadline() - time.monotonic()):
        log.warning("the service's code did not return within %.0f s, and is cancelled", WORK_TIMEOUT)
        for guest in EMBEDDED.copy():
            guest.stop()
            guest.is_closed.wait(deadline - time.monotonic())
    else:
        time.sleep(max(deadline - time.monotonic(), 0))
        log.warning(_LATE)
    _terminate(process, _report(process))


def _terminate(process: Process, code: int) -> NoReturn:
    for service in (process, *EMBEDDED.copy()):
        service.log_unwritten()
    with suppress(OSError, ValueError):
        sys.stdout.flush()
        sys.stderr.flush()
    os._exit(code)
