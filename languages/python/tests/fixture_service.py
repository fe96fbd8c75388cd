"""The consumer that `test_process.py` runs: `fixture_service.py NAME [CONCURRENCY]`. Keys say what handlers do."""

import asyncio
import sys
import time
from typing import Any

import confluent_kafka
from confluent_kafka import KafkaError, Uuid

from topology_runtime import Context, Message, Topic, consumer, group, process, workers
from topology_runtime.cluster import Cluster
from topology_runtime.output import BaseOutput
from topology_runtime.processor import Handlers
from topology_runtime.service import ConsumerService

NAME, CONCURRENCY = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else None
SOURCE, SINK = (Topic[str, str](f"{NAME}-{side}", "string", "string") for side in ("in", "out"))


class Refusing(confluent_kafka.Producer):
    """Reports the key `refused` as a broker would, together with all records that are queued when it is."""

    queued: list[bytes]

    def produce(self, topic: str, value: bytes, key: bytes, partition: int, report: Any, *rest: Any) -> None:  # type: ignore[override]
        def reported(error: KafkaError | None, record: confluent_kafka.Message) -> None:
            report(KafkaError(KafkaError.INVALID_TIMESTAMP) if b"refused" in batch else error, record)

        batch = self.queued = self.queued if len(self) and hasattr(self, "queued") else []
        batch.append(key)
        super().produce(topic, value, key, partition, reported, *rest)


def request_topic_ids(self: Cluster, topics: Any) -> None:
    """The mock cluster has no controller to describe topics."""
    for topic in topics:
        self._note_id(topic, Uuid(-1, 7))


def handle(message: Message[str, str], context: Context, output: BaseOutput) -> None:
    if message.key == "hang":
        time.sleep(600)
    if message.key == "flaky" and context.attempt == 1:
        raise asyncio.CancelledError
    if message.key == "fail":
        raise OSError("down")
    output._send(SINK, message.key, message.value, None, None, None)


async def handle_later(message: Message[str, str], *others: Any) -> None:
    await asyncio.sleep(600 if message.key == "hang" else message.offset % 3 / 100)
    handle(message, *others)


if __name__ == "__main__":
    for module in (group, process, workers):
        vars(module)["WORK_TIMEOUT"] = 0.5
    vars(confluent_kafka)["Producer"] = Refusing
    Cluster.request_topic_ids = request_topic_ids  # type: ignore[method-assign]
    service = ConsumerService(
        topology="test",
        name=NAME,
        group=NAME,
        reads=[SOURCE],
        writes=[SINK],
        retries=1,
        backoff=(0.01, 0.01),
        concurrency=CONCURRENCY,
    )
    consumer.run(service, Handlers(None, [handle_later if CONCURRENCY else handle], BaseOutput))
