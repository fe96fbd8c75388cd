"""Tests the headers of consumed records."""

import ctypes
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition, cimpl

from topology_runtime import DecodeError
from topology_runtime.failure import failure_headers
from topology_runtime.message import headers_of

END, TOPIC, PARTITION, HEADER = 0, 1, 3, 9
"""The values of librdkafka's `rd_kafka_vtype_t`."""


def test_a_header_name_that_is_not_utf_8_is_an_error_and_no_crash() -> None:
    cluster = Producer({"test.mock.num.brokers": 1})
    [broker] = cluster.list_topics("t", 10).brokers.values()
    servers = f"{broker.host}:{broker.port}"
    # Only the C interface can write such a name.
    library = ctypes.CDLL(cimpl.__file__)
    library.rd_kafka_conf_new.restype = library.rd_kafka_new.restype = ctypes.c_void_p
    properties = ctypes.c_void_p(library.rd_kafka_conf_new())
    library.rd_kafka_conf_set(properties, b"bootstrap.servers", servers.encode(), None, 0)
    producer = ctypes.c_void_p(library.rd_kafka_new(0, properties, None, 0))
    for _ in range(100):
        library.rd_kafka_producev(producer, TOPIC, b"t", PARTITION, 0, HEADER, b"\xff", b"v", ctypes.c_ssize_t(1), END)
    library.rd_kafka_flush(producer, 10_000)
    library.rd_kafka_destroy(producer)

    with closing(Consumer({"bootstrap.servers": servers, "group.id": "g", "fetch.wait.max.ms": 10})) as consumer:
        consumer.assign([TopicPartition("t", 0, 0)])
        records = consumer.consume(100, 10)
    assert len(records) == 100
    for record in records * 2:
        with pytest.raises(DecodeError, match="UTF-8"):
            headers_of(record)
    assert len(failure_headers(records[0], 1, DecodeError(), "service", "poison")) == 9
