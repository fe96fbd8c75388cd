"""Uses the package of the project `tags`, whose JSON Schemas have defaults and tags."""

from pathlib import Path

import pytest
from codegen_tests_projects_tags import events, topics
from codegen_tests_projects_tags.runtime import (
    Config,
    Context,
    DecodeError,
    EncodeError,
    Message,
    Outcome,
    ServiceError,
)
from codegen_tests_projects_tags.services import relay
from tags_model import Event, Lost, Placed

CONFIG = Config({"TOPOLOGY_BOOTSTRAP_SERVERS": "unused"})
CASES = (Path(__file__).parent.parent / "tags/cases.txt").read_text().splitlines()[1:]


@pytest.mark.parametrize("case", CASES)
def test_defaults_and_tags_are_read_as_in_rust(case: str) -> None:
    samples = topics.SAMPLES.bind(CONFIG)
    name, given, expected = case.split(" | ")
    payload = f'{{"{name}":{given}}}'.encode()
    if expected.startswith("!"):
        with pytest.raises(DecodeError, match=expected[1:]):
            samples.decode_value(payload)
    else:
        written = samples.encode_value(samples.decode_value(payload))
        assert written == (payload if expected == "=" else f'{{"{name}":{expected}}}'.encode())


def test_a_new_value_has_its_tag_and_its_defaults() -> None:
    sample = events.Sample(event=events.Placed(cents=5), payment=events.PaymentCaptured(), pet=events.Dog())
    assert topics.SAMPLES.bind(CONFIG).encode_value(sample) == (
        b'{"event":{"kind":"placed","cents":5,"notify":true},"payment":{"type":"Captured"},"pet":{"is":"dog"}}'
    )


class Forward(relay.Handler):
    def on_events(self, message: Message[str, Event], context: Context, output: relay.Output) -> None:
        output.send_latest(message.key, Lost() if message.key == "lost" else message.value)


def test_a_handler_receives_and_sends_a_pydantic_model() -> None:
    harness, placed = relay.harness(Forward()), Placed(cents=5, coupon="undeclared")
    assert harness.send(topics.EVENTS, "k", placed) == Outcome.DONE
    assert harness.written(topics.LATEST)[0].value == placed
    for key, value, error in [
        (b"k", b'{"kind":"placed","cents":-1}', "`tags_model.Event` rejects it at `placed.cents`"),
        (b"k", b'{"kind":"lost"}', "the tag `kind` is `lost`"),
        (b"lost", b'{"kind":"placed","cents":1}', "does not match the topic's schema"),
    ]:
        assert harness.send_bytes(topics.EVENTS, key, value) == Outcome.DEAD_LETTERED
        [letter] = harness.dead_letters()
        assert error in letter.error
        assert letter.value == value


def test_a_bare_client_binds_a_model() -> None:
    binding, placed = topics.EVENTS.with_value_class(Placed).bind(CONFIG), Placed(cents=5)
    assert binding.encode_value(placed) == b'{"kind":"placed","cents":5,"coupon":null}'
    assert binding.headers(placed) == [("source", b"shop")]
    placed.cents = -1
    with pytest.raises(EncodeError, match="`Placed` rejects it at `cents`"):
        binding.encode_value(placed)
    with pytest.raises(ServiceError, match="No module named 'absent'"):
        topics.LATEST.with_value_class("absent.Event").bind(CONFIG)
