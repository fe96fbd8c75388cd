"""`/health`, `/ready` and `/metrics` of all open services of the process, for the routes of an application."""

from collections.abc import Awaitable, Callable, Mapping
from http import HTTPStatus
from typing import Any, NamedTuple

from .host import HOST

__all__ = ["Response", "asgi", "respond", "wsgi"]

PREPARATIONS: list[Callable[[], None]] = []
"""Called before each response."""


class Response(NamedTuple):
    """The response to a probe."""

    status: int
    content_type: str
    body: str


def respond(path: str) -> Response:
    """Answers a probe without blocking. The last segment of `path` selects it, so the routes may have any prefix."""
    for prepare in PREPARATIONS:
        prepare()
    return Response(*HOST.respond("/" + path.partition("?")[0].rstrip("/").rpartition("/")[2]))


async def asgi(scope: Mapping[str, Any], receive: object, send: Callable[[Any], Awaitable[None]]) -> None:
    """An ASGI application: `app.mount("/topology", probes.asgi)`."""
    if scope["type"] != "http":
        raise ValueError(f"the probes support only HTTP, not `{scope['type']}`")
    status, headers, body = _encode(scope["path"], scope.get("method"))
    pairs = [(name.lower().encode(), value.encode()) for name, value in headers]
    await send({"type": "http.response.start", "status": status, "headers": pairs})
    await send({"type": "http.response.body", "body": body})


def wsgi(environ: Mapping[str, Any], start_response: Callable[[str, list[tuple[str, str]]], object]) -> list[bytes]:
    """A WSGI application."""
    path = environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")
    status, headers, body = _encode(path, environ.get("REQUEST_METHOD"))
    start_response(f"{status} {HTTPStatus(status).phrase}", headers)
    return [body]


def _encode(path: str, method: str | None) -> tuple[int, list[tuple[str, str]], bytes]:
    response = respond(path)
    body = response.body.encode(errors="replace")
    headers = [("Content-Type", response.content_type), ("Content-Length", str(len(body)))]
    return response.status, headers, b"" if method == "HEAD" else body
