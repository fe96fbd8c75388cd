"""Creates the Kafka clients of a service, and waits for what they need: a token, schemas and topics."""

import json
import logging
import math
import struct
import time
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import TimeoutError as FutureTimeoutError
from contextlib import suppress
from functools import partial
from typing import Any, TypeVar

import confluent_kafka
from confluent_kafka import ConsumerGroupState, KafkaError, KafkaException, TopicCollection
from confluent_kafka.admin import AdminClient

from . import forks
from .errors import RegistryError, ServiceError
from .logs import KafkaLogger, log
from .partitioner import Partitioner
from .process import Process, backoff
from .registry import NotFoundError
from .renewal import ClientFactory, RenewingProducer
from .sender import Client
from .topic import REGISTRATION_TIMEOUT, Binding
from .tuning import IN_FLIGHT
from .write_watch import Leaders, WriteWatch

C = TypeVar("C")

REQUEST_TIMEOUT = 5.0

_CONNECT_STEP = 0.25
_NO_BROKER = "no broker can be reached"
_LOGIN_ERRORS = (KafkaError._AUTHENTICATION, KafkaError._SSL)
_NETWORK_ERRORS = (KafkaError._TRANSPORT, KafkaError._ALL_BROKERS_DOWN, KafkaError._RESOLVE)
_FAILURE_MEMORY = 35.0
"""librdkafka repeats the same error of a broker only after 30 s."""
_kafka = logging.getLogger("kafka")


