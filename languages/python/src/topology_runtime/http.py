"""Sends the requests to schema registries and identity providers."""

import ipaddress
import re
import ssl
import urllib.error
import urllib.request
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from email.message import Message
from http.client import HTTPException
from urllib.parse import urlsplit

TIMEOUT = 5.0


@dataclass(frozen=True)
class Tls:
    """The files of a TLS client."""

    ca_file: str | None = None
    cert_file: str | None = None
    key_file: str | None = None
    key_password: str | None = field(default=None, repr=False)

    def context(self) -> ssl.SSLContext:
        """Reads the files. The system's authorities are trusted too."""
        context = ssl.create_default_context()
        if self.ca_file:
            context.load_verify_locations(self.ca_file)
            # Python 3.13 sets this flag, which refuses ordinary private authorities, such as one without key usage.
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if self.cert_file:
            context.load_cert_chain(self.cert_file, self.key_file, self.key_password or "")
        return context


@dataclass(frozen=True)
class HttpClient:
    """A client that reads its certificates for each request, so that they can be rotated."""

    tls: Tls
    variables: Mapping[str, str] = field(repr=False)

    def request(self, url: str, headers: Mapping[str, str], body: bytes | None) -> tuple[int, Message, bytes]:
        """Returns the status, headers and body of any response, and raises `OSError` if there is none.

        Redirects are not followed, because they would send credentials elsewhere.
        """
        scheme, proxy = urlsplit(url).scheme, self._proxy(url)
        opener = urllib.request.OpenerDirector()
        opener.add_handler(urllib.request.ProxyHandler({scheme: proxy} if proxy else {}))
        opener.add_handler(urllib.request.HTTPHandler())
        if scheme == "https" or (proxy or "").startswith("https"):
            opener.add_handler(urllib.request.HTTPSHandler(context=self.tls.context()))
        try:
            with opener.open(urllib.request.Request(url, body, dict(headers)), timeout=TIMEOUT) as response:
                return response.status, response.headers, response.read()
        except (OSError, HTTPException) as error:
            cause = error.reason if isinstance(error, urllib.error.URLError) else error
            raise OSError(f"{cause} (through the proxy {urlsplit(proxy).hostname})" if proxy else str(cause)) from None

    def _proxy(self, url: str) -> str | None:
        """Chooses a proxy as curl does, or else that of `HTTP_PROXY`."""
        parts = urlsplit(url)
        direct = self.variables.get("no_proxy") or self.variables.get("NO_PROXY") or ""
        entries = ["localhost", "127.0.0.0/8", "::1", *re.findall(r"[^,\s]+", direct.lower())]
        if any(_matches(parts.hostname or "", entry) for entry in entries):
            return None
        names = ["https_proxy", "HTTPS_PROXY"] if parts.scheme == "https" else ["http_proxy"]
        names += ["all_proxy", "ALL_PROXY"]
        # A CGI server sets `HTTP_PROXY` from the request header `Proxy`.
        if parts.scheme == "http" and not self.variables.get("REQUEST_METHOD"):
            names.append("HTTP_PROXY")
        proxies = (self.variables.get(name) for name in names)
        urls = (proxy if "://" in proxy else f"http://{proxy}" for proxy in proxies if proxy)
        return next((proxy for proxy in urls if proxy.startswith(("http://", "https://"))), None)


def _matches(host: str, entry: str) -> bool:
    with suppress(ValueError):
        return ipaddress.ip_address(host) in ipaddress.ip_network(entry.strip("[]"), strict=False)
    if entry.endswith("*"):
        return host.startswith(entry[:-1])
    return f".{host}".endswith("." + entry.lstrip("*."))


def public_url(url: str) -> str:
    """A URL without its login and query, for messages."""
    parts = urlsplit(url)
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}{parts.path}"
