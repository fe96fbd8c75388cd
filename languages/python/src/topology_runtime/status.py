"""Tracks whether the service is ready, and serves `/health`, `/ready` and `/metrics`."""

import json
import socket
import socketserver
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler
from typing import Any, NamedTuple

from .errors import ServiceError
from .logs import log
from .metrics import Metrics


class Stuck(NamedTuple):
    """A record that has been in its handler for too long."""

    topic: str
    partition: int
    offset: int
    seconds: int

    def __str__(self) -> str:
        position = f"{self.topic}[{self.partition}] offset {self.offset}"
        return f"the record at {position} has been in flight for {self.seconds} s"


class Status:
    """The reasons why the service is not ready; it is ready when there is none."""

    def __init__(self, topology: str, service: str, metrics: Metrics) -> None:
        self._names, self._metrics = (topology, service), metrics
        self._unmet = {"start": "starting"}
        self.stalls: list[str] = []
        """Why partitions make no progress. This list and `stuck` are replaced, not changed."""
        self.stuck: list[Stuck] = []
        self.last_error: str | None = None

    def waits(self, need: str, reason: str, *, is_expected: bool = False) -> None:
        """Records what the service is waiting for, and warns once about each reason."""
        if self._unmet.get(need) != reason and not is_expected:
            log.warning("%s", reason)
        self._unmet[need] = reason

    def met(self, need: str) -> None:
        self._unmet.pop(need, None)

    def reasons(self) -> list[str]:
        return [*self._unmet.copy().values(), *self.stalls, *map(str, self.stuck)]

    def respond(self, path: str) -> tuple[int, str, str]:
        """The status, content type and body of a response."""
        reasons, lags = self.reasons(), [records for records, _ in self._metrics.lag.values()]
        match path.partition("?")[0]:
            case "/health":
                return 200, "text/plain; charset=utf-8", "alive\n"
            case "/metrics":
                return 200, "text/plain; version=0.0.4", self._metrics.text(*self._names, is_ready=not reasons)
            case "/ready":
                body = {
                    "ready": not reasons,
                    "reasons": reasons,
                    "last_error": self.last_error,
                    "lag": sum(lags) if lags else None,
                    "stuck": [stuck._asdict() for stuck in self.stuck],
                    "watermarks": [],
                    "waits": [],
                }
                return 503 if reasons else 200, "application/json", json.dumps(body, separators=(",", ":")) + "\n"
        return 404, "text/plain", ""


def serve(address: tuple[str, int], respond: Callable[[str], tuple[int, str, str]]) -> str:
    """Serves requests on other threads until the process exits, and returns the bound address."""

    class Handler(BaseHTTPRequestHandler):
        timeout = 30

        def do_GET(self) -> None:
            status, content_type, text = respond(self.path)
            body = text.encode(errors="replace")
            self.send_response(status)
            self.send_header("Content-Type", content_type)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(b"" if self.command == "HEAD" else body)

        do_HEAD = do_GET

        def log_message(self, format: str, *args: Any) -> None:
            pass

    class Server(socketserver.ThreadingTCPServer):
        address_family = socket.AF_INET6 if ":" in address[0] else socket.AF_INET
        allow_reuse_address = daemon_threads = True

        def handle_error(self, request: Any, client_address: Any) -> None:
            log.debug("an HTTP request has failed", exc_info=True)

    try:
        server = Server(address, Handler)
    except OSError as error:
        raise ServiceError(f"cannot listen on {address[0]}:{address[1]} (TOPOLOGY_HTTP_LISTEN): {error}") from None
    threading.Thread(target=server.serve_forever, args=(60,), name="http", daemon=True).start()
    host, port = server.socket.getsockname()[:2]
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
