"""Writes a verdict for each payment, at least once."""

import json
import os
import signal
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

from confluent_kafka import Consumer, KafkaException, Producer

LIMIT = int(os.environ["TOPOLOGY_SETTING_LIMIT"])
joined, stopping = threading.Event(), threading.Event()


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


class Readiness(BaseHTTPRequestHandler):
    """Reports readiness once the consumer has joined its group."""

    def do_GET(self):
        self.send_response(200 if joined.is_set() else 503)
        self.end_headers()

    def log_message(self, *_):
        pass


def verdict(amount):
    return "accept" if amount and amount.isdigit() and int(amount) <= LIMIT else "review"


host, port = os.environ["TOPOLOGY_HTTP_LISTEN"].rsplit(":", 1)
threading.Thread(target=HTTPServer((host, int(port)), Readiness).serve_forever, daemon=True).start()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())

producer = Producer(config("TOPOLOGY_PRODUCER_CONFIG"))
# By this client id, `topology replay --restart` recognizes the instances that `up` runs.
client_id = f"{os.environ['TOPOLOGY_SERVICE']}-{os.environ.get('TOPOLOGY_INSTANCE', 0)}"
consumer = Consumer(config("TOPOLOGY_CONSUMER_CONFIG") | {"client.id": client_id})
consumer.subscribe(os.environ["TOPOLOGY_INPUT_TOPICS"].split(","), on_assign=lambda *_: joined.set())
print(f"reviewing payments above {LIMIT}")

while not stopping.is_set():
    payments = consumer.consume(500, timeout=0.2)
    for payment in payments:
        if payment.error():
            raise KafkaException(payment.error())
        producer.produce("verdicts", key=payment.key(), value=verdict(payment.value()), on_delivery=check_delivery)
    if payments:
        # Offsets are committed only after the verdicts are acknowledged.
        producer.flush()
        consumer.commit()
consumer.close()
