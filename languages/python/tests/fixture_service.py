"""The consumer that `test_process.py` runs: `fixture_service.py NAME [CONCURRENCY]`. Keys say what handlers do."""

import asyncio
import sys
import time
from typing import Any

from topology_runtime import Context, Message, Topic, consumer, group, workers
from topology_runtime.output import BaseOutput
from topology_runtime.processor import Handlers
from topology_runtime.service import ConsumerService

NAME, CONCURRENCY = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else None
SOURCE, SINK = (Topic[str, str](f"{NAME}-{side}", "string", "string") for side in ("in", "out"))


def handle(message: Message[str, str], context: Context, output: BaseOutput) -> None:
    if message.key == "hang":
        time.sleep(600)
    if message.key == "fail" or (message.key == "flaky" and context.attempt == 1):
        raise OSError("down")
    output._send(SINK, message.key, message.value, None, None, None)


async def handle_later(message: Message[str, str], *others: Any) -> None:
    await asyncio.sleep(600 if message.key == "hang" else message.offset % 3 / 100)
    handle(message, *others)


if __name__ == "__main__":
    for module in (group, workers):
        vars(module)["WORK_TIMEOUT"] = 0.5
    service = ConsumerService(
        topology="test",
        name=NAME,
        group=NAME,
        reads=[SOURCE],
        writes=[SINK],
        retries=1,
        backoff=(0.01, 0.01),
        concurrency=CONCURRENCY,
    )
    consumer.run(service, Handlers(None, [handle_later if CONCURRENCY else handle], BaseOutput))
