"""Uses the package of this directory's manifest as a user does. `codegen/tests/it/python.rs` generates it."""

import asyncio
import time
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest
from codegen_tests_projects_python import events, topics
from codegen_tests_projects_python.events import python
from codegen_tests_projects_python.events.json import tree as json_tree
from codegen_tests_projects_python.events.protobuf import list_
from codegen_tests_projects_python.runtime import (
    ABSENT,
    Context,
    EncodeError,
    Int32,
    Message,
    Outcome,
    Reject,
    Secret,
    SendError,
    ServiceError,
    TimeMillis,
)
from codegen_tests_projects_python.services import async_, import_, message_, print_


class Events(print_.Handler):
    def on_events(self, message: Message[str, events.None_], context: Context, output: print_.Output) -> None:
        output.send_list(1, events.Tree(count=context.attempt), headers={"own": "é"})
        match message.key:
            case "flaky" if context.attempt < 3:
                raise OSError("busy")
            case "broken":
                raise OSError("down")
            case "rejected":
                raise Reject("never")
            case "slow":
                time.sleep(60)
            case "large":
                output.send_list(1, events.Tree(count=0, optional="x" * 2000))

    def on_list(self, message: Message[int, events.Tree | None], context: Context, output: print_.Output) -> None:
        output.send_list(message.key, message.value)

    def on_class(self, message: Message[None, events.Members], context: Context, output: print_.Output) -> None:
        output.send_topic_1st(1, message.value)
        output.send_topic_1st(2, message.value.Stamp)
        output.send_topic_1st(3, NAMES)


NAMES = events.None_(from_="a")


def test_each_type_is_also_in_the_module_of_its_namespace() -> None:
    record: python.None_ = NAMES
    assert record.symbol is python.True_.MRO
    assert (json_tree.Tree, list_.Members.Inner) == (events.Tree, events.MembersInner)


def test_defaults_have_the_types_of_their_branches() -> None:
    assert (NAMES.datetime, NAMES.symbol) == (datetime(1970, 1, 1, 0, 0, 0, 1000, UTC), events.True_.MRO)
    assert (type(NAMES.init), type(NAMES.l), type(NAMES.money)) == (Int32, TimeMillis, events.Exception)
    assert NAMES.money == Decimal("0.1")


def test_only_the_output_of_the_last_attempt_is_written_and_inherits_from_its_input() -> None:
    harness = print_.harness(Events())
    headers = {"traceparent": "t", "topology-command": "c"}
    assert harness.send(topics.EVENTS, "flaky", NAMES, headers=headers, timestamp=5) is Outcome.DONE
    [written] = harness.written(topics.LIST)
    assert (written.value, written.timestamp) == (events.Tree(count=3), 5)
    assert written.headers == [("traceparent", b"t"), ("own", "é".encode())]


def test_a_failing_record_passes_each_retry_topic_and_keeps_its_origin() -> None:
    harness = print_.harness(Events())
    assert harness.send(topics.EVENTS, "broken", NAMES, headers={"a": None}) is Outcome.RETRY_SCHEDULED
    assert harness.advance(timedelta(seconds=59)) == []
    assert harness.advance(timedelta(minutes=11)) == [Outcome.RETRY_SCHEDULED, Outcome.DEAD_LETTERED]
    [letter] = harness.dead_letters()
    assert (letter.topic, letter.key, letter.headers) == ("events", b"broken", [("a", None)])
    assert (letter.tries, letter.kind, letter.error) == (9, "failed", "OSError: down")
    assert harness.written(topics.LIST) == []


def test_permanent_failures_are_not_retried() -> None:
    harness = print_.harness(Events())
    harness.send(topics.EVENTS, "rejected", NAMES)
    harness.send(topics.EVENTS, "large", NAMES)
    harness.send_bytes(topics.EVENTS, b"k", b"\0\0\0\0\x63")
    harness.send_bytes(topics.EVENTS, b"k", b"x" * 2_000_000)
    found = [(letter.kind, letter.tries) for letter in harness.dead_letters()]
    assert found == [("rejected", 1), ("refused", 1), ("poison", 1), ("oversized", 1)]


