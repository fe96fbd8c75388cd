"""Tests the choice of a proxy and the verification of servers, without opening a connection."""

import ssl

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


def test_a_private_authority_is_not_verified_strictly(monkeypatch: pytest.MonkeyPatch) -> None:
    default = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    default.verify_flags |= ssl.VERIFY_X509_STRICT
    monkeypatch.setattr(ssl, "create_default_context", lambda: default)
    monkeypatch.setattr(default, "load_verify_locations", lambda _: None)
    assert ssl.VERIFY_X509_STRICT in Tls().context().verify_flags
    private = Tls("ca.pem").context()
    assert ssl.VERIFY_X509_STRICT not in private.verify_flags
    assert (private.verify_mode, private.check_hostname) == (ssl.CERT_REQUIRED, True)
