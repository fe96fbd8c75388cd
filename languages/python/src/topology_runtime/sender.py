"""Hands encoded records to a Kafka producer, and serves its delivery reports."""

import threading
import time
from collections.abc import Callable, Container, Mapping, Sequence
from typing import Any, Protocol, TypeAlias

from confluent_kafka import KafkaError, KafkaException

from .errors import RefusedError, SendError, ServiceError
from .message import HeaderList, Headers, Record, header_list
from .process import FLUSH_TIMEOUT, Process
from .schema import from_numpy
from .topic import Binding

Report: TypeAlias = Callable[[KafkaError | None, Record], None]
Outgoing: TypeAlias = tuple[str, bytes | None, bytes | None, int, int | None, HeaderList | None]
"""A topic on the cluster, key, value, partition (-1 for that of the key), timestamp and headers."""

_UNCONFIRMED = KafkaError(KafkaError._INCONSISTENT, "the broker acknowledged only a later batch, so it may be lost")
"""A success without an offset is one that librdkafka has inferred, which `first_batch` shows to be unsound."""

_BATCH_OVERHEAD = 128
_HEADER_OVERHEAD = 10
_REFUSALS = (KafkaError.MSG_SIZE_TOO_LARGE, KafkaError.INVALID_RECORD, KafkaError.INVALID_TIMESTAMP)


class Client(Protocol):
    """The part of `confluent_kafka.Producer` that services use."""

    @property
    def produce(self) -> Callable[..., None]: ...

    def poll(self, timeout: float) -> int: ...

    def flush(self, timeout: float) -> int: ...

    def __len__(self) -> int: ...


class ClosedClient:
    def produce(self, *_: object) -> None:
        raise SendError("the service is closed")

    def poll(self, timeout: float) -> int:
        return 0

    flush = poll

    def __len__(self) -> int:
        return 0


class Target:
    """A topic that the service writes."""

    def __init__(self, binding: Binding[Any, Any]) -> None:
        self._name, self._key, self._value = binding.name, binding.keys.encode, binding.values.encode
        self._limit = binding.topic.max_message_bytes - _BATCH_OVERHEAD
        self._headers = binding.headers
        self.constant_names = frozenset(name for headers in binding.topic.headers for name in headers)

    def prepare(
        self,
        key: Any,
        value: Any,
        headers: Headers | None,
        timestamp: int | None,
        partition: int | None,
        replaced: Container[str] = (),
    ) -> Outgoing:
        """Encodes a record. It gets the topic's constant headers, except for those that are `replaced`."""
        given, key, value = value, self._key(key), self._value(value)
        size, pairs = len(key or b"") + len(value or b""), None
        if self.constant_names:
            headers = [it for it in self._headers(given) if it[0] not in replaced] + header_list(headers or ())
        if headers is not None:
            pairs = header_list(headers)
            size += _size_of(pairs)
        if size > self._limit:
            raise _too_large(self._name, size)
        if timestamp is not None and (type(timestamp) is not int or not 0 < timestamp < 2**63):
            timestamp = _converted(timestamp, range(1, 2**63), "a timestamp in Unix milliseconds after 1970")
        if partition is not None and (type(partition) is not int or not 0 <= partition < 2**31):
            partition = _converted(partition, range(2**31), "the number of a partition")
        return self._name, key, value, -1 if partition is None else partition, timestamp, pairs


