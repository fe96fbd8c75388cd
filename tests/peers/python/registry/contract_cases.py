"""A topic with broker-side schema validation, which only the embedded cluster supports."""

from confluent_kafka import KafkaError
from confluent_kafka.schema_registry.avro import AvroSerializer

from avro_cases import ID, NOTE, record
from harness import client, send, topic, value_of


def run():
    name = topic("held", **{"confluent.value.schema.validation": "true"})
    framed = AvroSerializer(client, record("Held", ID))({"id": "a"}, value_of(name))
    print("held: the right schema:", send(name, framed))
    other = AvroSerializer(client, record("Held", ID, NOTE))({"id": "a", "note": None}, value_of("elsewhere"))
    for value in (b"text", other):
        error = send(name, value)
        print("held:", error.code() == KafkaError.INVALID_RECORD, error.name())
