"""Tests blocked partitions on librdkafka's mock cluster, with a budget that a few records exceed."""

import time
from contextlib import closing

from confluent_kafka import Consumer, Producer, TopicPartition

from topology_runtime.backpressure import Backpressure, set_paused
from topology_runtime.message import offset_of
from topology_runtime.partition import Partition, memory_of

BUDGET, LARGE, RECORDS = 400_000, 200_000, 8
BLOCKED = [f"blocked-{number}" for number in range(12)]


def test_blocked_partitions_over_the_budget_stop_no_other_and_lose_nothing() -> None:
    producer = Producer({"test.mock.num.brokers": 1, "enable.idempotence": True})
    [broker] = producer.list_topics(timeout=30).brokers.values()
    consumer = Consumer({"bootstrap.servers": f"{broker.host}:{broker.port}", "group.id": "g", "fetch.wait.max.ms": 10})
    partitions = {topic: Partition(topic, 0) for topic in (*BLOCKED, "healthy")}
    offsets: dict[str, list[int]] = {topic: [] for topic in partitions}
    backpressure = Backpressure(BUDGET)

    def write(topic: str, sizes: list[int]) -> None:
        for size in sizes:
            producer.produce(topic, bytes(size), partition=0)
        assert producer.flush(30) == 0

    def poll_until(topics: list[str], count: int, blocked: list[str]) -> None:
        deadline = time.monotonic() + 30
        while any(len(offsets[topic]) < count for topic in topics):
            assert time.monotonic() < deadline, offsets
            for topic in partitions.keys() - blocked:
                partitions[topic].taken = 0
            if room := backpressure.room(consumer, partitions.values()):
                for record in (it for part in backpressure.poll(consumer, room) for it in part):
                    offsets[str(record.topic())].append(offset_of(record))
                    partitions[str(record.topic())].taken += memory_of([record])
            producer.poll(0.002)

    with closing(consumer):
        for topic in partitions:
            write(topic, [1])
        consumer.assign([TopicPartition(topic, 0, 0) for topic in partitions])
        poll_until([*partitions], 1, BLOCKED)
        for topic in BLOCKED:
            # The first record makes the estimate of the record size too low.
            write(topic, [1] + [LARGE] * (RECORDS - 2))
            poll_until([topic], 3, BLOCKED)
        write("healthy", [1] * (RECORDS - 1))
        poll_until(["healthy"], RECORDS, BLOCKED)
        held = sum(it.memory() for it in partitions.values())
        assert 2 * BUDGET < held < 2 * BUDGET + (RECORDS + len(BLOCKED)) * LARGE
        poll_until(BLOCKED, RECORDS, [])
    assert all(found == list(range(RECORDS)) for found in offsets.values()), offsets


def test_a_partition_that_was_paused_at_its_end_resumes_with_the_next_record() -> None:
    producer = Producer({"test.mock.num.brokers": 1})
    [broker] = producer.list_topics(timeout=30).brokers.values()
    servers = f"{broker.host}:{broker.port}"
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "g", "enable.partition.eof": True})
    partition, backpressure, deadline = Partition("prices", 0), Backpressure(BUDGET), time.monotonic() + 30

    def write() -> None:
        producer.produce("prices", b"1", partition=0)
        assert producer.flush(30) == 0

    def next_offset(*, is_end: bool) -> int:
        while time.monotonic() < deadline:
            for record in consumer.consume(1, 0.1):
                if (record.error() is not None) == is_end:
                    return offset_of(record)
        raise TimeoutError

    with closing(consumer):
        write()
        consumer.assign([TopicPartition("prices", 0, 0)])
        partition.expected = partition.failed_offset = next_offset(is_end=True)
        set_paused(consumer, [partition], is_paused=True)
        write()
        write()
        backpressure.room(consumer, [partition])
        assert next_offset(is_end=False) == 1
