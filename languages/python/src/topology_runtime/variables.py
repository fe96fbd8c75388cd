"""Reads environment variables, and collects their problems so that all can be reported at once."""

import re
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from fractions import Fraction
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

from .values import Secret

T = TypeVar("T")

KAFKA = "TOPOLOGY_KAFKA_"
SETTING = "TOPOLOGY_SETTING_"

_UNITS = {
    name: millis
    for names, millis in {
        "ms msec millis millisecond milliseconds": 1,
        "s sec secs second seconds": 1000,
        "m min mins minute minutes": 60_000,
        "h hr hrs hour hours": 3_600_000,
        "d day days": 86_400_000,
        "w week weeks": 604_800_000,
    }.items()
    for name in names.split()
}
_PART = r"([0-9]+(?:\.[0-9]+)?) *([a-zA-Z]+)\s*"


class Setting(NamedTuple):
    """A setting of a service, as the manifest declares it."""

    name: str
    kind: str
    default: str | None = None


class Variables:
    """The variables of a process. An empty one counts as unset."""

    def __init__(self, values: Mapping[str, str]) -> None:
        self.values = {name: value for name, value in values.items() if value}
        self.problems: list[str] = []
        self._known: set[str] = set()

    def get(self, name: str) -> str | None:
        self._known.add(name)
        return self.values.get(name)

    def refuse(self, name: str, problem: str) -> None:
        self.problems.append(f"{name}: {problem}")

    def parse(self, name: str, default: T, parse: Callable[[str], T], expected: str) -> T:
        """Reads a variable with a function that raises `ValueError`."""
        text = self.get(name)
        try:
            return default if text is None else parse(text)
        except ValueError:
            self.refuse(name, f"expected {expected}, found `{text}`")
            return default

    def choice(self, name: str, *allowed: str) -> str:
        """Reads one of several words, in any case. The first is the default."""
        words = [word.lower() for word in allowed]
        expected = f"{', '.join(allowed[:-1])} or {allowed[-1]}"
        return self.parse(name, allowed[0], lambda text: allowed[words.index(text.lower())], expected)

    def require(self, name: str, because: str) -> str:
        value = self.get(name)
        if value is None:
            self.refuse(name, f"not set, but {because} needs it")
        return value or ""

    def refuse_misspelt(self) -> None:
        """Reports the names that were not read, but resemble one that was."""
        for name in sorted(self.values.keys() - self._known):
            if not name.startswith((KAFKA, SETTING)) and (known := _suggest(name.upper(), sorted(self._known))):
                self.refuse(name, f"unknown variable; did you mean `{known}`?")

    def setting(self, setting: Setting) -> Any:
        """Reads a setting from its variable or its file. A problem never shows the value, which may be a secret."""
        name = SETTING + setting.name.upper()
        text, path = self.get(name), self.get(f"{name}_FILE")
        parse, expected = _SETTINGS[setting.kind]
        try:
            if text is not None and path is not None:
                self.refuse(name, "set together with its `_FILE` variable; set only one")
            elif path is not None:
                return parse(Path(path).read_bytes().decode().rstrip("\r\n"))
            elif (text := text or setting.default) is not None:
                return parse(text)
            else:
                self.refuse(name, "not set, and the setting has no default")
        except OSError as error:
            self.refuse(f"{name}_FILE", f"cannot read `{path}`: {error.strerror}")
        except ValueError:
            self.refuse(name, f"expected {expected}")
        return None

    def refuse_other_settings(self, names: Sequence[str]) -> None:
        known = {SETTING + name.upper() + suffix for name in names for suffix in ("", "_FILE")}
        for name in sorted(self.values.keys() - known):
            if name.startswith(SETTING):
                self.refuse(name, "the service has no such setting")


def duration(text: str) -> timedelta:
    """Parses a duration of the manifest, such as `1h30m`."""
    parts = re.findall(_PART, text) if re.fullmatch(f"(?:{_PART})+", text.strip()) else []
    # `M` often means months.
    millis = [Fraction(number) * _UNITS.get(unit.lower(), -1) if unit != "M" else -1 for number, unit in parts]
    if any(part < 0 or part % 1 for part in millis) or not parts or sum(millis) >= 2**56:
        raise ValueError(text)
    return timedelta(milliseconds=int(sum(millis)))


def _integer(text: str) -> int:
    if not re.fullmatch(r"[+-]?[0-9]+", text.strip()) or not -(2**63) <= int(text) < 2**63:
        raise ValueError(text)
    return int(text)


_SETTINGS: dict[str, tuple[Callable[[str], Any], str]] = {
    "string": (str, "UTF-8"),
    "int": (_integer, "an integer"),
    "float": (float, "a number"),
    "bool": (lambda text: bool(["false", "true"].index(text.strip())), "`true` or `false`"),
    "duration": (duration, "a duration such as `30s`"),
    "secret": (Secret, "UTF-8"),
}


def _suggest(name: str, known: list[str]) -> str | None:
    """The known name that `name` misspells, or shortens or extends by whole words."""
    if not _is_near(name[:8], "TOPOLOGY", 2):
        return None
    for limit in range(3):
        for other in known:
            if _is_near(name, other, limit):
                return other
    words = name.split("_")
    if len(words) > 2 and _is_near(f"{words[0]}_{words[1]}_", KAFKA, 2):
        return KAFKA
    related = [it for it in known if name.startswith(f"{it}_") or (len(words) > 1 and it.startswith(f"{name}_"))]
    return max(related, key=lambda other: min(len(other), len(name)), default=None)


def _is_near(a: str, b: str, edits: int) -> bool:
    """Whether so many insertions, deletions, substitutions or transpositions make the names equal."""
    while a and a[:1] == b[:1]:
        a, b = a[1:], b[1:]
    if a == b or edits == 0 or abs(len(a) - len(b)) > edits:
        return a == b
    rests = [(a[1:], b), (a, b[1:]), (a[1:], b[1:])] + [(a[2:], b[2:])] * (a[:2] == b[1::-1])
    return any(_is_near(left, right, edits - 1) for left, right in rests)
