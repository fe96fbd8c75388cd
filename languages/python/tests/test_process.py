"""Runs consumers as processes, against the mock cluster of librdkafka. The tests of the examples use real ones."""

import json
import os
import re
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from topology_runtime.offsets import _hash

HERE = Path(__file__).parent
KEYS = {"hangs": ["a", "flaky", "hang", "b"], "fails": ["a", "fail", "b"], "refuses": ["a", "refused", "b"]}
ORDERED = ["a", "flaky", "b"] * 30


class Running:
    def __init__(
        self, cluster: Producer, name: str, keys: list[str], *arguments: str, is_recreated: bool = False
    ) -> None:
        self.name = name
        for number, key in enumerate(keys):
            cluster.produce(f"{name}-in", str(number), key, 0)
        self.partitions = len(cluster.list_topics(f"{name}-out", 10).topics[f"{name}-out"].partitions)
        cluster.flush()
        [broker] = cluster.list_topics(timeout=10).brokers.values()
        self.servers = f"{broker.host}:{broker.port}"
        if is_recreated:
            scope = _hash(f"{cluster.list_topics(timeout=10).cluster_id} {name}-in 2".encode())
            late = TopicPartition(f"{name}-in", 0, 2, f" changelogs1= topic1=462054ec:{scope}")
            with closing(Consumer({"bootstrap.servers": self.servers, "group.id": name})) as consumer:
                consumer.commit(offsets=[late], asynchronous=False)
        variables = {name: value for name, value in os.environ.items() if not name.startswith("TOPOLOGY_")}
        variables |= {"TOPOLOGY_BOOTSTRAP_SERVERS": self.servers, "TOPOLOGY_STUCK_AFTER": "300ms"}
        variables["PYTHONPATH"] = str(HERE.parent / "src")
        command = [sys.executable, str(HERE / "fixture_service.py"), name, *arguments]
        self.process = subprocess.Popen(command, env=variables, stderr=subprocess.PIPE, text=True)
        self._url = ""

    def wait_for(self, path: str, text: str) -> str:
        assert self.process.stderr is not None
        self._url = self._url or re.findall(r"http://\S+", self.process.stderr.readline())[0]
        deadline, body = time.monotonic() + 40, ""
        while text not in body:
            assert time.monotonic() < deadline, body
            time.sleep(0.05)
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self._url + path) as response:
                    body = response.read().decode()
            except urllib.error.HTTPError as error:
                body = error.read().decode()
        return body

    def finish(self) -> tuple[int, int, str]:
        """The exit code, the committed offset and the log."""
        log = self.process.communicate(timeout=40)[1]
        with closing(Consumer({"bootstrap.servers": self.servers, "group.id": self.name})) as consumer:
            [committed] = consumer.committed([TopicPartition(f"{self.name}-in", 0)], 10)
        self.metadata = committed.metadata or ""
        return self.process.returncode, committed.offset, log


@pytest.fixture(scope="module")
def services() -> Iterator[dict[str, Running]]:
    """All start at once, because the mock cluster lets each group wait for 3 s."""
    cluster = Producer({"test.mock.num.brokers": 1})
    running = [Running(cluster, name, keys) for name, keys in KEYS.items()]
    running.append(Running(cluster, "concurrent", [*ORDERED, "hang", "a"], "8"))
    running.append(Running(cluster, "recreated", KEYS["fails"], is_recreated=True))
    yield {service.name: service for service in running}
    for service in running:
        service.process.kill()
        service.process.wait()


def test_a_hanging_handler_is_reported_and_its_record_is_not_committed(services: dict[str, Running]) -> None:
    service = services["hangs"]
    ready = json.loads(service.wait_for("/ready", "in flight"))
    assert (ready["ready"], ready["stuck"][0]["offset"]) == (False, 2)
    assert "try 1 failed" in ready["last_error"]
    metrics = service.wait_for("/metrics", 'topology_consumer_lag{topic="hangs-in",partition="0"} 2\n')
    assert 'topology_records_retried_total{topic="hangs-in"} 1\n' in metrics
    assert 'topology_records_produced_total{topic="hangs-out"} 2\n' in metrics
    service.process.terminate()
    assert service.finish()[:2] == (0, 2)


def test_a_failed_record_stops_the_service_after_the_earlier_ones_are_committed(services: dict[str, Running]) -> None:
    code, committed, log = services["fails"].finish()
    assert (code, committed) == (1, 1)
    assert "error: record at fails-in[0] offset 1 with key `fail`: OSError: down" in log


def test_only_the_record_whose_output_a_broker_refuses_fails(services: dict[str, Running]) -> None:
    code, committed, log = services["refuses"].finish()
    assert (code, committed) == (1, 1), log
    assert "error: record at refuses-in[0] offset 1 with key `refused`: topic `refuses-out` did not accept" in log


def test_the_offset_of_a_deleted_topic_is_ignored_and_replaced(services: dict[str, Running]) -> None:
    assert (_hash((1).to_bytes(8) + (2).to_bytes(8)), _hash(b"east orders 30")) == ("462054ec", "a718b694")
    code, committed, log = services["recreated"].finish()
    assert (code, committed) == (1, 1), log
    assert re.fullmatch(r" changelogs1= topic1=(?!462054ec)\w{8}:\w{8} ", services["recreated"].metadata)


def test_concurrent_records_keep_the_order_of_their_keys_and_of_commits(services: dict[str, Running]) -> None:
    service = services["concurrent"]
    service.wait_for("/metrics", 'topology_records_produced_total{topic="concurrent-out"} 91\n')
    service.process.terminate()
    assert service.finish()[:2] == (0, 90)
    written: dict[bytes | None, list[int]] = {}
    with closing(Consumer({"bootstrap.servers": service.servers, "group.id": "reader"})) as consumer:
        consumer.assign([TopicPartition("concurrent-out", number, 0) for number in range(service.partitions)])
        for record in consumer.consume(91, 30):
            written.setdefault(record.key(), []).append(int(record.value() or b""))
    assert written == {b"a": [*range(0, 90, 3), 91], b"flaky": [*range(1, 90, 3)], b"b": [*range(2, 90, 3)]}
