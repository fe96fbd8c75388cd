"""Bearer tokens and their sources: a variable, a file, a command, an identity provider or AWS."""

import base64
import importlib
import json
import logging
import os
import re
import subprocess
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode

from .http import HttpClient, Tls, public_url
from .variables import Variables

_log = logging.getLogger("topology.auth")

_SOURCES = ("OAUTH_TOKEN", "OAUTH_TOKEN_FILE", "OAUTH_TOKEN_COMMAND", "OAUTH_TOKEN_ENDPOINT")
_DETAILS = ("OAUTH_COMMAND_DIR", "OAUTH_CLIENT_ID", "OAUTH_CLIENT_SECRET", "OAUTH_SCOPE", "OAUTH_AUDIENCE")
_UNKNOWN_LIFETIME = 3600.0
_COMMAND_TIMEOUT = 10.0


class Token(NamedTuple):
    value: str
    expires: float | None
    """In Unix time, if the source or the claims say it."""


class TokenSource:
    """Caches a token for half of its lifetime. The other half bridges an outage of the source."""

    def __init__(self, origin: str, fetch: Callable[[], Token], max_age: float | None = None) -> None:
        self._origin, self._fetch, self._max_age = origin, fetch, max_age
        self._locks: dict[int, threading.Lock] = {}
        """One for each process, because a fork may happen while a thread fetches a token."""
        self._token: Token | None = None
        self._refresh_at = 0.0

    def current(self) -> Token:
        """A token that has not expired. Raises `OSError` if there is none."""
        with self._locks.setdefault(os.getpid(), threading.Lock()):
            now = time.time()
            if self._token is not None and (self._token.expires or now + 1) <= now:
                self._token = None
            if self._token is None or now >= self._refresh_at:
                try:
                    self._token = self._fetch()
                except Exception as error:
                    problem = f"cannot get a token from {self._origin}: {error}"
                    if self._token is None:
                        raise OSError(problem) from None
                    _log.warning("%s; retrying", problem)
                expires = self._token.expires
                self._refresh_at = now + (self._max_age or (60 if expires is None else (expires - now) / 2))
            return self._token

    def callback(self, extensions: dict[str, str]) -> Callable[[object], tuple[str, float, str, dict[str, str]]]:
        """The `oauth_cb` of a Kafka client."""

        def provide(_: object) -> tuple[str, float, str, dict[str, str]]:
            value, expires = self.current()
            return value, expires or time.time() + _UNKNOWN_LIFETIME, str(_claims(value).get("sub", "")), extensions

        return provide


def read_source(variables: Variables, prefix: str, ca_file: str | None) -> TokenSource | None:
    """The token source that the variables with this prefix select."""
    details = {name: variables.get(prefix + name) for name in _DETAILS}
    given = [(prefix + name, value) for name in _SOURCES if (value := variables.get(prefix + name))]
    if not given:
        return None
    name, value = given[0]
    for other, _ in given[1:]:
        variables.refuse(other, f"{name} is set too; set one token source")
    if name.endswith("_FILE"):
        return TokenSource(f"the file `{value}`", lambda: _from_file(Path(value)), max_age=1)
    if name.endswith("_COMMAND"):
        words: Any = None
        with suppress(ValueError):
            words = json.loads(value)
        if not isinstance(words, list) or not words or not all(isinstance(word, str) for word in words):
            variables.refuse(name, 'expected a JSON array of a program and its arguments, such as ["print-token"]')
            words = [""]
        return TokenSource(f"the command `{words[0]}`", lambda: _from_command(words, details["OAUTH_COMMAND_DIR"]))
    if name.endswith("_ENDPOINT"):
        if not re.match(r"https?://[^@/\[]+(/|$)|https?://\[[0-9a-fA-F:]+\]", value):
            variables.refuse(name, "expected an https:// URL without a user name")
            return None
        login = [variables.require(prefix + part, name) for part in ("OAUTH_CLIENT_ID", "OAUTH_CLIENT_SECRET")]
        form = {"grant_type": "client_credentials", "scope": details["OAUTH_SCOPE"]}
        form["audience"] = details["OAUTH_AUDIENCE"]
        client, body = HttpClient(Tls(ca_file), variables.values), urlencode({k: v for k, v in form.items() if v})
        origin = f"{public_url(value)} as client `{login[0]}`"
        return TokenSource(origin, lambda: _from_provider(client, value, login, body))
    return TokenSource(name, lambda: _parse(value, time.time()))


