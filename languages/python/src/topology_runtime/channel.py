"""The state that the blocking and the awaitable methods of a producer share: its session in the current process."""

import os
import threading
import time
import weakref
from typing import NamedTuple

from . import forks, lifetime, probes
from .config import Config
from .errors import SendError
from .host import HOST
from .logs import log
from .process import Process
from .running import RunningService
from .sender import Target
from .service import Service
from .session import Session

CONNECT_TIMEOUT = 30.0
SEQUENTIAL = 1
"""The requests in flight that cost the least CPU time: with more, librdkafka spins while records wait for a report."""
PIPELINED = 5
"""The most that idempotence allows. librdkafka sends one request for each partition, so concurrent sends need them."""

_LISTEN_DELAY = 3.0
"""After `with connect()`, an application may bind the probes' address in native code or a child, which no hook sees."""
_ADVISE_AFTER = 100
_ADVICE = (
    "`queue_*` waits for each acknowledgement, because this worker process may end without a flush\n"
    "  help: to queue without waiting, use the producer in a `with` statement of this process; or else call `send_*`"
)

_channels: "weakref.WeakSet[Channel]" = weakref.WeakSet()


class Local(NamedTuple):
    """What belongs to one process."""

    session: Session
    running: RunningService
    is_worker: bool


class Channel:
    def __init__(self, service: Service, config: Config, timeout: float, max_in_flight: int) -> None:
        self.timeout = timeout
        self.buffering: Session | None = None
        """The session, once it is known to be connected and to be flushed before this process ends."""
        self._service = service
        self._config = config
        self._max_in_flight = max_in_flight
        self._bindings = [topic.bind(config) for topic in service.writes]
        self.targets = {binding.topic: Target(binding) for binding in self._bindings}
        self._local: Local | None = None
        self._flushed_in: int | None = None
        self._waited = 0
        self._is_closed = False
        self._locks: dict[int, threading.RLock] = {}

    def new_session(self, process: Process | None = None) -> Session:
        """Without `process`, the session runs no code of the user."""
        if process is None:
            process = Process(self._service, self._config)
            process.has_returned.set()
        return Session(process, self._bindings, self._max_in_flight)

    def adopt(self, session: Session) -> Local:
        self._local = Local(session, RunningService(session.process), lifetime.is_worker())
        _channels.add(self)
        return self._local

    def start(self) -> None:
        _channels.add(self)
        if not lifetime.is_uwsgi_master():
            self.local()

    def connect(self) -> None:
        session = self.new_session()
        session.process.startup_deadline = time.monotonic() + self.timeout
        session.process.listen_delay = _LISTEN_DELAY
        session.connect()
        running = self.adopt(session).running
        if lifetime.is_uwsgi_master():
            running.close()
            self._local = None

    def promise_flush(self) -> None:
        """Notes that a block of this process closes the producer at its end."""
        if not lifetime.is_uwsgi_master():
            self._flushed_in = os.getpid()

    def own(self) -> Local | None:
        """The state of this process, if it has used the producer."""
        local = self._local
        if local is None or local.session.pid == os.getpid() or local.session.process.mode == "memory":
            return local
        return None

    def local(self) -> Local:
        """The state of this process. After a fork, it begins to connect."""
        if (local := self.own()) is not None:
            return local
        with self._locks.setdefault(os.getpid(), threading.RLock()):
            return self.own() or self._start_session()

    def may_buffer(self) -> bool:
        """Whether `queue_*` may return before the acknowledgement. Call it once the session is open."""
        local = self.local()
        if local.is_worker and self._flushed_in != os.getpid():
            self._waited += 1
            if self._waited == _ADVISE_AFTER:
                log.warning(_ADVICE)
            return False
        self.buffering = local.session
        return True

    def finish(self) -> RunningService | None:
        """Begins to close the producer in this process, and returns the service to wait for."""
        with self._locks.setdefault(os.getpid(), threading.RLock()):
            self._is_closed = True
            self.buffering = None
        if (local := self.own()) is None:
            return None
        local.session.finish()
        return local.running

    def resume(self) -> None:
        if not self._is_closed:
            self.local()

    def _start_session(self) -> Local:
        if self._is_closed:
            raise SendError("the producer is closed")
        inherited = self._local
        if inherited is not None:
            # A fork from native code has not run the hooks that do this.
            forks.leak(inherited.session)
            HOST.remove(inherited.session.process.status)
        session = self.new_session()
        session.has_schemas = inherited is not None and inherited.session.has_schemas
        session.process.mode = "embedded"
        session.start()
        return self.adopt(session)


def _resume_all() -> None:
    """A forked worker is not ready before its own producers are."""
    for channel in list(_channels):
        channel.resume()


def _after_fork() -> None:
    for channel in _channels:
        channel.buffering = None


probes.PREPARATIONS.append(_resume_all)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
