"""The open services of the operating system's process, and their one probe server.

All copies of the runtime in a process use the `Host` of the first, so it knows a service only as an `OpenService`. A
change of either interface needs another `_SHARED_NAME`.
"""

import json
import os
import sys
import threading
from collections.abc import Sequence
from typing import Any, Protocol

from .listener import Listener
from .metrics import merge

_SHARED_NAME = "_topology_host_1"
_TEXT = "text/plain; charset=utf-8"


class OpenService(Protocol):
    name: str
    failure: str | None

    def readiness(self) -> dict[str, Any]:
        """The `reasons`, `last_error`, `lag` and `stuck` of `/ready`."""

    def metrics_text(self) -> str: ...


class Host:
    def __init__(self) -> None:
        self._listener: Listener | None = None
        self._has_audit_hook = False
        self._reset()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._reset)

    def _reset(self) -> None:
        if self._listener is not None:
            self._listener.close_socket()
        self._listener = None
        self._owns_address = False
        self._services: tuple[OpenService, ...] = ()
        # A signal handler may close a service.
        self._lock = threading.RLock()

    def add(self, service: OpenService, address: tuple[str, int] | None, delay: float) -> None:
        """Adds an embedded service. The first one with an address starts the server, after `delay` seconds."""
        with self._lock:
            if service not in self._services:
                self._services += (service,)
            if address is not None and self._listener is None:
                if not self._has_audit_hook:
                    self._has_audit_hook = True
                    self._watch_binds()
                self._listener = Listener(address, self.respond)
                self._listener.start(delay)

    def add_main(self, service: OpenService, address: tuple[str, int]) -> None:
        """Adds the service of `run`, whose server keeps the address until the process ends, or raises `OSError`."""
        with self._lock:
            self._close_listener()
            listener = Listener(address, self.respond)
            listener.bind()
            self._services += (service,)
            self._owns_address = True
            self._listener = listener
            listener.start()

    def remove(self, service: OpenService) -> None:
        with self._lock:
            self._services = tuple(it for it in self._services if it is not service)
            if not self._services and not self._owns_address:
                self._close_listener()

    def respond(self, path: str) -> tuple[int, str, str]:
        """The status, content type and body of a response."""
        services = self._services
        prefixes = [f"{it.name}: " if len(services) > 1 else "" for it in services]
        match path.partition("?")[0]:
            case "/health":
                failures = [f"{name}{it.failure}\n" for name, it in zip(prefixes, services, strict=True) if it.failure]
                return 503 if failures else 200, _TEXT, "".join(failures) or "alive\n"
            case "/ready":
                body = _readiness(prefixes, [it.readiness() for it in services])
                return 200 if body["ready"] else 503, "application/json", json.dumps(body, separators=(",", ":")) + "\n"
            case "/metrics":
                return 200, "text/plain; version=0.0.4", merge([(it.name, it.metrics_text()) for it in services])
        return 404, "text/plain", ""

    def _close_listener(self) -> None:
        if self._listener is not None:
            self._listener.close()
            self._listener = None

    def _watch_binds(self) -> None:
        """Gives the application precedence: uvicorn and gunicorn bind their address after services have started."""

        def audit(event: str, arguments: tuple[Any, ...]) -> None:
            if event == "socket.bind" and not self._owns_address and (listener := self._listener) is not None:
                listener.release_for(*arguments)

        sys.addaudithook(audit)


def _readiness(prefixes: Sequence[str], parts: Sequence[dict[str, Any]]) -> dict[str, Any]:
    named = list(zip(prefixes, parts, strict=True))
    reasons = [name + reason for name, it in named for reason in it["reasons"]]
    lags = [it["lag"] for it in parts if it["lag"] is not None]
    return {
        "ready": not reasons,
        "reasons": reasons,
        "last_error": "; ".join(name + it["last_error"] for name, it in named if it["last_error"]) or None,
        "lag": sum(lags) if lags else None,
        "stuck": [stuck for it in parts for stuck in it["stuck"]],
        "watermarks": [],
        "waits": [],
    }


HOST: Host = vars(sys).setdefault(_SHARED_NAME, Host())
