"""The client of the schema registry. It looks up schemas, and never registers one or retries a request."""

import base64
import json
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Protocol
from urllib.parse import quote
from uuid import UUID

from .errors import RegistryError
from .http import HttpClient, public_url
from .id_header import guid_of
from .key_version import encode_identically
from .schema import Schema, WriterSchema
from .tokens import TokenSource

_MEDIA_TYPE = "application/vnd.schemaregistry.v1+json"
_MAX_REFERENCES = 1000
_GUIDS = "/schemas/guids/"
_CONTEXT = re.compile(r":\.[^:]+:")


class NotFoundError(RegistryError):
    """The registry does not have the schema."""


class Registry(Protocol):
    """The requests of a topic's binding. All raise `RegistryError`."""

    def look_up(self, subject: str, schema: Schema, prefix: str) -> int:
        """The id of a schema under `subject`. The subjects of its references have `prefix`."""

    def pinned_id(self, subject: str, version: int, schema: Schema, prefix: str) -> int:
        """The id of a version of `subject`, which must encode keys like `schema`."""

    def writer_schema(self, schema_id: int, subjects: Sequence[str]) -> WriterSchema:
        """The schema with this id, and all its references. `subjects` select the registry context."""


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
        try:
            return self._by_text(subject, schema, prefix)
        except NotFoundError:
            # Compilers and registries print one Protobuf file in different notations.
            if schema.kind != "PROTOBUF" or (found := self._newest_identical(subject, schema)) is None:
                raise
            return found

    def _newest_identical(self, subject: str, schema: Schema) -> int | None:
        """The id of the newest version of `subject` that encodes records like `schema`.

        The id of a key selects its partition, so a key subject must have only one such version.
        """
        found: list[int] = []
        path = f"/subjects/{quote(subject, safe='')}/versions"
        try:
            versions = self._send(path, None)
            for version in reversed(versions if isinstance(versions, list) else []):
                body = self._request(f"{path}/{version}")
                if encode_identically(schema, self._registered(body, subject)):
                    found.append(int(self._member(body, "id", int)))
                    if not subject.endswith("-key"):
                        break
        except RegistryError as error:
            if not error.is_permanent:
                raise
            return None
        return found[0] if len(found) == 1 else None

    def _by_text(self, subject: str, schema: Schema, prefix: str) -> int:
        resolved: dict[str, dict[str, Any]] = {}

        def find(subject: str, text: str, refers_to: Sequence[str]) -> dict[str, Any]:
            body: dict[str, Any] = {"schema": text}
            if schema.kind != "AVRO":
                body["schemaType"] = schema.kind
            if refers_to:
                body["references"] = [resolved[name] for name in refers_to]
            return self._request(f"/subjects/{quote(subject, safe='')}", body)

        for reference in schema.contract.references:
            name, *declared = reference.name.replace("${prefix}", prefix).split("\t")
            subjects = declared[::2] or [prefix + name]
            version = self._member(find(subjects[0], reference.text, reference.refers_to), "version", int)
            resolved[reference.name] = {"name": name, "subject": subjects[-1], "version": version}
        return int(self._member(find(subject, schema.contract.text, schema.contract.refers_to), "id", int))

    def writer_schema(self, schema_id: int, subjects: Sequence[str]) -> WriterSchema:
        guid = guid_of(schema_id)
        return self._registered(*(self._by_guid(guid) if guid else self._by_id(schema_id, subjects)))

    def _registered(self, body: dict[str, Any], subject: str) -> WriterSchema:
        references = self._references(body, subject, set())
        return WriterSchema(body.get("schemaType") or "AVRO", self._member(body, "schema", str), references)

    def pinned_id(self, subject: str, version: int, schema: Schema, prefix: str) -> int:
        body = self._version_or_only(subject, version)
        schema_id: int = self._member(body, "id", int)
        registered = self._registered(body, subject)
        # A registry can store the same schema in a notation that the comparison does not recognise.
        with suppress(NotFoundError):
            if encode_identically(schema, registered) or self.look_up(subject, schema, prefix) == schema_id:
                return schema_id
        problem = "encodes keys differently from the service's key schema; build the service with that version's schema"
        raise _unusable(subject, version, problem)

    def _version_or_only(self, subject: str, version: int) -> dict[str, Any]:
        """A version, even if it is soft-deleted. If it does not exist, the subject's only version stands in."""
        path = f"/subjects/{quote(subject, safe='')}/versions"
        with suppress(NotFoundError):
            return self._request(f"{path}/{version}?deleted=true")
        match self._send(path, None):
            case [int(only)]:
                return self._request(f"{path}/{only}")
        problem = "does not exist; override it for this environment, which sets TOPOLOGY_KEY_VERSIONS"
        raise _unusable(subject, version, problem)

    def _by_id(self, schema_id: int, subjects: Sequence[str]) -> tuple[dict[str, Any], str]:
        """A schema, and its subject as far as it is known."""
        first = None
        for subject in subjects:
            try:
                body = self._request(f"/schemas/ids/{schema_id}?subject={quote(subject, safe='')}")
            except RegistryError as error:
                # Some registries and roles refuse a subject that does not have the id.
                if error.is_permanent:
                    continue
                raise
            if str(body.get("subject")).endswith(subject):
                return body, body["subject"]
            first = first or body
        return first or self._request(f"/schemas/ids/{schema_id}"), ""

    def _by_guid(self, guid: UUID) -> tuple[dict[str, Any], str]:
        body = self._request(f"{_GUIDS}{guid}")
        ids = self._send(f"{_GUIDS}{guid}/ids", None) if body.get("references") else None
        return body, f":{self._member(ids[0], 'context', str)}:" if isinstance(ids, list) and ids else ""

    def _references(self, body: dict[str, Any], referrer: str, visited: set[str]) -> list[str]:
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
            if not subject.startswith(":.") and (context := _CONTEXT.match(referrer)):
                subject = context[0] + subject
            found = self._request(f"/subjects/{quote(subject, safe='')}/versions/{version}?deleted=true")
            texts += [*self._references(found, subject, visited), self._member(found, "schema", str)]
        return texts

    def _member(self, body: Any, name: str, cls: type) -> Any:
        if not isinstance(body, dict) or not isinstance(body.get(name), cls):
            raise RegistryError(f"{self._url} did not return `{name}`")
        return body[name]

    def _request(self, path: str, body: dict[str, Any] | None = None) -> dict[str, Any]:
        answer = self._send(path, body)
        return answer if isinstance(answer, dict) else {}

    def _send(self, path: str, body: dict[str, Any] | None) -> object:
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
        if status // 100 == 2:
            return answer
        answer = answer if isinstance(answer, dict) else {}
        if status // 100 == 3:
            moved = f"status {status} redirects to {public_url(response_headers.get('Location', ''))}"
            remedy = "set TOPOLOGY_SCHEMA_REGISTRY_URL to the new address"
            raise RegistryError(f"{self._url} has moved: {moved}; {remedy}", is_permanent=True)
        # A registry reports a missing resource with a code such as 40403; a plain 404 means a wrong URL,
        # or a registry without GUIDs.
        if status == 404 and (answer.get("error_code", 404) != 404 or path.startswith(_GUIDS)):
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


def _unusable(subject: str, version: int, problem: str) -> RegistryError:
    message = f"`key_version` names version {version} of subject `{subject}`, which {problem}"
    return RegistryError(message, is_permanent=True)
