"""Makes several requests in flight safe, by keeping the first batch of each partition alone in flight.

A broker accepts any sequence number from a producer that it does not know yet. If a new leader refuses the first batch
and accepts the second, librdkafka concludes that both were written. It never sends a batch while five records of the
same partition are in flight, so only a smaller first batch needs this module.

The client gets every record with its partition, so it cannot write to an added partition that the gate has not seen.
"""

import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from confluent_kafka import KafkaError, KafkaException

from .message import HeaderList, Record, new_record
from .partitioner import Partitioner
from .sender import Client, ClosedClient, Report

_SAFE_BATCH = 5
_LINGER_MARGIN = 0.0005
_RECORD_OVERHEAD = 400
_PRODUCER_STATE_LIFETIME = 300.0
"""How long a broker is trusted to remember a producer. Kafka's `producer.id.expiration.ms` defaults to a day."""


class _Call(NamedTuple):
    """The arguments of `confluent_kafka.Producer.produce`."""

    topic: str
    value: bytes | None
    key: bytes | None
    partition: int
    report: Report
    on_delivery: None
    timestamp: int
    headers: HeaderList | None

    def size(self) -> int:
        headers = sum(len(value or b"") for _, value in self.headers) if self.headers else 0
        return len(self.key or b"") + len(self.value or b"") + headers + _RECORD_OVERHEAD

    def fail(self, error: KafkaError) -> None:
        self.report(error, new_record((self.topic, self.partition, -1), None, None, None, []))


@dataclass
class _FirstBatch:
    records: int = 0
    leaves_at: float = 0.0
    is_safe: bool = False
    held: deque[tuple[float, _Call]] = field(default_factory=deque)
    """The records that wait for its report, with the time of their arrival."""


class FirstBatchGate:
    """Passes the records of one topic to a client with these properties, in the order of each partition."""

    def __init__(self, produce: Callable[..., None], partitioner: Partitioner, properties: Mapping[str, Any]) -> None:
        self.held = 0
        self._held_bytes = 0
        self._max_held_bytes = int(properties["queue.buffering.max.kbytes"]) * 1024 // 2
        self._forward = produce
        self._partition = partitioner.partition
        self._linger = float(properties["linger.ms"]) / 1000 - _LINGER_MARGIN
        self._timeout = int(properties["message.timeout.ms"]) / 1000 or float("inf")
        self._batch_size = int(properties["batch.size"])
        self._safe: set[int] = set()
        self._safe_since = time.monotonic()
        self._unsafe: defaultdict[int, _FirstBatch] = defaultdict(_FirstBatch)
        self._lock = threading.RLock()

    def produce(self, topic: str, value: bytes | None, key: bytes | None, number: int, *others: Any) -> None:
        """As that of the client."""
        if number < 0:
            number = self._partition(key)
        if number in self._safe:
            return self._forward(topic, value, key, number, *others)
        call = _Call(topic, value, key, number, *others)
        with self._lock:
            if number in self._safe:
                return self._forward(*call)
            batch = self._unsafe[number]
            if not batch.held and self._admit(batch, call):
                return self._open_if_safe(number, batch)
            if self._held_bytes > self._max_held_bytes:
                raise BufferError
            self.held += 1
            self._held_bytes += call.size()
            return batch.held.append((time.monotonic(), call))

    def release(self) -> None:
        """Passes on the held records whose turn has come. Call it after each poll."""
        has_expired = time.monotonic() - self._safe_since > _PRODUCER_STATE_LIFETIME
        if self.held or has_expired:
            with self._lock:
                for number, batch in [*self._unsafe.items()]:
                    while batch.held and self._release_oldest(batch):
                        self._remove_oldest(batch)
                    self._open_if_safe(number, batch)
                if has_expired:
                    self._safe.clear()
                    self._safe_since = time.monotonic()

    def close(self) -> None:
        """Breaks the reference cycle through pending reports, which would keep the client alive."""
        self._forward = ClosedClient().produce

    def _admit(self, batch: _FirstBatch, call: _Call) -> bool:
        if batch.is_safe:
            self._forward(*call)
            return True
        now = time.monotonic()
        is_small = call.size() <= self._batch_size // _SAFE_BATCH
        if not batch.records:
            batch.leaves_at = now + self._linger if is_small else now
        elif now >= batch.leaves_at or not is_small:
            return False
        self._forward(*call[:4], partial(self._report, batch, call.report), *call[5:])
        batch.records += 1
        batch.is_safe = batch.records >= _SAFE_BATCH
        return True

    def _report(self, batch: _FirstBatch, report: Report, error: KafkaError | None, record: Record) -> None:
        with self._lock:
            batch.records -= 1
            batch.is_safe |= error is None
            report(error, record)
            # Held records have their own timeouts.
            if error is not None and error.code() != KafkaError._MSG_TIMED_OUT and not (batch.records or batch.is_safe):
                self._fail_held(batch, error)

    def _fail_held(self, batch: _FirstBatch, error: KafkaError) -> None:
        """Fails the records that would have shared the refused batch, so that they do not take a round trip each."""
        room = self._batch_size
        while batch.held and (room := room - batch.held[0][1].size()) >= 0:
            batch.held[0][1].fail(error)
            self._remove_oldest(batch)

    def _remove_oldest(self, batch: _FirstBatch) -> None:
        self._held_bytes -= batch.held.popleft()[1].size()
        self.held -= 1

    def _release_oldest(self, batch: _FirstBatch) -> bool:
        arrived, call = batch.held[0]
        try:
            if time.monotonic() - arrived < self._timeout:
                return self._admit(batch, call)
            error = KafkaError(KafkaError._MSG_TIMED_OUT)
        except BufferError:
            return False
        except KafkaException as refusal:
            error = refusal.args[0]
        call.fail(error)
        return True

    def _open_if_safe(self, number: int, batch: _FirstBatch) -> None:
        if batch.is_safe and not batch.held:
            self._unsafe.pop(number, None)
            self._safe.add(number)


class GatedProducer:
    """A client with a gate for each topic. It may be flushed, so each first batch has only one record."""

    def __init__(self, client: Client, partitioners: Mapping[str, Partitioner], properties: Mapping[str, Any]) -> None:
        self._client = client
        properties = {**properties, "linger.ms": 0}
        self._gates = {topic: FirstBatchGate(client.produce, it, properties) for topic, it in partitioners.items()}

    def produce(self, *arguments: Any) -> None:
        self._gates[arguments[0]].produce(*arguments)

    def poll(self, timeout: float) -> int:
        served = self._client.poll(timeout)
        for gate in self._gates.values():
            gate.release()
        return served

    def flush(self, timeout: float) -> int:
        self._client.flush(timeout)
        self.poll(0)
        return len(self)

    def __len__(self) -> int:
        return sum(gate.held for gate in self._gates.values()) + len(self._client)

    def __del__(self) -> None:
        for gate in self._gates.values():
            gate.close()
