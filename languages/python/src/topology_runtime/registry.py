"""The client of the schema registry. It looks up schemas, and never registers one or retries a request."""

import base64
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Protocol
from urllib.parse import quote

from .errors import RegistryError
from .http import HttpClient, public_url
from .schema import Schema, WriterSchema
from .tokens import TokenSource

_MEDIA_TYPE = "application/vnd.schemaregistry.v1+json"
_MAX_REFERENCES = 1000


class NotFoundError(RegistryError):
    """The registry does not have the schema."""


class Registry(Protocol):
    """The requests of a topic's binding. Both raise `RegistryError`."""

    def look_up(self, subject: str, schema: Schema, prefix: str) -> int:
        """The id of a schema under `subject`. The subjects of its references have `prefix`."""

    def writer_schema(self, schema_id: int) -> WriterSchema:
        """The schema with this id, and all its references."""


class HttpRegistry:
    """A registry with Confluent's REST API."""

    def __init__(
        self,
        url: str | None,
        client: HttpClient,
        headers: Mapping[str, str],
        login: tuple[str, str] | TokenSource | None,
    ) -> None:
        self._url, self._client, self._login = url, client, login
        self._headers = {**headers, "Accept": f"{_MEDIA_TYPE}, application/json", "Content-Type": _MEDIA_TYPE}

    def look_up(self, subject: str, schema: Schema, prefix: str) -> int:
        versions: dict[str, int] = {}

        def find(subject: str, text: str, refers_to: Sequence[str]) -> dict[str, Any]:
            body: dict[str, Any] = {"schema": text}
            if schema.kind != "AVRO":
                body["schemaType"] = schema.kind
            if refers_to:
                body["references"] = [
                    {"name": name, "subject": prefix + name, "version": versions.get(name, 1)} for name in refers_to
                ]
            return self._request(f"/subjects/{quote(subject, safe='')}", body)

        for reference in schema.contract.references:
            found = find(prefix + reference.name, reference.text, reference.refers_to)
            versions[reference.name] = self._member(found, "version", int)
        return int(self._member(find(subject, schema.contract.text, schema.contract.refers_to), "id", int))

    def writer_schema(self, schema_id: int) -> WriterSchema:
        body = self._request(f"/schemas/ids/{schema_id}")
        references = self._references(body, set())
        return WriterSchema(body.get("schemaType") or "AVRO", self._member(body, "schema", str), references)

    def _references(self, body: dict[str, Any], visited: set[str]) -> list[str]:
        """The texts of the transitive references, dependencies first."""
        texts = []
        for reference in body.get("references") or ():
            subject, version = self._member(reference, "subject", str), self._member(reference, "version", int)
            name = reference.get("name", subject)
            if name in visited:
                continue
            visited.add(name)
            if len(visited) > _MAX_REFERENCES:
                raise RegistryError(f"{self._url} returned a schema with more than {_MAX_REFERENCES} references")
            found = self._request(f"/subjects/{quote(subject, safe='')}/versions/{version}?deleted=true")
            texts += [*self._references(found, visited), self._member(found, "schema", str)]
        return texts

    def _member(self, body: Any, name: str, cls: type) -> Any:
        if not isinstance(body, dict) or not isinstance(body.get(name), cls):
            raise RegistryError(f"{self._url} did not return `{name}`")
        return body[name]

    def _request(self, path: str, body: dict[str, Any] | None = None) -> dict[str, Any]:
        if self._url is None:
            problem = "TOPOLOGY_SCHEMA_REGISTRY_URL is not set, but a topic uses a schema"
            raise RegistryError(problem, is_permanent=True)
        try:
            scheme, secret = self._authorization()
            headers = self._headers | ({"Authorization": f"{scheme} {secret}"} if secret else {})
            data = None if body is None else json.dumps(body).encode()
            status, response_headers, text = self._client.request(self._url + path, headers, data)
        except OSError as error:
            raise RegistryError(f"no response from {self._url}: {error}") from None
        answer = None
        with suppress(ValueError):
            answer = json.loads(text)
        answer = answer if isinstance(answer, dict) else {}
        if status // 100 == 2:
            return answer
        if status // 100 == 3:
            moved = f"status {status} redirects to {public_url(response_headers.get('Location', ''))}"
            remedy = "set TOPOLOGY_SCHEMA_REGISTRY_URL to the new address"
            raise RegistryError(f"{self._url} has moved: {moved}; {remedy}", is_permanent=True)
        # A registry reports a missing resource with a code such as 40403; a plain 404 means a wrong URL.
        if status == 404 and answer.get("error_code", 404) != 404:
            raise NotFoundError(f"{path} was not found", is_permanent=True)
        message = str(answer.get("message", "no message"))
        raise RegistryError(
            f"{self._url} responded with status {status}: {message.replace(secret, '***') if secret else message}",
            is_permanent=status // 100 == 4 and status not in (408, 425, 429),
        )

    def _authorization(self) -> tuple[str, str]:
        if isinstance(self._login, TokenSource):
            return "Bearer", self._login.current().value
        return "Basic", base64.b64encode(":".join(self._login).encode()).decode() if self._login else ""
