"""Runs a consumer, inside an application or as a process.

Delivery is at least once, and in order for each partition. An offset is committed only after the handler has returned
and all its output is acknowledged.
"""

from collections.abc import Callable
from typing import NoReturn

from . import forks, tuning
from . import process as processes
from .cluster import Cluster
from .config import Config
from .first_batch import GatedProducer
from .group import Member
from .loop_sender import UNLIMITED, LoopSender
from .partitioner import PartitioningProducer
from .process import Process
from .processor import Handlers
from .running import RunningService, running_loop
from .sender import Sender
from .service import ConsumerService
from .workers import worker_for


def start(service: ConsumerService, handlers: Handlers, config: Config | None = None) -> RunningService:
    """Returns at once. Coroutine functions run on the caller's event loop, if it has one."""
    process = Process(service, config or Config.from_env())
    process.loop = running_loop() if service.concurrency else None
    consumer = _Consumer(process, service, handlers)
    running = RunningService(process)
    process.spawn("service", consumer.supervise)
    return running


def run(service: ConsumerService, handlers: Handlers) -> NoReturn:
    """Runs until the process is asked to stop (exit code 0), or a failure stops it (exit code 1)."""
    processes.run(service, lambda process: _Consumer(process, service, handlers).connect())


class _Consumer:
    """The clients and the worker of a consumer."""

    def __init__(self, process: Process, service: ConsumerService, handlers: Handlers) -> None:
        self._process = process
        self._service = service
        self._cluster = Cluster(process)
        self._worker = worker_for(process, service, handlers)
        self._member: Member | None = None
        forks.protect(self)

    def connect(self) -> Callable[[], None]:
        """Waits for the cluster, and starts the member of the group. The result runs the handlers."""
        process = self._process
        cluster = self._cluster
        processor = self._worker.processor
        limits = processor.limits()
        cluster.connect()
        cluster.look_up(processor.inputs, is_required=False)
        cluster.look_up(processor.outputs, is_required=True)
        cluster.await_topics([*processor.routes, *limits])
        cluster.measure_round_trip()
        self._member = Member(process, self._service, cluster, self._worker)
        if limits:
            processor.sender = self._create_sender(limits)
        self._member.join()
        process.started()
        return self._work

    def supervise(self) -> None:
        """The life of an embedded consumer. Its clients are released even if a handler never returns."""
        process = self._process
        if process.guard(self.connect):
            process.spawn("handlers", self._work)
            process.is_closed.wait()
            process.join("topics")
        elif self._member is not None:
            process.guard(self._member.close_unjoined)
        try:
            self._cluster.close_admin()
            if self._worker.processor.sender is not None:
                self._worker.processor.sender.close()
        finally:
            process.is_closed.set()

    def _work(self) -> None:
        self._process.guard(self._worker.run)
        self._process.stop()
        self._process.has_returned.set()

    def _create_sender(self, limits: dict[str, int]) -> Sender:
        process = self._process
        config = process.config
        # The producer waits out an outage of any length, and the input of its records is in memory too.
        own = {"message.timeout.ms": 0, "queue.buffering.max.messages": 20_000}
        own |= tuning.pipelining(self._cluster.round_trip, config.overrides)
        written = [*self._service.writes, *filter(None, [self._service.declared_dead_letters])]
        properties = config.producer(limits.values()) | config.compression(written) | own | config.overrides
        effective = properties if process.loop is None else properties | UNLIMITED
        client = self._cluster.producer(effective)
        crc32 = [config.topic_prefix(it.name) + it.name for it in written if it.partitioner == "crc32"]
        if is_pipelined := tuning.is_pipelined(properties):
            client = GatedProducer(client, self._cluster.partitioners(client, limits, crc32, effective), effective)
        elif crc32:
            client = PartitioningProducer(client, self._cluster.partitioners(client, crc32, crc32, effective))
        sender = LoopSender(process, client, properties, limits) if process.loop else Sender(process, client, limits)
        sender.is_pipelined = is_pipelined
        return sender
