"""The Python programs of the benchmark: `main.py generated|hand-written produce|consume|process`."""

import io
import json
import os
import signal
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

from bench.events import Order, Region
from bench.runtime import Config, Context, Message
from bench.services import python_consume, python_process, python_produce
from confluent_kafka import Consumer, KafkaException, Producer
from fastavro import parse_schema, schemaless_reader, schemaless_writer

WARM_UP, RECORDS = int(os.environ["WARM_UP"]), int(os.environ["RECORDS"])
MARKS = (WARM_UP, WARM_UP + RECORDS)
NOW = datetime.now(UTC)
CLIENT_DEFAULTS = os.environ["CLIENT_DEFAULTS"] == "true"
# What a client with default settings needs for the guarantees of a generated service.
SERVERS = {"bootstrap.servers": os.environ["TOPOLOGY_BOOTSTRAP_SERVERS"]}
PRODUCER = SERVERS | {"enable.idempotence": True, "partitioner": "murmur2_random"}
CONSUMER = SERVERS | {"enable.auto.commit": False, "auto.offset.reset": "earliest"}


def mark() -> None:
    print("mark", flush=True)


def generated_produce(producer: python_produce.Producer, context: Context) -> None:
    for count in (WARM_UP, RECORDS):
        for number in range(count):
            key = f"order-{number}"
            order = Order(id=key, customer="c7", region=Region.EU, quantity=number % 9, amount=12.5, placed_at=NOW)
            producer.queue_orders(key, order)
        producer.flush()
        mark()
    context.wait(600)


class GeneratedConsume(python_consume.Handler):
    def __init__(self) -> None:
        self.count = 0

    def on_orders(self, message: Message[str, Order], context: Context) -> None:
        self.count += 1
        if self.count in MARKS:
            mark()


class GeneratedProcess(python_process.Handler):
    def __init__(self) -> None:
        self.count = 0

    def on_orders(self, message: Message[str, Order], context: Context, output: python_process.Output) -> None:
        order = message.value
        order.amount *= order.quantity
        output.send_totals(message.key, order)
        self.count += 1
        if self.count in MARKS:
            mark()


class HandWritten:
    """A client with its default settings or those of a generated service, and nothing else of the runtime."""

    def __init__(self) -> None:
        url = os.environ["TOPOLOGY_SCHEMA_REGISTRY_URL"] + "/subjects/orders-value/versions/latest"
        with urllib.request.urlopen(url) as response:
            latest = json.load(response)
        self.schema = parse_schema(json.loads(latest["schema"]))
        self.prefix = b"\0" + latest["id"].to_bytes(4, "big")
        self.config = Config.from_env()
        self.stopping = threading.Event()
        signal.signal(signal.SIGTERM, lambda *_: self.stopping.set())

    def send(self, producer: Producer, topic: str, key: str, order: dict[str, Any]) -> None:
        out = io.BytesIO()
        out.write(self.prefix)
        schemaless_writer(out, self.schema, order)
        while True:
            try:
                producer.produce(topic, out.getvalue(), key)
                return
            except BufferError:
                producer.poll(0.01)

    def producer(self) -> Producer:
        properties = PRODUCER if CLIENT_DEFAULTS else self.config.producer()
        return Producer(properties | {"delivery.report.only.error": True, "on_delivery": fail})

    def produce(self) -> None:
        producer = self.producer()
        for count in (WARM_UP, RECORDS):
            for number in range(count):
                key = f"order-{number}"
                order = {
                    "id": key,
                    "customer": "c7",
                    "region": "EU",
                    "quantity": number % 9,
                    "amount": 12.5,
                    "note": None,
                    "placed_at": NOW,
                }
                self.send(producer, "orders", key, order)
            producer.flush()
            mark()
        self.stopping.wait()

    def consume(self, workload: str) -> None:
        group = f"bench-python-{workload}"
        consumer = Consumer(CONSUMER | {"group.id": group} if CLIENT_DEFAULTS else self.config.consumer(group))
        consumer.subscribe(["orders"])
        producer = self.producer() if workload == "process" else None
        count = 0
        next_commit = time.monotonic()
        while not self.stopping.is_set():
            records = consumer.consume(5000, 0.1)
            for record in records:
                key, value = record.key(), record.value()
                if record.error() or key is None or value is None or value[:5] != self.prefix:
                    raise KafkaException(record.error())
                name = key.decode()
                order: Any = schemaless_reader(io.BytesIO(value[5:]), self.schema, None)
                if producer is not None:
                    order["amount"] *= order["quantity"]
                    self.send(producer, "totals", name, order)
                count += 1
                if count in MARKS:
                    mark()
            if records and time.monotonic() > next_commit:
                if producer is not None:
                    producer.flush()
                consumer.commit()
                next_commit = time.monotonic() + 1
        consumer.close()


def fail(error: object, _: object) -> None:
    raise KafkaException(error)


PROGRAMS: dict[str, Callable[[], object]] = {
    "generated produce": lambda: python_produce.run(generated_produce),
    "generated consume": lambda: python_consume.run(GeneratedConsume()),
    "generated process": lambda: python_process.run(GeneratedProcess()),
    "hand-written produce": lambda: HandWritten().produce(),
    "hand-written consume": lambda: HandWritten().consume("consume"),
    "hand-written process": lambda: HandWritten().consume("process"),
}

if __name__ == "__main__":
    PROGRAMS[" ".join(sys.argv[1:])]()
