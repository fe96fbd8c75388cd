"""The HTTP server at `TOPOLOGY_HTTP_LISTEN`.

Inside an application, the address may belong to the application or to another of its workers. The server then tries
again at intervals, so that it takes over when that worker ends.
"""

import _socket
import errno
import os
import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from typing import Any

from .logs import log

_INTERVAL = 0.5


class Listener:
    def __init__(self, address: tuple[str, int], respond: Callable[[str], tuple[int, str, str]]) -> None:
        self.respond = respond
        self._address = address
        self._socket: socket.socket | None = None
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._serve, name="topology-http", daemon=True)
        self._has_warned = False
        self._delay = 0.0

    def bind(self) -> None:
        """Raises `OSError` if the address cannot be used."""
        own = self._socket = socket.socket(socket.AF_INET6 if ":" in self._address[0] else socket.AF_INET)
        try:
            own.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            own.bind(self._address)
            own.listen()
        except OSError:
            self.close_socket()
            raise
        own.settimeout(_INTERVAL)
        host, port = own.getsockname()[:2]
        log.info("listening on http://%s:%d", f"[{host}]" if ":" in host else host, port)

    def start(self, delay: float = 0.0) -> None:
        """Serves on other threads after `delay` seconds, unless the application has bound the port."""
        self._delay = delay
        if self._socket is None:
            if _is_bound_by_process(self._address[1]):
                return
            if not delay:
                self._try_to_bind()
        self._thread.start()

    def release_for(self, other: socket.socket, address: object) -> None:
        """Closes the server if the application is about to bind its port."""
        port = self._address[1]
        is_same_port = port != 0 and isinstance(address, tuple) and address[1:2] == (port,)
        if is_same_port and other is not self._socket and other.type == socket.SOCK_STREAM:
            if self._socket is not None:
                # The connections of earlier probes are in TIME_WAIT.
                other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self.close()

    def close(self) -> None:
        """The address is free when this returns."""
        self._closing.set()
        if (own := self._socket) is not None:
            # On Linux, this ends `accept` at once.
            with suppress(OSError):
                own.shutdown(socket.SHUT_RDWR)
        if self._thread.is_alive():
            self._thread.join()

    def close_socket(self) -> None:
        """Closes only the descriptor, which in a forked child does not affect the parent."""
        if self._socket is not None:
            self._socket.close()
            self._socket = None

    def _try_to_bind(self) -> None:
        try:
            self.bind()
        except OSError as error:
            if error.errno != errno.EADDRINUSE and not self._has_warned:
                self._has_warned = True
                log.warning("%s", describe_failure(self._address, error))

    def _serve(self) -> None:
        self._closing.wait(self._delay)
        while self._socket is None and not self._closing.wait(_INTERVAL):
            self._try_to_bind()
        while self._socket is not None and not self._closing.is_set():
            try:
                threading.Thread(target=self._answer, args=self._socket.accept(), daemon=True).start()
            except TimeoutError:
                pass
            except (OSError, RuntimeError):
                # The process has no descriptor or thread to spare.
                self._closing.wait(_INTERVAL)
        self.close_socket()

    def _answer(self, connection: socket.socket, peer: Any) -> None:
        with connection:
            try:
                _Request(connection, peer, self)  # type: ignore[arg-type]
                connection.shutdown(socket.SHUT_WR)
            except Exception:
                log.debug("an HTTP request has failed", exc_info=True)


class _Request(BaseHTTPRequestHandler):
    server: Any
    timeout = 30

    def do_GET(self) -> None:
        status, content_type, text = self.server.respond(self.path)
        body = text.encode(errors="replace")
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else body)

    do_HEAD = do_GET

    def log_message(self, format: str, *args: Any) -> None:
        pass


def describe_failure(address: tuple[str, int], error: OSError) -> str:
    return f"cannot listen on {address[0]}:{address[1]} (TOPOLOGY_HTTP_LISTEN): {error}"


def _is_bound_by_process(port: int) -> bool:
    """Whether a server socket of this process has the port.

    A worker of uvicorn inherits a bound socket, and listens only after its lifespan has started. Until then, Linux lets
    another socket take the port.
    """
    descriptors = os.listdir("/dev/fd") if port != 0 and os.path.isdir("/dev/fd") else []
    # With this flag, a default timeout does not make the descriptor non-blocking.
    kind = socket.SOCK_STREAM | getattr(socket, "SOCK_NONBLOCK", 0)
    for descriptor in map(int, descriptors):
        with suppress(OSError):
            borrowed = _socket.socket(-1, kind, 0, descriptor)
            try:
                if _server_port(borrowed) == port:
                    return True
            finally:
                borrowed.detach()
    return False


def _server_port(candidate: _socket.socket) -> int | None:
    with suppress(OSError):
        candidate.getpeername()
        return None
    is_stream = candidate.getsockopt(socket.SOL_SOCKET, socket.SO_TYPE) == socket.SOCK_STREAM
    return candidate.getsockname()[1] if is_stream and candidate.family in (socket.AF_INET, socket.AF_INET6) else None
