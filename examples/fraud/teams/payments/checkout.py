"""Produces a sample payment for each of 20 cards."""

import json
import os

from confluent_kafka import KafkaException, Producer


def config(variable):
    """The properties in a variable, with those of the connection."""
    properties = json.loads(os.environ[variable])
    for name in ["bootstrap.servers", "security.protocol", "sasl.mechanism", "sasl.username", "sasl.password"]:
        if value := os.environ.get("TOPOLOGY_" + name.upper().replace(".", "_")):
            properties[name] = value
    if ca_file := os.environ.get("TOPOLOGY_SSL_CA_FILE"):
        properties["ssl.ca.location"] = ca_file
    return properties


def check_delivery(error, _record):
    if error:
        raise KafkaException(error)


producer = Producer(config("TOPOLOGY_PRODUCER_CONFIG"))
for card in range(1, 21):
    producer.produce("payments", key=f"card-{card}", value=str(card * 1000), on_delivery=check_delivery)
producer.flush()
print("produced 20 payments")