def test_the_deadline_interrupts_a_handler() -> None:
    assert print_.harness(Events()).send(topics.EVENTS, "slow", NAMES) is Outcome.RETRY_SCHEDULED


def test_json_distinguishes_absent_from_null_and_a_tombstone_from_both() -> None:
    harness = print_.harness(Events())
    trees = [
        events.Tree(count=2**63 - 1, class_=["a", [[]]], rest={"x": True}),
        events.Tree(count=0, nullable=None),
        None,
    ]
    for tree in trees:
        harness.send(topics.LIST, -1, tree)
    assert [message.value for message in harness.written(topics.LIST)] == trees
    assert events.Tree(count=0).nullable is ABSENT
    with pytest.raises(EncodeError, match="at `count`"):
        harness.send(topics.LIST, 1, events.Tree(count=2**63))


def test_a_topic_with_several_schemas_keeps_the_type_of_each_record() -> None:
    members = events.Members(
        int=-(2**63), inner=events.Members.Inner(property="p"), levels={"a": events.Members.Level.HIGH}
    )
    members.Stamp.at.FromSeconds(1)
    harness = print_.harness(Events())
    assert harness.send(topics.CLASS, None, members) is Outcome.DONE
    assert [message.value for message in harness.written(topics.TOPIC_1ST)] == [members, members.Stamp, NAMES]


class Batches(message_.Handler):
    def on_bytes(self, messages: list[Message[bytes, bytes]], context: Context, output: message_.Output) -> None:
        for message in messages:
            output.send_list(int(message.value), events.Tree(count=len(messages)), follows=message)


def test_a_failed_batch_is_processed_one_record_at_a_time() -> None:
    harness = message_.harness(Batches())
    assert harness.send_batch(topics.BYTES, [(b"", b"1"), (b"", b"2")]) is Outcome.DONE
    assert harness.send_batch(topics.BYTES, [(b"", b"3"), (b"", b"x"), (b"", b"4")]) is Outcome.SKIPPED
    written = [(it.key, it.value and it.value.count) for it in harness.written(topics.LIST)]
    assert written == [(1, 2), (2, 2), (3, 1), (4, 1)]


class Async(async_.Handler):
    async def on_bytes(self, message: Message[bytes, bytes], context: Context) -> None:
        await asyncio.sleep(0)
        int(message.value)

    async def on_topic_1st(
        self, message: Message[int, events.None_ | events.Stamp | events.Members], context: Context
    ) -> None:
        pass


def test_a_failure_stops_a_service_without_on_error() -> None:
    harness = async_.harness(Async())
    assert harness.send(topics.BYTES, b"", b"1") is Outcome.DONE
    with pytest.raises(ServiceError, match="topology offsets skip async bytes:0:1"):
        harness.send(topics.BYTES, b"", b"x")


def test_a_producer_runs_in_memory_with_its_settings(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(SystemExit, match="TOPOLOGY_SETTING_LAMBDA: not set"):
        import_.Settings.from_env()
    monkeypatch.setenv("TOPOLOGY_SETTING_LAMBDA", "hush")
    settings = import_.Settings.from_env()
    assert settings == import_.Settings(lambda_=Secret("hush"))
    assert "hush" not in repr(settings)

    def produce(producer: import_.Producer, context: Context) -> None:
        producer.queue_bytes(b"k", b"v")
        assert producer.send_bytes(b"k", bytes(settings.int)).offset == 1
        context.wait()

    assert [it.value for it in import_.run_in_memory(produce, 0.01).written(topics.BYTES)] == [b"v", bytes(5)]


def test_a_producer_in_memory_can_be_awaited_and_closed() -> None:
    async def produce(producer: import_.Producer, context: Context) -> None:
        async with producer:
            assert producer.service.is_ready
            await producer.aio.queue_bytes(b"k", b"1")
            assert (await producer.aio.send_bytes(b"k", b"2")).offset == 1
            await producer.aio.flush()
        with pytest.raises(SendError, match="the producer is closed"):
            producer.queue_bytes(b"k", b"3")

    assert [it.value for it in import_.run_in_memory(produce, 60).written(topics.BYTES)] == [b"1", b"2"]
