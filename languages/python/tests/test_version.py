"""Tests which generated packages a runtime accepts."""

import pytest

from topology_runtime import version


def test_a_runtime_accepts_the_packages_of_every_earlier_release(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(version, "VERSION", "1.4.10")
    for generator in ("0.3.0", "0.4.10", "1.3.0", "1.4.0-beta.1", "1.4.9", "1.4.10"):
        version.require("shop", generator)
    for generator in ("1.4.11", "1.5.0", "2.0.0"):
        with pytest.raises(ImportError, match=f"`shop` needs topology-runtime {generator} .* 1.4.10 is installed"):
            version.require("shop", generator)
