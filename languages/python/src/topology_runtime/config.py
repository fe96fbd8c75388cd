"""The `TOPOLOGY_*` variables, and the client properties that follow from them."""

import logging
import os
import re
import socket
from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Any, Protocol, Self
from urllib.parse import unquote, urlsplit

from . import logs, tokens
from .errors import ConfigError
from .http import HttpClient, Tls, public_url
from .key_version import parse_overrides
from .registry import HttpRegistry, Registry
from .variables import KAFKA, Variables, duration

MAX_MESSAGE_BYTES = 1_048_588
"""The brokers' default `max.message.bytes`."""

_CANONICAL = {
    "metadata.broker.list": "bootstrap.servers",
    "max.in.flight": "max.in.flight.requests.per.connection",
    "sasl.mechanisms": "sasl.mechanism",
    "max.partition.fetch.bytes": "fetch.message.max.bytes",
    "queue.buffering.max.ms": "linger.ms",
    "retries": "message.send.max.retries",
    "compression.codec": "compression.type",
    "request.required.acks": "acks",
    "delivery.timeout.ms": "message.timeout.ms",
    "auto.commit.enable": "enable.auto.commit",
}
_FIXED: dict[str, tuple[tuple[str, ...], str]] = {
    "enable.auto.commit": (("true",), "no offsets would be committed until the service stops"),
    "enable.auto.offset.store": ((), "offsets are committed only after their records are processed"),
    "enable.idempotence": (("true",), "without it a retry could write a record twice or out of order"),
    "acks": (("all", "-1"), "records could be lost when a broker fails"),
    "partitioner": (("murmur2_random", "murmur2"), "the manifest sets the `partitioner` of each topic"),
    "group.id": ((), "the manifest sets the consumer group"),
    "auto.offset.reset": ((), "the manifest sets where a new group starts (`start`)"),
    "bootstrap.servers": ((), "set TOPOLOGY_BOOTSTRAP_SERVERS"),
    "partition.assignment.strategy": (("cooperative-sticky",), "the manifest sets the strategy (`assignor`)"),
    "transactional.id": ((), "Python services use no transactions"),
    "isolation.level": (("read_committed",), "records of aborted transactions would be processed"),
    "allow.auto.create.topics": (("false",), "topics are created by `topology apply`"),
    "statistics.interval.ms": ((), "the lag metrics depend on it"),
    "delivery.report.only.error": ((), "offsets are committed only after their output is acknowledged"),
}
"""The properties that the guarantees depend on, with their allowed values and the reason."""
_CLASSIC_ONLY = {
    "session.timeout.ms": "set `consumer.session.timeout.ms` in the group's configuration on the cluster",
    "heartbeat.interval.ms": "set `consumer.heartbeat.interval.ms` in the group's configuration on the cluster",
    "partition.assignment.strategy": "set TOPOLOGY_KAFKA_GROUP_REMOTE_ASSIGNOR",
    "group.protocol.type": "unset it",
}
_OF_PROCESSORS = (
    "STATE_DIR",
    "STATE_FOLDER",
    "STATE_MEMORY",
    "HTTP_STATE",
    "HTTP_TOKEN",
    "MAX_PRODUCER_DELAY",
    "WRITE_FORMAT",
)
"""These variables affect no producer or consumer in any language, but are often set for all services."""


class WrittenTopic(Protocol):
    """The properties of a `Topic` that configure its producer."""

    @property
    def max_message_bytes(self) -> int: ...

    @property
    def partitioner(self) -> str: ...

    @property
    def compression(self) -> str: ...


