"""Times bursts of concurrent awaited sends: `main.py DIRECT_SERVERS ROUND_TRIP_SECONDS`.

The variables of the process name the servers with latency. The records are verified through the direct ones.
"""

import asyncio
import os
import statistics
import sys
import time
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime

from bench import topics
from bench.events import Order, Region
from bench.runtime import Binding, Config
from bench.services import web
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from faststream.confluent import KafkaBroker

SENDS = 60
WARM_UP_BURSTS = 20
BURSTS = 51
PLACED_AT = datetime(2026, 1, 1, tzinfo=UTC)

Send = Callable[[str, Order], Awaitable[object]]


def order(key: str) -> Order:
    return Order(id=key, customer="c7", region=Region.EU, quantity=3, amount=12.5, placed_at=PLACED_AT)


async def compare(binding: Binding[str, Order], generated: Send, broker: KafkaBroker) -> None:
    async def publish(key: str, value: Order) -> None:
        await broker.publish(binding.encode_value(value), binding.name, key=binding.encode_key(key))

    sides: dict[str, Send] = {"faststream": publish, "generated": generated}
    seconds: dict[str, list[float]] = {side: [] for side in sides}
    sent: list[str] = []
    for burst in range(WARM_UP_BURSTS + BURSTS):
        for side, send in sides.items():
            keys = [f"{side}-{burst}-{number}" for number in range(SENDS)]
            start = time.perf_counter()
            await asyncio.gather(*(send(key, order(key)) for key in keys))
            seconds[side].append(time.perf_counter() - start)
            sent += keys
    assert min(map(min, seconds.values())) >= float(sys.argv[2]), "a burst took less than one round trip"
    partitions = verify(binding, sent)
    millis = {side: 1000 * statistics.median(times[WARM_UP_BURSTS:]) for side, times in seconds.items()}
    ratio = millis["generated"] / millis["faststream"]
    print(f"| {partitions} | {millis['faststream']:.1f} | {millis['generated']:.1f} | {ratio:.2f}× | {len(sent)} |")


def verify(binding: Binding[str, Order], sent: list[str]) -> int:
    """Asserts that the topic has exactly the records with these keys, and returns its number of partitions."""
    consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "reader", "enable.auto.commit": False})
    numbers = consumer.list_topics(binding.name, timeout=60).topics[binding.name].partitions
    partitions = [TopicPartition(binding.name, number, OFFSET_BEGINNING) for number in numbers]
    count = sum(consumer.get_watermark_offsets(partition, timeout=60)[1] for partition in partitions)
    assert count == len(sent), f"{len(sent)} records were sent, but `{binding.name}` has {count}"
    consumer.assign(partitions)
    found = {record.key(): binding.decode_value(record.value()) for record in consumer.consume(count, 60)}
    consumer.close()
    assert found == {key.encode(): order(key) for key in sent}, f"`{binding.name}` has other records than were sent"
    return len(partitions)


async def main() -> None:
    config = Config.from_env()
    print(f"| partitions | FastStream, ms for {SENDS} sends | generated, ms | ratio | records verified |")
    print("|---|---|---|---|---|")
    async with web.start() as producer, KafkaBroker(os.environ["TOPOLOGY_BOOTSTRAP_SERVERS"]) as broker:
        await compare(topics.SMALL.bind(config), producer.aio.send_small, broker)
        await compare(topics.MEDIUM.bind(config), producer.aio.send_medium, broker)
        await compare(topics.LARGE.bind(config), producer.aio.send_large, broker)


if __name__ == "__main__":
    asyncio.run(main())
