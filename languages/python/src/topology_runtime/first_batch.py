"""Makes several requests in flight safe, by keeping the first batch of each partition alone in flight.

A broker accepts any sequence number from a producer that it does not know yet. If a new leader refuses the first batch
and accepts the second, librdkafka concludes that both were written. It never sends a batch while five records of the
same partition are in flight, so only a smaller first batch needs this module.
"""

import struct
import threading
import time
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache, partial
from typing import Any, NamedTuple

from confluent_kafka import KafkaError, KafkaException

from .message import HeaderList, Record, new_record
from .sender import Report

_SAFE_BATCH = 5
_LINGER_MARGIN = 0.0005
_MAX_HELD_BYTES = 16 << 20
_RECORD_OVERHEAD = 400
_MURMUR = 0x5BD1E995
_MASK = 0xFFFFFFFF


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


@dataclass
class _FirstBatch:
    records: int = 0
    leaves_at: float = 0.0
    is_safe: bool = False
    held: deque[tuple[float, _Call]] = field(default_factory=deque)
    """The records that wait for its report, with the time of their arrival."""


class FirstBatchGate:
    """Passes the records of one topic to a client with these properties, in the order of each partition."""

    def __init__(self, produce: Callable[..., None], partitions: int, properties: Mapping[str, Any]) -> None:
        self.produce: Callable[..., None] = self._produce
        """As that of the client, which replaces it once all partitions are safe."""
        self.held = 0
        self._held_bytes = 0
        self._forward = produce
        self._partitions = partitions
        self._linger = float(properties["linger.ms"]) / 1000 - _LINGER_MARGIN
        self._timeout = int(properties["message.timeout.ms"]) / 1000 or float("inf")
        self._max_size = int(properties["batch.size"]) // _SAFE_BATCH
        self._unsafe = {number: _FirstBatch() for number in range(partitions)}
        self._lock = threading.RLock()

    def release(self) -> None:
        """Passes on the held records whose turn has come. Call it after each poll."""
        if self.held:
            with self._lock:
                for number, batch in [*self._unsafe.items()]:
                    while batch.held and self._release_oldest(batch):
                        self._held_bytes -= batch.held.popleft()[1].size()
                        self.held -= 1
                    self._open_if_safe(number, batch)

    def close(self) -> None:
        """Breaks the reference cycle, which would keep the client alive."""
        self.produce = self._forward

    def _produce(self, *arguments: Any) -> None:
        key, number = arguments[2:4]
        if number < 0 and key is not None:
            number = murmur2(key) % self._partitions
        elif number < 0:
            number = self._partition_without_key()
            arguments = (*arguments[:3], number, *arguments[4:])
        if (batch := self._unsafe.get(number)) is None:
            return self._forward(*arguments)
        call = _Call(*arguments)
        with self._lock:
            if not batch.held and self._admit(batch, call):
                return self._open_if_safe(number, batch)
            if self._held_bytes > _MAX_HELD_BYTES:
                raise BufferError
            self.held += 1
            self._held_bytes += call.size()
            return batch.held.append((time.monotonic(), call))

    def _partition_without_key(self) -> int:
        """Changes every 10 ms, as librdkafka's choice does, and avoids a partition whose records would wait."""
        now = time.monotonic()
        for step in range(self._partitions + 1):
            number = (int(now * 100) + step) % self._partitions
            batch = self._unsafe.get(number)
            if batch is None or not batch.records or now < batch.leaves_at:
                break
        return number

    def _admit(self, batch: _FirstBatch, call: _Call) -> bool:
        if batch.is_safe:
            self._forward(*call)
            return True
        now = time.monotonic()
        is_small = call.size() <= self._max_size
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
        call.report(error, new_record((call.topic, call.partition, -1), None, None, None, []))
        return True

    def _open_if_safe(self, number: int, batch: _FirstBatch) -> None:
        if batch.is_safe and not batch.held:
            self._unsafe.pop(number, None)
            if not self._unsafe:
                self.produce = self._forward


@lru_cache(maxsize=1024)
def murmur2(key: bytes) -> int:
    """The hash that selects the partition of a key. The cache is for topics whose few keys leave a partition unused."""
    words = len(key) // 4
    state: int = 0x9747B28C ^ len(key)
    for word in struct.unpack_from(f"<{words}I", key):
        mixed = word * _MURMUR & _MASK
        state = (state * _MURMUR ^ (mixed ^ mixed >> 24) * _MURMUR) & _MASK
    if tail := key[words * 4 :]:
        state = (state ^ int.from_bytes(tail, "little")) * _MURMUR & _MASK
    state = (state ^ state >> 13) * _MURMUR & _MASK
    return (state ^ state >> 15) & 0x7FFFFFFF
