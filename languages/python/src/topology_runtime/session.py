"""The client of a producer in one operating-system process, and the threads that connect, poll and close it."""

import encodings.idna  # noqa: F401 (a fork during the lazy import would leave the child with its lock)
import os
import threading
import time
from asyncio import _get_running_loop, current_task
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from confluent_kafka import KafkaException

from . import forks, tuning
from .cluster import Cluster
from .delivery import Delivery, DeliveryTracker, Receipt
from .errors import SendError, ServiceError, describe
from .first_batch import FirstBatchGate
from .losses import Closing
from .partitioner import PartitioningProducer
from .process import FLUSH_TIMEOUT, WORK_TIMEOUT, Process
from .sender import Client, Outgoing, Report, Sender, failure_of
from .topic import Binding

POLL_INTERVAL = 0.05

_SERVE_EVERY = 500
_CONNECT_GRACE = 2.0
"""How long after the start of a connection attempt a fork waits for its end."""

_connecting: set["Session"] = set()


class Session:
    """No method blocks for a record: a full queue raises `BufferError`, and the caller chooses how to wait."""

    def __init__(self, process: Process, bindings: Sequence[Binding[Any, Any]], max_in_flight: int) -> None:
        self.process = process
        self.pid = os.getpid()
        self.is_open = False
        self.has_schemas = False
        self.startup_ended = threading.Event()
        self._bindings = bindings
        self._limits = {binding.name: binding.topic.max_message_bytes for binding in bindings}
        self._properties = process.config.producer(self._limits.values())
        self._properties |= process.config.compression(binding.topic for binding in bindings)
        if tuning.IN_FLIGHT not in process.config.overrides:
            self._properties[tuning.IN_FLIGHT] = max_in_flight
        self.tracker = DeliveryTracker(process)
        self.losses = self.tracker.losses
        self._is_distant = False
        """If so, a flush can end a first batch at any time, so that batch has only one record."""
        self._lingers = False
        """Whether `linger.ms` was raised, so that a caller who waits needs a flush."""
        self._sender: Sender | None = None
        self._routes: dict[str, Callable[..., None]] = {}
        self._gates: list[FirstBatchGate] = []
        self._created_at = time.monotonic()
        self._finish: Closing | None = None
        """Set once the application has begun to close the producer."""
        self._is_closing = False
        self._lock = threading.Lock()
        self._wakeup = threading.Event()
        process.log_unwritten = self._log_unwritten
        forks.protect(self)

    def start(self) -> None:
        """Connects in the background."""
        self.process.spawn("producer", self._supervise)
        _connecting.add(self)
        self.process.spawn("startup", self._connect)

    def connect(self) -> None:
        """Connects on this thread."""
        try:
            self._connect()
        except BaseException:
            self._drop_client()
            raise
        self.process.spawn("producer", self._supervise)

    def attach(self, client: Client) -> None:
        """Uses a client in memory, which reports at once and so needs no thread."""
        self._routes = dict.fromkeys(self._limits, client.produce)
        self._sender = Sender(self.process, client, self._limits)
        self.is_open = True
        self.startup_ended.set()
        self.process.status.met("start")
        self.process.is_closed.set()

    def finish(self) -> None:
        """Begins to close, without waiting for the function of a service to return."""
        self._finish = self._finish or self.losses.begin_close()
        self.process.stop()
        self.is_open = False
        self.wake()

    def wake(self) -> None:
        """Makes the thread serve the reports now."""
        if not self._wakeup.is_set():
            self._wakeup.set()

    def queue(self, record: Outgoing, receipt: Receipt[Delivery] | None = None) -> bool:
        """Hands a record to the client. Returns whether the caller should `serve` the reports now."""
        topic, key, value, partition, timestamp, headers = record
        if self.losses.unreported and self.process.mode == "run":
            self.losses.raise_unreported()
        tracker = self.tracker
        generation = tracker.current
        generation.accepted += 1
        if receipt is not None:
            report: Report = partial(generation.report_sent, receipt)
        else:
            # Recognizing the caller of the thread's last record costs a fraction of finding the current one.
            try:
                last, loop, caller, report = tracker.thread.last
            except AttributeError:
                last = None
            if last is not generation or (
                _get_running_loop() if loop is None else (current_task(loop) or loop) is not caller()
            ):
                report = tracker.report_for(generation)
        try:
            if not self.is_open:
                raise self.refusal()
            self._routes[topic](topic, value, key, partition, report, None, timestamp or 0, headers)
        except (BufferError, KafkaException, SendError, ValueError) as error:
            generation.accepted -= 1
            if isinstance(error, KafkaException):
                raise failure_of(self.process, topic, error.args[0], partition) from None
            raise
        if generation is not tracker.current:
            tracker.reopen(generation)
        if self._is_closing:
            raise SendError("the producer was closed during the call, so the record may be lost")
        return not generation.accepted % _SERVE_EVERY

    def send(self, record: Outgoing) -> Receipt[Delivery]:
        receipt: Receipt[Delivery] = Receipt()
        self.tracker.receipts.add(receipt)
        try:
            self.queue(record, receipt)
        except BaseException:
            self.tracker.receipts.discard(receipt)
            raise
        self.wake()
        return receipt

    def flush(self) -> Receipt[None]:
        """Call it, and wait for its result, inside `losses.flush`."""
        receipt = self.tracker.begin_flush()
        if self._is_closing:
            raise self.refusal()
        self.tracker.end_flushes(self._pending)
        self.wake()
        return receipt

    def serve(self, timeout: float = 0.0) -> None:
        if (sender := self._sender) is not None:
            sender.serve(timeout)
        self._follow_reports()

    def refusal(self) -> SendError:
        """Why the session is not open."""
        process = self.process
        if process.error is not None:
            return SendError(f"producer `{process.service.name}` has failed: {describe(process.error)}")
        if process.stopping.is_set():
            return SendError("the producer is closed")
        problem = f"producer `{process.service.name}` did not connect in time, so the record was not sent"
        return SendError(f"{problem}: {self.obstacles()}\n  help: it keeps connecting; send the record again later")

    def obstacles(self) -> str:
        """What the startup is waiting for."""
        reasons = "; ".join(self.process.status.reasons()[1:]) or "no response yet"
        return f"{reasons} (brokers: {self._properties['bootstrap.servers']})"

    def _connect(self) -> None:
        cluster = Cluster(self.process)
        try:
            client = cluster.producer(self._properties)
            if not self._adopt(client):
                return
            if not self.has_schemas:
                cluster.look_up(self._bindings, is_required=True)
                self.has_schemas = True
            cluster.await_topics([*self._limits])
            if not tuning.is_pipelined(self._properties):
                cluster.measure_round_trip()
            if changes := tuning.pipelining(cluster.round_trip, self.process.config.overrides):
                self._properties |= changes
                self._is_distant = True
                self._lingers = "linger.ms" in changes
                client = cluster.producer(self._properties)
                self._adopt(client)
            self._open(client, cluster)
        finally:
            cluster.close_admin()
            _connecting.discard(self)

    def _adopt(self, client: Client) -> bool:
        """Makes this the client that is served, unless the session is closing."""
        with self._lock:
            if not self._is_closing:
                self._sender = Sender(self.process, client, self._limits)
            return not self._is_closing

    def _open(self, client: Client, cluster: Cluster) -> None:
        with self._lock:
            if self._is_closing:
                return
            self._routes = dict.fromkeys(self._limits, client.produce)
            self.tracker.is_pipelined = tuning.is_pipelined(self._properties)
            crc32 = [binding.name for binding in self._bindings if binding.topic.partitioner == "crc32"]
            if self.tracker.is_pipelined:
                properties = self._properties | ({"linger.ms": 0} if self._is_distant else {})
                partitioners = cluster.partitioners(client, self._limits, crc32, properties)
                self._gates = [FirstBatchGate(client.produce, it, properties) for it in partitioners.values()]
                self._routes = {topic: gate.produce for topic, gate in zip(partitioners, self._gates, strict=True)}
            elif crc32:
                partitioners = cluster.partitioners(client, crc32, crc32, self._properties)
                self._routes |= dict.fromkeys(crc32, PartitioningProducer(client, partitioners).produce)
            self.is_open = True
        self.process.started()
        self.startup_ended.set()

    def _supervise(self) -> None:
        try:
            # A greenlet of gevent survives a fork.
            while self.pid == os.getpid() and not self._has_ended():
                self._poll()
        except BaseException as error:
            self.process.fail(error)
        if self.pid == os.getpid():
            self._close()

    def _has_ended(self) -> bool:
        process = self.process
        is_overdue = time.monotonic() > process.stopping_since + WORK_TIMEOUT
        is_finished = self._finish is not None
        return process.stopping.is_set() and (is_finished or process.has_returned.is_set() or is_overdue)

    def _poll(self) -> None:
        """Blocks in the client only while a caller or a record waits for a report."""
        self._wakeup.clear()
        if self.tracker.receipts or self.tracker.flushing or any(gate.held for gate in self._gates):
            if self._lingers and self._sender is not None:
                self._sender.flush(POLL_INTERVAL)
            self.serve(0 if self._lingers else POLL_INTERVAL)
            # Under gevent, the callers run only if this thread yields.
            time.sleep(0)
            return
        is_woken = self._wakeup.wait(POLL_INTERVAL)
        if self._sender is None or self.pid != os.getpid():
            return
        if is_woken:
            self.serve()
        else:
            self._sender.serve_if_neglected()
            self._follow_reports()

    def _follow_reports(self) -> None:
        for gate in self._gates:
            gate.release()
        self.losses.log()
        if self.tracker.flushing:
            self.tracker.end_flushes(self._pending)

    def _pending(self) -> int:
        return sum(gate.held for gate in self._gates) + len(self._sender or ())

    def _close(self) -> None:
        with self._lock:
            self._is_closing = True
            self.is_open = False
        self.startup_ended.set()
        try:
            self._drain()
        except SendError as error:
            self.process.fail(ServiceError(str(error)))
        except BaseException as error:
            self.process.fail(error)
        self._log_unwritten()
        self.tracker.abort("the producer was closed before the brokers acknowledged the record, which may be lost")
        self._drop_client()
        self.process.is_closed.set()

    def _drain(self) -> None:
        closing = self._finish or self.losses.begin_close()
        while (pending := self._pending()) and time.monotonic() < self.process.stopping_since + FLUSH_TIMEOUT:
            self.serve(POLL_INTERVAL)
        self.serve()
        if pending and (pending := self._pending()):
            raise SendError(f"{pending} records were not acknowledged in time and may be lost")
        self.losses.end_close(closing)

    def _log_unwritten(self) -> None:
        self.losses.log_total(min(self.tracker.unacknowledged(), self._pending()))

    def _drop_client(self) -> None:
        for gate in self._gates:
            gate.close()
        self._routes = {}
        self._gates = []
        if self._sender is not None:
            self._sender.close()

    def _await_startup(self) -> None:
        while self in _connecting and time.monotonic() < self._created_at + _CONNECT_GRACE:
            time.sleep(0.005)


def _before_fork() -> None:
    """A thread that connects takes locks in OpenSSL and the resolver, which nothing would release in the child."""
    for session in _connecting.copy():
        session._await_startup()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_child=_connecting.clear)
