"""Places orders from several threads until it is killed: `traffic.py http|celery|kafka ADDRESS`.

It prints `sent ID` for each order, and then `confirmed ID`, `refused ID REASON`, or nothing if the connection breaks.
"""

import http.client
import itertools
import json
import os
import queue
import random
import sys
import threading
import time
from collections.abc import Callable

THREADS = 8
CENTS = 1200
# The longest pause of a thread, in seconds. Without one, the traffic would take a whole core.
MAX_PAUSE = 0.3

Place = Callable[[str], None]


def report(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def over_http(address: str) -> Place:
    def place(key: str) -> None:
        connection = http.client.HTTPConnection(address)
        body = json.dumps({"id": key, "cents": CENTS})
        connection.request("POST", "/orders", body, {"Content-Type": "application/json"})
        report(f"sent {key}")
        status = connection.getresponse().status
        connection.close()
        assert status == 201, status

    return place


def over_celery(url: str) -> Place:
    from celery import Celery

    app = Celery(broker=url, backend=url)

    def place(key: str) -> None:
        result = app.send_task("tasks.place", [key, CENTS])
        report(f"sent {key}")
        result.get()

    return place


def over_kafka(servers: str) -> Place:
    from confluent_kafka import Producer

    producer = Producer({"bootstrap.servers": servers, "partitioner": "murmur2_random", "log_level": 0})

    def place(key: str) -> None:
        errors: queue.Queue[object] = queue.Queue()
        # The registry's only schema has the id 1. The last two bytes are CENTS in Avro.
        value = bytes([0, 0, 0, 0, 1, 2 * len(key)]) + key.encode() + b"\xe0\x12"
        producer.produce("orders", value, key, on_delivery=lambda error, _: errors.put(error))
        report(f"sent {key}")
        producer.flush()
        error = errors.get()
        assert error is None, error
        # FastStream handles one record at a time, and must keep up on a busy machine.
        time.sleep(2 * MAX_PAUSE)

    return place


def repeat(place: Place, thread: int) -> None:
    for number in itertools.count():
        key = f"order-{thread}-{number}"
        try:
            place(key)
            report(f"confirmed {key}")
        except ConnectionError:
            pass
        except Exception as error:
            report(f"refused {key} {error!r}")
        time.sleep(random.uniform(0, MAX_PAUSE))


if __name__ == "__main__":
    client = {"http": over_http, "celery": over_celery, "kafka": over_kafka}[sys.argv[1]](sys.argv[2])
    for index in range(1, THREADS):
        threading.Thread(target=repeat, args=(client, index)).start()
    repeat(client, 0)