def read_msk_source(variables: Variables) -> TokenSource | None:
    """The tokens of Amazon MSK, from the signer that AWS publishes."""
    region = variables.require("TOPOLOGY_AWS_REGION", "TOPOLOGY_SASL_MECHANISM=AWS_MSK_IAM")
    try:
        signer = importlib.import_module("aws_msk_iam_sasl_signer.MSKAuthTokenProvider")
    except ImportError:
        remedy = "add `aws-msk-iam-sasl-signer-python` to the service's requirements.txt"
        variables.refuse("TOPOLOGY_SASL_MECHANISM", f"`AWS_MSK_IAM` needs the signer of AWS; {remedy}")
        return None
    # The session name is part of the principal, which must not change when a connection authenticates again.
    # The signer reads it only from the process's variables, and otherwise chooses one for each token.
    if os.environ.get("AWS_WEB_IDENTITY_TOKEN_FILE") and not os.environ.get("AWS_ROLE_SESSION_NAME"):
        os.environ["AWS_ROLE_SESSION_NAME"] = "topology"

    def fetch() -> Token:
        value, expires = signer.generate_auth_token(region)
        return Token(value, expires / 1000)

    return TokenSource("AWS credentials", fetch)


def _from_file(path: Path) -> Token:
    text = path.read_text("utf-8")
    time.sleep(0.05)
    if text != path.read_text("utf-8"):
        raise ValueError("it keeps changing while it is read")
    return _parse(text, path.stat().st_mtime)


def _from_command(words: list[str], directory: str | None) -> Token:
    try:
        run = subprocess.run(
            words, cwd=directory, stdin=subprocess.DEVNULL, capture_output=True, timeout=_COMMAND_TIMEOUT, check=False
        )
    except subprocess.TimeoutExpired:
        raise ValueError(f"it did not finish within {_COMMAND_TIMEOUT:.0f} s") from None
    if run.returncode != 0:
        raise ValueError(_excerpt(f"it failed with exit code {run.returncode}: {run.stderr.decode(errors='replace')}"))
    return _parse(run.stdout.decode(), time.time())


def _from_provider(client: HttpClient, url: str, login: list[str], form: str) -> Token:
    name, secret = (quote(part, safe="") for part in login)
    basic = base64.b64encode(f"{name}:{secret}".encode()).decode()
    headers = {"Authorization": f"Basic {basic}", "Accept": "application/json"}
    status, _, body = client.request(url, headers, form.encode())
    if status // 100 == 2:
        return _parse(body.decode(), None)
    reason = f"HTTP {status}"
    with suppress(ValueError, AttributeError):
        reason += "".join(f": {it}" for key, it in json.loads(body).items() if key in ("error", "error_description"))
    for hidden in (login[1], secret, basic):
        reason = reason.replace(hidden, "***")
    raise ValueError(_excerpt(reason))


def _parse(text: str, stored_at: float | None) -> Token:
    """Parses a bare token or a response of OAuth 2.0. `stored_at` is given if the response may have been cached."""
    value, lifetime = text.removeprefix("\ufeff").strip(), 0.0
    if value.startswith("{"):
        response = json.loads(value)
        value, lifetime = str(response.get("access_token") or ""), float(response.get("expires_in") or 0)
    if not re.fullmatch(r"[!-~]+", value):
        raise ValueError("expected one token, or JSON with `access_token`")
    if "alg" in _claims(value, 0) and value.count(".") < 2:
        raise ValueError("the token is truncated")
    limits = [(stored_at or time.time()) + lifetime] if lifetime > 0 else []
    if (stored_at is not None or not limits) and "exp" in _claims(value):
        limits.append(float(_claims(value)["exp"]))
    expires = min(limits, default=None)
    if expires is not None and expires <= time.time():
        raise ValueError("the token has expired")
    return Token(value, expires)


def _claims(token: str, segment: int = 1) -> dict[str, Any]:
    """The claims of a JSON Web Token, which only the server verifies."""
    with suppress(ValueError, IndexError):
        claims = json.loads(base64.urlsafe_b64decode(token.split(".")[segment] + "=="))
        if isinstance(claims, dict):
            return claims
    return {}


def _excerpt(text: str) -> str:
    return " ".join("***" if "eyJ" in word else word for word in text.split())[:300]