class Sender:
    """The producer of a service. `limits` has the `max.message.bytes` of each topic."""

    def __init__(self, process: Process, client: Client, limits: Mapping[str, int]) -> None:
        self._process, self._client, self._limits = process, client, limits
        self._produce = client.produce
        self.is_pipelined = False
        self._lock = threading.Lock()
        self._served_at = 0.0
        process.metrics.produced.update(dict.fromkeys(limits, 0))

    def send(self, record: Outgoing, report: Report, timestamp: int = 0, inherited: HeaderList | None = None) -> None:
        """Queues a record, and waits while the queue is full. Its own timestamp takes precedence."""
        topic, key, value, partition, own_timestamp, headers = record
        if inherited:
            headers = inherited + headers if headers else inherited
        while True:
            try:
                return self._produce(topic, value, key, partition, report, None, own_timestamp or timestamp, headers)
            except BufferError:
                self._check_shutdown(topic)
                self.serve(0.05)
            except KafkaException as error:
                raise failure_of(self._process, topic, error.args[0], partition) from None

    def send_alone(self, record: Outgoing, timestamp: int, inherited: HeaderList | None) -> None:
        """Writes a record in a batch of its own, and raises its failure. No other thread may send meanwhile."""
        topic, reports = record[0], list[tuple[KafkaError | None, Record]]()
        while len(self._client):
            self._flush(topic)
        self.send(record, lambda *report: reports.append(report), timestamp, inherited)
        while not reports:
            self._flush(topic)
        if reports[0][0] is not None:
            raise reported_failure(self._process, *reports[0], record[3])
        self._process.metrics.produced[topic] += 1

    def _flush(self, topic: str) -> None:
        self._check_shutdown(topic)
        self.flush(0.05)

    def flush(self, timeout: float) -> None:
        """Serves reports until none is pending. Meanwhile, no record waits for `linger.ms`."""
        with self._lock:
            self._client.flush(timeout)

    def _check_shutdown(self, topic: str) -> None:
        if time.monotonic() > self._process.stopping_since + FLUSH_TIMEOUT:
            raise SendError(f"the service stopped before topic `{topic}` accepted the record") from None

    def check_size(self, record: Outgoing) -> None:
        topic, key, value, _, _, headers = record
        size = len(key or b"") + len(value or b"") + _size_of(headers or ())
        if size > self._limits[topic] - _BATCH_OVERHEAD:
            raise _too_large(topic, size)

    def failure(self, error: KafkaError | None, record: Record) -> SendError:
        return reported_failure(self._process, error, record)

    def serve(self, timeout: float = 0.0) -> None:
        """Calls the reports that have arrived. Only one thread does so at a time."""
        if self._lock.acquire(timeout=timeout):
            try:
                self._client.poll(timeout)
            finally:
                self._served_at = time.monotonic()
                self._lock.release()

    def serve_if_neglected(self) -> None:
        """For threads beside the one that sends: each report takes the GIL, which a busy thread yields only slowly."""
        if time.monotonic() - self._served_at > 0.1:
            self.serve()

    def flush_for_shutdown(self) -> None:
        """Waits for all acknowledgements, and fails the service if they do not arrive in time."""
        while len(self._client) and time.monotonic() < self._process.stopping_since + FLUSH_TIMEOUT:
            self.serve(0.05)
        self.serve()
        if pending := len(self._client):
            self._process.fail(ServiceError(f"{pending} records were not acknowledged in time and may be lost"))

    def close(self) -> None:
        """Destroys the client, which in older versions has no method for that."""
        self._client = ClosedClient()
        self._produce = self._client.produce

    def __len__(self) -> int:
        return len(self._client)


def reported_failure(process: Process, error: KafkaError | None, record: Record, partition: int = -1) -> SendError:
    """As `failure_of`, for a delivery report. Only a record that the client itself has failed carries its error."""
    if record.error() is not None:
        process.failed_writes[record.topic(), record.partition()] += 1
    return failure_of(process, record.topic(), _UNCONFIRMED if error is None else error, partition)


def failure_of(process: Process, topic: str | None, error: KafkaError, partition: int = -1) -> SendError:
    """Counts a record that was not written, and describes why."""
    process.metrics.unproduced[topic] += 1
    if error.code() in _REFUSALS:
        return RefusedError(f"topic `{topic}` did not accept the record: {error.str()}")
    if error.code() == KafkaError._MSG_TIMED_OUT:
        return SendError(f"topic `{topic}` did not acknowledge the record in time: {error.str()}")
    if error.code() == KafkaError._UNKNOWN_PARTITION and partition >= 0:
        return SendError(f"topic `{topic}` has no partition {partition}")
    return SendError(f"cannot write to topic `{topic}`: {error.str()}")


def _converted(value: object, allowed: range, expected: str) -> int:
    number = from_numpy(value)
    if type(number) is not int or number not in allowed:
        raise ValueError(f"expected {expected}, found {value!r}")
    return number


def _size_of(headers: Sequence[tuple[str, bytes | None]]) -> int:
    return sum(len(name.encode()) + len(value or b"") + _HEADER_OVERHEAD for name, value in headers)


def _too_large(topic: str, size: int) -> RefusedError:
    return RefusedError(f"topic `{topic}` did not accept the record: {size} bytes exceed its `max.message.bytes`")
