"""A service inside an application, which owns the log, the signals and the exit code."""

import asyncio
import atexit
import os
import sys
import threading
import time
from concurrent.futures import Future
from typing import Self

from .errors import ServiceError, describe
from .host import HOST
from .process import EMBEDDED, Process
from .service import ConsumerService

_COMMIT_TIMEOUT = 1.0
"""How long `close` waits on the event loop of the service's own handlers."""
_INHERITED = "the service runs in the parent process; start it after the fork"


class RunningService:
    """A service that runs on other threads until it is closed or fails. It is thread-safe."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self._failure: ServiceError | None = None
        self._has_raised = False
        if process.mode not in ("run", "memory"):
            process.mode = "embedded"
            EMBEDDED.add(process)
            HOST.add(process.status, process.config.listen if process.config.has_listen else None, process.listen_delay)
            _close_at_exit()

    @property
    def is_ready(self) -> bool:
        """Whether the service is working."""
        return not self.reasons()

    def reasons(self) -> list[str]:
        """Why the service is not ready."""
        return [_INHERITED] if self._process.is_inherited else self._process.status.reasons()

    @property
    def failure(self) -> ServiceError | None:
        """The error that has stopped the service."""
        error = self._process.error
        if error is None or isinstance(error, ServiceError):
            return error
        # Raising a handler's `SystemExit` again would end the application.
        if self._failure is None:
            self._failure = ServiceError(describe(error))
            self._failure.__cause__ = error
        return self._failure

    def metrics(self) -> str:
        """The metrics of this service, in the text format of Prometheus."""
        return self._process.status.metrics_text()

    def wait_ready(self, timeout: float = 30) -> None:
        """Blocks until the service is ready. Raises `ServiceError` if it stops first, or after `timeout` seconds."""
        process = self._process
        deadline = time.monotonic() + timeout
        while reasons := self.reasons():
            if process.is_inherited or time.monotonic() >= deadline or process.stopping.wait(0.01):
                raise self.failure or ServiceError(f"`{process.service.name}` is not ready: {'; '.join(reasons)}")

    def wait(self, timeout: float | None = None) -> bool:
        """Blocks until the service has stopped, and raises its failure. Returns false if it runs after `timeout`."""
        if self._process.is_inherited:
            raise ServiceError(_INHERITED)
        if self._is_on_own_loop():
            raise RuntimeError("`wait` would block the handlers' event loop; call it with `asyncio.to_thread`")
        if not self._process.stopping.wait(timeout):
            return False
        self._process.await_shutdown()
        if self.failure is not None:
            self._has_raised = True
            raise self.failure
        return True

    def close(self) -> None:
        """Stops the service, and waits up to 20 seconds for its handlers, its output and its commits.

        Raises `ServiceError` if the service has failed, unless `wait` or `close` has done so before. On the event loop
        of the handlers, use `aclose`: this method cannot wait for them there, and cancels them.
        """
        self._close()
        self._raise_once()

    async def aclose(self) -> None:
        """Like `close`, but the event loop keeps running. If the call is cancelled, the shutdown continues."""
        await self._aclose()
        self._raise_once()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._close()
        if kind is None:
            self._raise_once()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        await self._aclose()
        if kind is None:
            self._raise_once()

    def _close(self) -> None:
        process = self._process
        if process.is_inherited:
            return
        process.stop()
        if threading.current_thread() in process.threads:
            self._finish_in_background()
        elif self._is_on_own_loop():
            process.cancel_handlers()
            self._finish_in_background()[0].join(_COMMIT_TIMEOUT)
        else:
            _finish(process)

    async def _aclose(self) -> None:
        if not self._process.is_inherited:
            self._process.stop()
            thread, finished = self._finish_in_background()
            await asyncio.wrap_future(finished)
            thread.join()

    def _finish_in_background(self) -> tuple[threading.Thread, Future[None]]:
        """The loop's executor is not used, because handlers may occupy all its threads."""
        finished = Future[None]()
        finished.set_running_or_notify_cancel()

        def finish() -> None:
            try:
                _finish(self._process)
            finally:
                finished.set_result(None)

        thread = threading.Thread(target=finish, name="topology-close", daemon=True)
        thread.start()
        return thread, finished

    def _is_on_own_loop(self) -> bool:
        return self._process.loop is not None and self._process.loop is running_loop()

    def _raise_once(self) -> None:
        if self.failure is not None and not self._has_raised and not self._process.is_inherited:
            self._has_raised = True
            raise self.failure


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def close_all() -> None:
    """Closes all embedded services, within their time limit. Consumers are first, because handlers may produce."""
    _close_consumers()
    _close_together(list(EMBEDDED))


def _close_consumers() -> None:
    _close_together([it for it in list(EMBEDDED) if isinstance(it.service, ConsumerService)])


def _close_together(processes: list[Process]) -> None:
    # uWSGI forks without the hook that clears `EMBEDDED`.
    processes = [it for it in processes if not it.is_inherited]
    for process in processes:
        process.stop()
    for process in processes:
        _finish(process)


def _finish(process: Process) -> None:
    process.await_shutdown()
    HOST.remove(process.status)
    EMBEDDED.discard(process)


_finalized: set[tuple[str, int]] = set()


def _close_at_exit() -> None:
    # Hooks run in reverse order, so consumers stop before the hooks that close what their handlers use.
    atexit.unregister(_close_consumers)
    atexit.register(_close_consumers)
    # The child processes of these libraries end without `atexit`.
    for name in ("multiprocessing", "billiard"):
        util = sys.modules.get(f"{name}.util")
        is_child = util is not None and getattr(sys.modules[name].current_process(), "_parent_pid", None) is not None
        if util is not None and is_child and (name, os.getpid()) not in _finalized:
            _finalized.add((name, os.getpid()))
            util.Finalize(None, close_all, exitpriority=100)


atexit.register(close_all)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=EMBEDDED.clear)