class Cluster:
    """The connection of one service. Its methods raise `Halted` if the service stops while they wait."""

    def __init__(self, process: Process) -> None:
        self._process, self._status = process, process.status
        self._login_failure: str | None = None
        self._connected_at = time.monotonic()
        self._failed_at = -math.inf
        self._admins: ClientFactory[AdminClient] | None = None
        self._admin: AdminClient | None = None
        self._probe: AdminClient | None = None
        self._describer: AdminClient | None = None
        """The clients of `_request_leaders` and `request_assignments`, which a forked child must not destroy."""
        self.id: str | None = None
        self.partitions: dict[str, list[int]] = {}
        """The partitions of each topic at startup."""
        self.partition_counts: dict[str, int] = {}
        """Of the topics that existed at the last `request_topic_ids`."""
        self.brokers = 1
        self.round_trip = 0.0
        self.topic_ids: dict[str, bytes] = {}
        """The newest id of each topic; empty if the brokers have no topic ids."""
        self._seen_ids: set[tuple[str, bytes]] = set()
        self._partitioners: dict[str, Partitioner] = {}
        forks.protect(self)

    def connect(self) -> None:
        """Creates the client for metadata, which reports wrong properties before the service waits for anything."""
        self._admin_client()

    def producer(self, properties: dict[str, Any]) -> Client:
        """Creates a producer. It follows renewed certificates as long as it is polled."""
        changes: dict[str, Any] = {}
        watch = WriteWatch(self._process, properties, self._request_leaders)

        def create(complete: dict[str, Any]) -> confluent_kafka.Producer:
            client = confluent_kafka.Producer(complete | changes)
            # A successor is new to the brokers, and `first_batch` has protected only the first client.
            changes[IN_FLIGHT] = 1
            self._track_topics(client)
            return client

        def note_statistics(statistics: dict[str, Any]) -> None:
            self._note_partitions(statistics)
            watch.observe(statistics)

        factory = self.clients(create, properties, note_statistics)
        return RenewingProducer(factory) if factory.files else factory.create()

    def _request_leaders(self, topics: Collection[str]) -> Leaders:
        try:
            self._probe = self._create(AdminClient, self._process.config.client())
            found = {topic: self._probe.list_topics(topic, timeout=REQUEST_TIMEOUT).topics[topic] for topic in topics}
        except (KafkaException, ServiceError, KeyError):
            return {}
        finally:
            self._probe = None
        return {(name, it.id): it.leader for name in found for it in found[name].partitions.values() if it.leader >= 0}

    def partitioners(
        self, client: Client, topics: Iterable[str], crc32: Collection[str], properties: dict[str, Any]
    ) -> dict[str, Partitioner]:
        """One for each of these awaited topics. They follow the metadata of the `producer` as long as it is polled."""
        self._partitioners = {
            topic: Partitioner(len(self.partitions[topic]), properties, is_crc32=topic in crc32) for topic in topics
        }
        self._track_topics(client)
        return self._partitioners

    def _track_topics(self, client: Any) -> None:
        """librdkafka refreshes only topics that it was asked about, and a topic may grow before its first record."""
        for topic in self._partitioners:
            with suppress(KafkaException):
                client.list_topics(topic, timeout=0)

    def _note_partitions(self, statistics: dict[str, Any]) -> None:
        for topic in self._partitioners.keys() & statistics["topics"].keys():
            self._partitioners[topic].observe(statistics["topics"][topic])

    def clients(
        self, cls: Callable[[dict[str, Any]], C], properties: dict[str, Any], on_statistics: Any = None
    ) -> ClientFactory[C]:
        """The source of a client and its successors. The newest reports its errors and connections to `/ready`."""
        self._await_token()
        newest = 0

        def note_statistics(generation: int, text: str) -> None:
            if generation == newest:
                parsed = json.loads(text)
                self._note_brokers(parsed)
                if on_statistics is not None:
                    on_statistics(parsed)

        def note_error(generation: int, error: KafkaError) -> None:
            if generation >= newest:
                self.note_error(error)

        def create() -> C:
            nonlocal newest
            own = {"stats_cb": partial(note_statistics, newest + 1), "error_cb": partial(note_error, newest + 1)}
            client = self._create(cls, properties | own | {"statistics.interval.ms": 2000})
            newest += 1
            return client

        return ClientFactory(create, properties, lambda: time.monotonic() - self._failed_at < _FAILURE_MEMORY)

    def _create(self, cls: Callable[[dict[str, Any]], C], properties: dict[str, Any]) -> C:
        config = self._process.config
        client_id = f"{self._process.service.name}-{config.instance}"
        try:
            if config.tokens is not None:
                config.tokens.current()
            return cls({"client.id": client_id, "logger": KafkaLogger()} | properties)
        except (KafkaException, OSError) as error:
            reason = reason_of(error)
            for value in config.overrides.values():
                reason = reason.replace(f'"{value}"', '"***"')
            help_ = "check TOPOLOGY_KAFKA_* and the variables of the login"
            raise ServiceError(f"cannot create the Kafka client: {reason}\n  help: {help_}") from None

    def look_up(self, bindings: Iterable[Binding[Any, Any]], *, is_required: bool) -> None:
        """Looks up the ids of schemas. Those that are only read need not be registered."""
        codecs = (codec for binding in bindings for codec in (binding.keys, binding.values))
        for codec, subject, schema in [(side, *it) for side in codecs for it in side.schemas]:
            since = time.monotonic()
            for pause in backoff():
                try:
                    codec.look_up(subject, schema)
                    break
                except NotFoundError as error:
                    if not is_required:
                        log.warning("the service's reader schema is not registered under subject `%s`", subject)
                        break
                    if time.monotonic() - since > REGISTRATION_TIMEOUT:
                        raise ServiceError(str(error)) from None
                    self._status.waits("schemas", f"the schema of subject `{subject}` is not registered yet")
                except RegistryError as error:
                    if error.is_permanent:
                        raise ServiceError(f"cannot look up the schema of subject `{subject}`: {error}") from None
                    self._status.waits("schemas", f"waiting for the schema registry: {error}")
                self._process.pause(pause)
        self._status.met("schemas")

    def await_topics(self, topics: Sequence[str]) -> None:
        """Waits until all topics exist, and notes their `partitions`."""
        self._status.waits("topics", "fetching topic metadata from the cluster", is_expected=True)
        for topic in topics:
            pauses = backoff()
            while isinstance(found := self._partitions(topic), str):
                self._status.waits("topics", found)
                self._process.pause(next(pauses))
            self.partitions[topic] = found
        self._status.met("topics")

    def measure_round_trip(self) -> None:
        """Sets `round_trip` to the shortest of three requests for the smallest topic, because the host may be busy."""
        times = []
        with suppress(KafkaException):
            for topic in sorted(self.partitions, key=lambda it: len(self.partitions[it]))[:1] * 3:
                since = time.monotonic()
                self._admin_client().list_topics(topic, timeout=1)
                times.append(time.monotonic() - since)
        self.round_trip = min(times, default=0.0)
        log.debug("a round trip to the brokers takes %.1f ms", self.round_trip * 1000)

    def await_topic_ids(self, topics: Sequence[str]) -> None:
        """Waits until `topic_ids` has all these topics."""
        for pause in backoff():
            self.request_topic_ids(topics)
            if self.topic_ids.keys() >= set(topics):
                break
            self._status.waits("topics", "waiting for the ids of the topics")
            self._process.pause(pause)
        self._status.met("topics")

    def request_topic_ids(self, topics: Sequence[str]) -> None:
        """Updates `topic_ids`. A topic that is deleted makes the service unready."""
        admin = self._admin_client()
        futures = admin.describe_topics(TopicCollection([*topics]), request_timeout=REQUEST_TIMEOUT)
        counts = {}
        for topic, future in futures.items():
            error = future.exception()
            if error is None:
                self._note_id(topic, future.result().topic_id)
                counts[topic] = len(future.result().partitions)
                self._status.met(f"topic {topic}")
            elif isinstance(error, KafkaException) and error.args[0].code() == KafkaError.UNKNOWN_TOPIC_OR_PART:
                self._status.waits(f"topic {topic}", _missing(topic))
        self.partition_counts = counts
        admin.poll(0)

    def request_assignments(self, group: str) -> list[list[tuple[str, int]]]:
        """The partitions of each member of a group. There is no member unless the group is known to be stable."""
        # librdkafka aborts the process if it reaches the coordinator for a request that has timed out, as it would
        # after an outage. So the request has a client of its own, which is destroyed long before that timeout.
        try:
            self._describer = self._create(AdminClient, self._process.config.client())
            future = self._describer.describe_consumer_groups([group], request_timeout=3600)[group]
            found = future.result(2 * REQUEST_TIMEOUT)
        except (KafkaException, ServiceError, FutureTimeoutError):
            return []
        finally:
            self._describer = None
        if found.state != ConsumerGroupState.STABLE:
            return []
        return [[(it.topic, it.partition) for it in member.assignment.topic_partitions] for member in found.members]

    def _note_id(self, topic: str, uuid: Any) -> None:
        """A broker with stale metadata may report an old id again."""
        halves = (uuid.get_most_significant_bits(), uuid.get_least_significant_bits())
        topic_id = struct.pack(">qq", *halves) if any(halves) else b""
        if (topic, topic_id) not in self._seen_ids and (topic_id or topic not in self.topic_ids):
            self._seen_ids.add((topic, topic_id))
            self.topic_ids[topic] = topic_id

    def _partitions(self, topic: str) -> list[int] | str:
        """The partitions of a topic, or why it cannot be used."""
        try:
            metadata = self._request_metadata(topic)
        except KafkaException as error:
            # A failed login makes the request time out; its reason arrives as an error of the client.
            self._admin_client().poll(0)
            return f"no broker responded: {self._login_failure or reason_of(error)}"
        self._admin_client().poll(0)
        self.brokers = max(len(metadata.brokers), 1)
        self.id, found = metadata.cluster_id, metadata.topics.get(topic)
        if found is not None and found.error is not None and found.error.code() != KafkaError.UNKNOWN_TOPIC_OR_PART:
            return f"topic `{topic}` cannot be used: {found.error.str()}"
        return [*found.partitions] if found is not None and found.partitions else _missing(topic)

    def _request_metadata(self, topic: str) -> Any:
        """Waits for a connection in short steps, so that a service without brokers closes at once."""
        deadline = time.monotonic() + REQUEST_TIMEOUT
        while True:
            try:
                return self._admin_client().list_topics(topic, timeout=_CONNECT_STEP)
            except KafkaException as error:
                if error.args[0].code() == KafkaError._TIMED_OUT:
                    return self._admin_client().list_topics(topic, timeout=REQUEST_TIMEOUT)
                if time.monotonic() > deadline or self._process.stopping.wait(0.01):
                    raise

    def _admin_client(self) -> AdminClient:
        if self._admins is None:
            self._admins = self.clients(AdminClient, self._process.config.client())
        if self._admin is None:
            self._admin = self._admins.create()
        elif (renewed := self._admins.renewed()) is not None:
            self._admin = renewed
        return self._admin

    def close_admin(self) -> None:
        """Releases the client for metadata, whose events would otherwise pile up."""
        self._admin = None

    def note_error(self, error: KafkaError) -> None:
        reason, code = error.str(), error.code()
        if code in _LOGIN_ERRORS or code in _NETWORK_ERRORS:
            self._failed_at = time.monotonic()
        if error.fatal() or code == KafkaError._FATAL:
            self._process.fail(ServiceError(f"the Kafka client reported a fatal error: {reason}"))
        elif code in _LOGIN_ERRORS or " alert " in reason:
            # Every client repeats this every second: `ssl://host:9093/1: CAUSE (after 3ms in state UP)`.
            cause = (reason.partition(": ")[2] if "://" in reason.partition(": ")[0] else reason).split(" (after ")[0]
            if cause != self._login_failure:
                _kafka.warning("%s", reason)
            self._login_failure, self._status.last_error = cause, reason
        elif code in _NETWORK_ERRORS:
            _kafka.debug("%s", reason)
        elif reason != self._status.last_error:
            _kafka.warning("%s", reason)
            self._status.last_error = reason

    def _note_brokers(self, statistics: dict[str, Any]) -> None:
        """A client connects only to the brokers that it needs, so an outage requires that no client is connected."""
        if any(broker["state"] == "UP" for broker in statistics["brokers"].values()):
            self._connected_at, self._login_failure = time.monotonic(), None
            self._status.met("brokers")
        elif time.monotonic() - self._connected_at > 5:
            self._failed_at = time.monotonic()
            self._status.waits("brokers", _NO_BROKER)

    def _await_token(self) -> None:
        """`confluent_kafka` cannot create a client without its first token."""
        source = self._process.config.tokens
        pauses = backoff()
        while source is not None:
            try:
                source.current()
                break
            except OSError as error:
                self._status.waits("token", str(error))
            self._process.pause(next(pauses))
        self._status.met("token")


def reason_of(error: BaseException) -> str:
    cause = error.args[0] if error.args else None
    return cause.str() if isinstance(cause, KafkaError) else str(error)


def _missing(topic: str) -> str:
    return f"topic `{topic}` does not exist on the cluster; `topology apply` creates it"
