"""Uses the package of the project `tags`, whose JSON Schemas have defaults and tags."""

from pathlib import Path

import pytest
from codegen_tests_projects_tags import events, topics
from codegen_tests_projects_tags.runtime import Config, DecodeError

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
