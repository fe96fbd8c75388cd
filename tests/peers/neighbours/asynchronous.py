"""An application on aiokafka with its defaults. Its role is `produce` or `consume`."""

import asyncio
import itertools
import json
import os
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

SERVERS = os.environ["TOPOLOGY_BOOTSTRAP_SERVERS"]


async def produce():
    async with AIOKafkaProducer(bootstrap_servers=SERVERS) as producer:
        for number in itertools.count(1):
            value = json.dumps({"id": number, "note": "n" * 500}).encode()
            await producer.send_and_wait("orders", value, f"key-{number % 40}".encode())
            print("sent", number, flush=True)
            await asyncio.sleep(0.02)


async def consume():
    settings = {"bootstrap_servers": SERVERS, "group_id": "ledger", "auto_offset_reset": "earliest"}
    async with AIOKafkaConsumer("invoices", **settings) as consumer:
        async for record in consumer:
            print("read", json.loads(record.value)["id"], record.key.decode(), record.partition, flush=True)


asyncio.run(produce() if sys.argv[1] == "produce" else consume())