class Config:
    """The connection to a cluster and its registry, from the same variables as in every other service.

    Raises `ConfigError` with all problems of the variables.
    """

    def __init__(self, variables: Mapping[str, str]) -> None:
        env = Variables(variables)
        self.instance = env.get("TOPOLOGY_INSTANCE") or "0"
        self.prefix = env.parse(f"{KAFKA}PREFIX", "", _prefix, "letters, digits, `.`, `_` and `-`")
        self._unprefixed = {name.strip() for name in (env.get("TOPOLOGY_UNPREFIXED_TOPICS") or "").split(",")}
        expected = "topics with versions, as in `guests=2,rooms=1`"
        self.key_versions: dict[str, int] = env.parse("TOPOLOGY_KEY_VERSIONS", {}, parse_overrides, expected)
        self.overrides = _overrides(env)
        self.tokens: tokens.TokenSource | None = None
        self._connection = self._read_connection(env)
        self.registry: Registry = _registry(env)
        self.listen = env.parse("TOPOLOGY_HTTP_LISTEN", ("127.0.0.1", 0), _address, "host:port")
        self.has_listen = "TOPOLOGY_HTTP_LISTEN" in env.values
        self.stops_on_gap = env.choice("TOPOLOGY_ON_GAP", "warn", "stop") == "stop"
        self.stuck_after = env.parse("TOPOLOGY_STUCK_AFTER", 60.0, _seconds_or_off, "a duration such as 90s, or off")
        self.log_format = env.choice("TOPOLOGY_LOG_FORMAT", "text", "json")
        expected = "off, error, warn, info, debug or trace, optionally by logger, as in `info,kafka=debug`"
        self.log_levels = env.parse("TOPOLOGY_LOG", {"": logging.INFO}, logs.parse_levels, expected)
        self._membership = self._read_membership(env)
        for name in _OF_PROCESSORS:
            env.get(f"TOPOLOGY_{name}")
        if "TOPOLOGY_PREFIX" in env.values:
            env.refuse("TOPOLOGY_PREFIX", f"unknown variable; did you mean `{KAFKA}PREFIX`?")
        env.refuse_misspelt()
        if env.problems:
            raise ConfigError(env.problems)

    @classmethod
    def from_env(cls) -> Self:
        """Reads the variables of the process."""
        return cls(os.environ)

    def topic_prefix(self, topic: str) -> str:
        """The prefix that a topic of the manifest has on the cluster."""
        return "" if topic in self._unprefixed else self.prefix

    def client(self) -> dict[str, Any]:
        """The properties of any `confluent_kafka` client, such as an `AdminClient`."""
        return self._connection | self.overrides

    def producer(self, max_message_bytes: Iterable[int] = ()) -> dict[str, Any]:
        """The properties of a `confluent_kafka.Producer`: murmur2, LZ4, `acks=all` and idempotence.

        `max_message_bytes` has the limit of each topic that it writes. Prefer `producer_for`, which obeys the manifest.
        """
        limits = [*max_message_bytes] or [MAX_MESSAGE_BYTES]
        properties = {
            "enable.idempotence": True,
            "acks": "all",
            "partitioner": "murmur2_random",
            "linger.ms": 5,
            "max.in.flight.requests.per.connection": 1,
            "compression.type": "lz4",
            # A broker rejects a whole batch that exceeds its topic's limit.
            "batch.size": min(1_000_000, *limits),
            "message.max.bytes": min(max(1000, *limits), 1_000_000_000),
            "queue.buffering.max.messages": 50_000,
            "queue.buffering.max.kbytes": max(32 << 10, max(limits) // 500),
            "message.timeout.ms": 120_000,
        }
        return self._connection | properties | self.overrides

    def producer_for(self, *topics: WrittenTopic) -> dict[str, Any]:
        """As `producer`, with the size limits, the partitioner and the compression of these topics.

        Raises `ValueError` if their partitioners differ, because a client has only one.
        """
        partitioners = {topic.partitioner for topic in topics}
        if len(partitioners) > 1:
            raise ValueError(f"{topics} differ in their partitioners; create a producer for each partitioner")
        properties = self.producer(topic.max_message_bytes for topic in topics) | self.compression(topics)
        if "crc32" in partitioners:
            properties["partitioner"] = properties["partitioner"].replace("murmur2", "consistent")
        return properties

    def compression(self, topics: Iterable[WrittenTopic]) -> dict[str, str]:
        """The codec of a producer for these topics. A client has only one, so it uses none if they differ."""
        codecs = {topic.compression for topic in topics} or {"lz4"}
        return {
            "compression.type": self.overrides.get("compression.type", codecs.pop() if len(codecs) == 1 else "none")
        }

    def consumer(self, group: str, *, assignor: str = "cooperative-sticky") -> dict[str, Any]:
        """The properties of a `confluent_kafka.Consumer` in a group of the manifest. Commit after processing."""
        properties = {
            "group.id": self.prefix + group,
            "isolation.level": "read_committed",
            "auto.offset.reset": "earliest",
            "fetch.wait.max.ms": 50,
            "fetch.error.backoff.ms": 100,
            "fetch.queue.backoff.ms": 10,
            # All partitions share one prefetch queue.
            "queued.min.messages": 20_000,
            "queued.max.messages.kbytes": 4096,
            "fetch.message.max.bytes": 131_072,
        }
        if self._membership:
            properties["partition.assignment.strategy"] = assignor
        return self._connection | properties | self._membership | self.overrides | {"enable.auto.commit": False}

    def _read_connection(self, env: Variables) -> dict[str, Any]:
        servers = env.parse("TOPOLOGY_BOOTSTRAP_SERVERS", "", _servers, "host:port,...")
        if "TOPOLOGY_BOOTSTRAP_SERVERS" not in env.values:
            env.refuse("TOPOLOGY_BOOTSTRAP_SERVERS", "not set; expected the bootstrap brokers as host:port,...")
        protocol = env.choice("TOPOLOGY_SECURITY_PROTOCOL", "plaintext", "ssl", "sasl_plaintext", "sasl_ssl")
        tls = _tls(env, "TOPOLOGY_")
        if tls.cert_file and not protocol.endswith("ssl"):
            env.refuse("TOPOLOGY_SECURITY_PROTOCOL", "a client certificate is sent only with ssl or sasl_ssl")
        properties = {
            "bootstrap.servers": servers,
            "reconnect.backoff.ms": 100,
            "reconnect.backoff.max.ms": 1000,
            "socket.keepalive.enable": True,
            "allow.auto.create.topics": False,
            "topic.metadata.refresh.interval.ms": 5000,
            "metadata.max.age.ms": 900_000,
            "security.protocol": protocol,
            "ssl.ca.location": tls.ca_file,
            "ssl.certificate.location": tls.cert_file,
            "ssl.key.location": tls.key_file,
            "ssl.key.password": tls.key_password,
            **self._read_sasl(env, protocol, tls),
        }
        return {name: value for name, value in properties.items() if value is not None}

    def _read_sasl(self, env: Variables, protocol: str, tls: Tls) -> dict[str, Any]:
        name = "TOPOLOGY_SASL_MECHANISM"
        mechanisms = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI", "AWS_MSK_IAM", "AWS-MSK-IAM")
        mechanism = env.choice(name, *mechanisms) if env.get(name) else None
        self.tokens = tokens.read_source(env, "TOPOLOGY_", tls.ca_file)
        env.get("TOPOLOGY_AWS_REGION")
        if self.tokens and mechanism != "OAUTHBEARER":
            env.refuse(name, "tokens are sent only with OAUTHBEARER")
        elif mechanism in mechanisms[-2:]:
            self.tokens, mechanism = tokens.read_msk_source(env), "OAUTHBEARER"
        elif mechanism == "OAUTHBEARER" and not self.tokens and not any("oauthbearer" in it for it in self.overrides):
            env.refuse(name, "`OAUTHBEARER` needs TOPOLOGY_OAUTH_TOKEN_ENDPOINT, _TOKEN_FILE, _TOKEN_COMMAND or _TOKEN")
        if self.tokens and not protocol.startswith("sasl"):
            env.refuse("TOPOLOGY_SECURITY_PROTOCOL", "tokens are sent only with sasl_ssl or sasl_plaintext")
        extensions = _pairs(env, "TOPOLOGY_SASL_EXTENSIONS", r"(?!auth$)[a-zA-Z]+")
        return {
            "sasl.mechanism": mechanism,
            "sasl.username": env.get("TOPOLOGY_SASL_USERNAME"),
            "sasl.password": env.get("TOPOLOGY_SASL_PASSWORD"),
            "oauth_cb": self.tokens and self.tokens.callback(extensions),
        }

    def _read_membership(self, env: Variables) -> dict[str, Any]:
        name = "TOPOLOGY_REJOIN_WITHIN"
        rejoin = env.parse(name, 0, _session_timeout, "a duration from 6s to 30m, such as 2m")
        if self.overrides.get("group.protocol", "").lower() == "consumer":
            conflicts = {_variable(it): remedy for it, remedy in _CLASSIC_ONLY.items() if it in self.overrides}
            conflicts |= {name: "give each instance a TOPOLOGY_KAFKA_GROUP_INSTANCE_ID"} if rejoin else {}
            for variable, remedy in conflicts.items():
                env.refuse(variable, f"not supported with TOPOLOGY_KAFKA_GROUP_PROTOCOL=consumer; {remedy}")
            return {}
        return {
            "session.timeout.ms": rejoin or 10_000,
            "heartbeat.interval.ms": 3000,
            "max.poll.interval.ms": max(rejoin, 300_000),
        } | ({"group.instance.id": f"{socket.gethostname()}-{self.instance}"} if rejoin else {})


def _overrides(env: Variables) -> dict[str, str]:
    """The librdkafka properties of `TOPOLOGY_KAFKA_*`, by their canonical names."""
    properties: dict[str, str] = {}
    for variable, value in sorted(env.values.items()):
        if not variable.startswith(KAFKA) or variable == f"{KAFKA}PREFIX":
            continue
        written = variable.removeprefix(KAFKA).lower().replace("_", ".")
        name = _CANONICAL.get(written, written)
        if name in _FIXED and value not in _FIXED[name][0]:
            env.refuse(variable, f"`{written}` cannot be changed: {_FIXED[name][1]}")
        elif name in properties:
            env.refuse(variable, f"another variable sets the same property (`{name}`); set only one of them")
        properties[name] = value
    return properties


def _variable(name: str) -> str:
    return KAFKA + name.upper().replace(".", "_")


def _tls(env: Variables, prefix: str) -> Tls:
    ca, cert, key, password = (f"{prefix}SSL_{name}" for name in ("CA_FILE", "CERT_FILE", "KEY_FILE", "KEY_PASSWORD"))
    for name, other in ((cert, key), (key, cert)):
        if env.get(name):
            env.require(other, name)
    for name in (ca, cert, key):
        if (path := env.get(name)) and not os.access(path, os.R_OK):
            env.refuse(name, f"cannot read `{path}`")
    return Tls(env.get(ca) or env.get("TOPOLOGY_SSL_CA_FILE"), env.get(cert), env.get(key), env.get(password))


def _registry(env: Variables) -> HttpRegistry:
    prefix = "TOPOLOGY_SCHEMA_REGISTRY_"
    tls, url = _tls(env, prefix), env.get(f"{prefix}URL")
    headers = _pairs(env, f"{prefix}HEADERS", r"(?i)(?!authorization$)[\w!#$%&'*+.^`|~-]+")
    username, password = env.get(f"{prefix}USERNAME"), env.get(f"{prefix}PASSWORD")
    login = tokens.read_source(env, prefix, tls.ca_file) or ((username, password or "") if username else None)
    if url is not None:
        try:
            parts = urlsplit(url)
            if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0 or re.search(r"\s", url):
                raise ValueError(url)
            if login is None and parts.username is not None:
                login = (unquote(parts.username), unquote(parts.password or ""))
            url = public_url(url).rstrip("/")
        except ValueError:
            env.refuse(f"{prefix}URL", "expected one URL that begins with http:// or https://")
        if tls.cert_file and url.startswith("http://"):
            env.refuse(f"{prefix}URL", "a client certificate needs an https:// URL")
    return HttpRegistry(url, HttpClient(tls, env.values), headers, login)


def _pairs(env: Variables, variable: str, name_pattern: str) -> dict[str, str]:
    text = env.get(variable)
    pairs = [pair.strip().partition("=") for pair in text.split(",")] if text else []
    if not all(re.fullmatch(name_pattern, name) and re.fullmatch(r"[ -~]+", value) for name, _, value in pairs):
        env.refuse(variable, "expected name=value,... in printable ASCII")
    return {name: value for name, _, value in pairs}


def _matching(pattern: str, text: str) -> str:
    if not re.fullmatch(pattern, text):
        raise ValueError(text)
    return text


def _prefix(text: str) -> str:
    return _matching(r"[a-zA-Z0-9._-]+", text)


def _servers(text: str) -> str:
    for server in text.split(","):
        _matching(
            r"(\w+://)?(([^\s:]+|\[\S+\])(:[0-9]{1,5})?|[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*)", server.strip()
        )
    return text


def _address(text: str) -> tuple[str, int]:
    host, _, port = _matching(r".+:[0-9]{1,5}", text).rpartition(":")
    if int(port) > 65_535:
        raise ValueError(text)
    return host.strip("[]"), int(port)


def _seconds_or_off(text: str) -> float:
    if text != "off" and not duration(text):
        raise ValueError(text)
    return float("inf") if text == "off" else duration(text).total_seconds()


def _session_timeout(text: str) -> int:
    if not timedelta(seconds=6) <= duration(text) <= timedelta(minutes=30):
        raise ValueError(text)
    return duration(text) // timedelta(milliseconds=1)
