"""Connects to the cluster and the registry, and produces and consumes the records of the test cases.

BOOTSTRAP_SERVERS and SCHEMA_REGISTRY_URL are the addresses. USER_INFO (name:password) and CA_FILE are for a secured registry.
"""

import os
import uuid

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.serialization import MessageField, SerializationContext

SERVERS = os.environ["BOOTSTRAP_SERVERS"]
URL = os.environ["SCHEMA_REGISTRY_URL"]
# The root URL of the registry, even if URL names a context.
BASE = URL.split("/contexts/")[0]
admin = AdminClient({"bootstrap.servers": SERVERS})
producer = Producer({"bootstrap.servers": SERVERS})


def settings(url=URL):
    """The configuration of a registry client."""
    conf = {"url": url}
    if user := os.environ.get("USER_INFO"):
        conf["basic.auth.user.info"] = user
    if file := os.environ.get("CA_FILE"):
        conf["ssl.ca.location"] = file
    return conf


def fresh_client():
    """A client with an empty cache, as another process would have."""
    return SchemaRegistryClient(settings())


client = fresh_client()


def topic(name, **config):
    for future in admin.create_topics([NewTopic(name, 1, 1, config=config)]).values():
        future.result(30)
    return name


def send(name, value, headers=None):
    """Produces a record, and returns its delivery error or None."""
    outcome = []
    producer.produce(name, value=value, headers=headers, on_delivery=lambda error, _: outcome.append(error))
    producer.flush(30)
    return outcome[0]


def send_all(name, *values):
    for value in values:
        assert send(name, value) is None


def messages(name, count=1):
    conf = {"bootstrap.servers": SERVERS, "group.id": str(uuid.uuid4()), "auto.offset.reset": "earliest"}
    consumer = Consumer({**conf, "enable.auto.commit": False})
    consumer.subscribe([name])
    found = consumer.consume(count, 60)
    consumer.close()
    assert len(found) == count and not any(one.error() for one in found), found
    return found


def received(name, count=1):
    return [message.value() for message in messages(name, count)]


def value_of(name, headers=None):
    return SerializationContext(name, MessageField.VALUE, headers)


def refusal(call):
    """The HTTP status and the error code with which the registry refuses a call."""
    try:
        call()
    except SchemaRegistryError as error:
        return f"{error.http_status_code} {error.error_code}"
    return "no refusal"


def id_of(framed):
    """The schema id in the prefix of a serialized value."""
    assert framed[0] == 0, framed
    return int.from_bytes(framed[1:5], "big")
