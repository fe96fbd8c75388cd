"""An application on confluent-kafka with its defaults, and with its Protobuf serializers if it has a registry.

Its role is `produce`, `relay` or `consume`, as `tests/services/porting.rs` describes. With a registry, `order_pb2` must
be on the module path.
"""

import itertools
import json
import os
import signal
import sys
import time

from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

CONNECTION = {"bootstrap.servers": os.environ["TOPOLOGY_BOOTSTRAP_SERVERS"]}


class JsonOrders:
    def write(self, topic, number):
        return json.dumps({"id": number, "note": "n" * 500}).encode()

    def read(self, record):
        return json.loads(record.value())["id"]


class ProtobufOrders:
    def __init__(self, url):
        from order_pb2 import Order

        settings = {"auto.register.schemas": "LOOK_UP" not in os.environ}
        self.order = Order
        self.serialize = ProtobufSerializer(Order, SchemaRegistryClient({"url": url}), settings)
        self.deserialize = ProtobufDeserializer(Order)

    def write(self, topic, number):
        return self.serialize(self.order(id=number, note="n" * 500), SerializationContext(topic, MessageField.VALUE))

    def read(self, record):
        return self.deserialize(record.value(), SerializationContext(record.topic(), MessageField.VALUE)).id


def send(producer, topic, key, value):
    errors = []
    producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    assert errors == [None], errors


def records(topic, group):
    consumer = Consumer(CONNECTION | {"group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    signals = []
    signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
    while not signals:
        if (record := consumer.poll(0.1)) is not None:
            assert record.error() is None, record.error()
            yield record
    consumer.close()


def main(role):
    url = os.environ.get("TOPOLOGY_SCHEMA_REGISTRY_URL")
    orders = ProtobufOrders(url) if url else JsonOrders()
    producer = Producer(CONNECTION)
    if role == "produce":
        for number in itertools.count(int(os.environ.get("FIRST", "1"))):
            send(producer, "orders", f"key-{number % 40}", orders.write("orders", number))
            print("sent", number, flush=True)
            time.sleep(0.02)
    elif role == "relay":
        for record in records("orders", "billing"):
            send(producer, "invoices", record.key(), orders.write("invoices", orders.read(record)))
    else:
        for record in records("invoices", "ledger"):
            print("read", orders.read(record), record.key().decode(), record.partition(), flush=True)


main(sys.argv[1])
