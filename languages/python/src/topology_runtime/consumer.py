"""Runs a consumer as a process.

Delivery is at least once, and in order for each partition. An offset is committed only after the handler has returned
and all its output is acknowledged.
"""

from collections.abc import Callable
from typing import NoReturn

import confluent_kafka

from . import process as processes
from .cluster import Cluster
from .group import Member
from .process import Process
from .processor import Handlers
from .sender import Sender
from .service import ConsumerService
from .workers import worker_for


def run(service: ConsumerService, handlers: Handlers) -> NoReturn:
    """Runs until the process is asked to stop (exit code 0), or a failure stops it (exit code 1)."""

    def start(process: Process) -> Callable[[], None]:
        cluster, worker = Cluster(process), worker_for(process, service, handlers)
        processor, member = worker.processor, Member(process, service, cluster, worker)
        if limits := processor.limits():
            # The producer waits out an outage of any length, and the input of its records is in memory too.
            own = {"message.timeout.ms": 0, "queue.buffering.max.messages": 20_000}
            properties = process.config.producer(limits.values()) | own | process.config.overrides
            processor.sender = Sender(process, cluster.client(confluent_kafka.Producer, properties), limits)
        cluster.look_up(processor.inputs, is_required=False)
        cluster.look_up(processor.outputs, is_required=True)
        member.join(cluster.await_topics([*processor.routes, *limits]))
        process.started()
        return worker.run

    processes.run(service, start)
