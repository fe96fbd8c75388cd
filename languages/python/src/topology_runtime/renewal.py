"""Replaces Kafka clients whose certificates were renewed, because librdkafka reads those files only once.

A client is replaced only after a connection has failed. Until then its connections work, and the brokers may not be
ready for the new files.
"""

import hashlib
import itertools
import math
import threading
import time
import weakref
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any, Generic, NamedTuple, TypeVar

from confluent_kafka import KafkaError, KafkaException, Producer

from .errors import ServiceError
from .logs import log
from .message import Record

C = TypeVar("C")

_FILES = ("ssl.ca.location", "ssl.certificate.location", "ssl.key.location", "ssl.keystore.location")
_INTERVAL = 1.0
_IN_FLIGHT_TIMEOUT = 5.0
"""How long a replaced producer may wait for responses. Without one, its records may be written twice."""
_PURGED = (KafkaError._PURGE_QUEUE, KafkaError._PURGE_INFLIGHT)


class ClientFactory(Generic[C]):
    """Creates a client and its successors. `is_failing` says whether a connection has failed recently."""

    def __init__(self, create: Callable[[], C], properties: Mapping[str, Any], is_failing: Callable[[], bool]) -> None:
        self._create, self._is_failing = create, is_failing
        has_tls = str(properties.get("security.protocol")).lower().endswith("ssl")
        self.files = [Path(properties[name]) for name in _FILES if has_tls and name in properties]
        self._loaded: list[bytes] = []
        self._problem: str | None = None
        self._checked_at = -math.inf

    def create(self) -> C:
        digests = self._digests()
        client = self._create()
        self._loaded, self._problem = digests, None
        return client

    def renewed(self) -> C | None:
        """A client with the new files, if the last one must be replaced."""
        if not self.files or time.monotonic() - self._checked_at < _INTERVAL:
            return None
        self._checked_at = time.monotonic()
        if not self._is_failing() or self._digests() == self._loaded:
            return None
        try:
            client = self.create()
        except ServiceError as error:
            if (problem := str(error).partition("\n")[0]) != self._problem:
                log.warning("the certificate files have changed, but the previous ones stay in use: %s", problem)
            self._problem = problem
            return None
        log.info("the certificate files have changed; connecting a new %s", type(client).__name__)
        return client

    def _digests(self) -> list[bytes]:
        return [_digest(path) for path in self.files]


def _digest(path: Path) -> bytes:
    try:
        return hashlib.sha256(path.read_bytes()).digest()
    except OSError:
        return b""


class _Unsent(NamedTuple):
    number: int
    arguments: tuple[Any, ...]
    error: KafkaError
    record: Record


class RenewingProducer:
    """A producer that passes its unsent records to its successor, in their order. Each report is called once."""

    def __init__(self, factory: ClientFactory[Producer]) -> None:
        self._factory = factory
        self._client = factory.create()
        self._successor: Producer | None = None
        self._retired_at = 0.0
        self._numbers = itertools.count()
        self._unsent: list[_Unsent] = []
        self._weak = weakref.proxy(self)
        """For the reports of queued records, which must not keep a closed client alive."""
        self._lock = threading.RLock()
        """Guards the choice of the client. Nothing waits while it is held."""
        self._renewing = threading.Lock()

    def produce(self, *arguments: Any) -> None:
        """Takes the positional arguments of `Producer.produce`, of which the fifth is the report."""
        with self._lock:
            if self._successor is not None:
                raise BufferError("the client is being replaced")
            report = partial(RenewingProducer._report, self._weak, next(self._numbers), arguments)
            self._client.produce(*arguments[:4], report, *arguments[5:])  # type: ignore[call-arg]

    def poll(self, timeout: float) -> int:
        self._renew()
        return self._client.poll(timeout)

    def flush(self, timeout: float) -> int:
        self._renew()
        self._client.flush(timeout)
        return len(self)

    def list_topics(self, topic: str, timeout: float) -> object:
        return self._client.list_topics(topic, timeout=timeout)

    def __len__(self) -> int:
        with self._lock:
            return len(self._client) + len(self._unsent)

    def _report(self, number: int, arguments: tuple[Any, ...], error: KafkaError | None, record: Record) -> None:
        if error is not None and self._successor is not None and error.code() in _PURGED:
            self._unsent.append(_Unsent(number, arguments, error, record))
        else:
            arguments[4](error, record)

    def _renew(self) -> None:
        if not self._renewing.acquire(blocking=False):
            return
        try:
            if self._successor is None and (successor := self._factory.renewed()) is not None:
                with self._lock:
                    self._successor, self._retired_at = successor, time.monotonic()
            if self._successor is not None:
                is_overdue = time.monotonic() - self._retired_at > _IN_FLIGHT_TIMEOUT
                self._client.purge(in_queue=True, in_flight=is_overdue, blocking=False)
                self._client.poll(0)
                if not len(self._client):
                    self._hand_over(self._successor)
        finally:
            self._renewing.release()

    def _hand_over(self, successor: Producer) -> None:
        # Destroying the old client waits for its threads, so it outlives the lock.
        _retired, refused = self._client, []
        with self._lock:
            self._client, self._successor = successor, None
            for unsent in sorted(self._unsent):
                try:
                    self.produce(*unsent.arguments)
                except KafkaException as error:
                    refused.append(unsent._replace(error=error.args[0]))
            self._unsent = refused
        for unsent in refused:
            unsent.arguments[4](unsent.error, unsent.record)
        self._unsent = []
