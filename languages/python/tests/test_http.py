"""Tests the choice of a proxy, without opening a connection."""

import pytest

from topology_runtime.http import HttpClient, Tls


@pytest.mark.parametrize(
    ("url", "others", "expected"),
    [
        ("http://a.test", {}, "http://upper.test:1"),
        ("http://a.test", {"http_proxy": "lower.test:1"}, "http://lower.test:1"),
        ("http://a.test", {"ALL_PROXY": "all.test:1"}, "http://all.test:1"),
        ("http://a.test", {"REQUEST_METHOD": "GET"}, None),
        ("http://127.0.0.1", {}, None),
        ("https://a.test", {}, None),
    ],
)
def test_the_upper_case_variable_is_the_last_choice(url: str, others: dict[str, str], expected: str | None) -> None:
    client = HttpClient(Tls(), {"HTTP_PROXY": "upper.test:1", **others})
    assert client._proxy(url) == expected
