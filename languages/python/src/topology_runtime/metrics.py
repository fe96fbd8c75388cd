"""The metrics of a service, with the names and labels of Rust services."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import accumulate

BUCKETS = (0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60)

_CONSUMED = {
    "consumed": "Records processed, including skipped records.",
    "failed": "Failed processing attempts, including poison records and failed output writes.",
    "retried": "Processing attempts after the first.",
    "skipped": "Records skipped by `on_error: then: skip`.",
    "ignored": "Records of undeclared types, ignored by `unknown_types: ignore`.",
    "postponed": "Records sent to a retry topic.",
    "dead": "Records written to the dead-letter queue (DLQ).",
    "lost": "Offsets that were deleted before the service read them.",
}


@dataclass
class TopicMetrics:
    """The counters of a topic that the service reads. Each has one thread that writes it."""

    consumed: int = 0
    failed: int = 0
    retried: int = 0
    skipped: int = 0
    ignored: int = 0
    postponed: int = 0
    dead: int = 0
    lost: int = 0
    buckets: list[int] = field(default_factory=lambda: [0] * (len(BUCKETS) + 1))
    seconds: float = 0.0

    def observe(self, seconds: float, attempts: int = 1) -> None:
        """Records the total duration of a number of attempts."""
        self.buckets[bisect_left(BUCKETS, seconds / attempts)] += attempts
        self.seconds += seconds


class Metrics:
    def __init__(self) -> None:
        self.topics: dict[str, TopicMetrics] = {}
        self.produced: dict[str | None, int] = {}
        self.unproduced: Counter[str | None] = Counter()
        self.lag: dict[tuple[str, int], tuple[int, float]] = {}
        """The records and seconds of each assigned partition. The dictionary is replaced, not changed."""
        self.rebalances = 0
        self.commits_failed = 0

    def text(self, topology: str, service: str, *, is_ready: bool) -> str:
        """The Prometheus text format."""
        ready = [(f'{{topology="{topology}",name="{service}"}}', int(is_ready))]
        lines = [*_family("service_ready", "1 if this instance is ready.", ready), *self._counters(), *self._gauges()]
        lines += _family("handler_seconds", "Duration of one attempt to process a record.", self._histogram())
        return "".join(f"{line}\n" for line in lines)

    def _counters(self) -> Iterator[str]:
        topics, written = sorted(self.topics.items()), sorted(self.produced, key=str)
        for name, text in _CONSUMED.items():
            yield from _family(f"records_{name}_total", text, [(_topic(t), getattr(it, name)) for t, it in topics])
        text = "Records acknowledged by all in-sync replicas."
        yield from _family("records_produced_total", text, [(_topic(it), self.produced[it]) for it in written])
        text = "Produce errors: records that Kafka rejected or did not acknowledge."
        yield from _family("records_unproduced_total", text, [(_topic(it), self.unproduced[it]) for it in written])
        skipped = [(f'{{stage="{topic}",reason="skipped"}}', it.skipped) for topic, it in topics if it.skipped]
        yield from _family("records_dropped_total", "Records that the service dropped.", skipped)
        yield from _family("rebalances_total", "Partition assignments and revocations.", [("", self.rebalances)])
        yield from _family("commits_failed_total", "Offset commits that failed.", [("", self.commits_failed)])

    def _gauges(self) -> Iterator[str]:
        lags = [(f'{{topic="{topic}",partition="{at}"}}', lag) for (topic, at), lag in sorted(self.lag.items())]
        text = "Records in an assigned partition that are not yet processed."
        yield from _family("consumer_lag", text, [(labels, lag[0]) for labels, lag in lags])
        text = "Age of the last record consumed from a partition; 0 without lag."
        yield from _family("consumer_lag_seconds", text, [(labels, round(lag[1], 3) or 0) for labels, lag in lags])

    def _histogram(self) -> Iterator[tuple[str, float]]:
        for topic, metrics in sorted(self.topics.items()):
            counts = list(accumulate(metrics.buckets))
            yield f"_sum{_topic(topic)}", round(metrics.seconds, 6)
            yield f"_count{_topic(topic)}", counts[-1]
            for bound, count in zip((*BUCKETS, "+Inf"), counts, strict=True):
                yield f'_bucket{{topic="{topic}",le="{bound}"}}', count


def merge(services: Sequence[tuple[str, str]]) -> str:
    """Combines the texts of named services. With several, each family appears once, and each sample names its service.

    If a service is open more than once, its further instances also have the label `copy`.
    """
    if len(services) == 1:
        return services[0][1]
    families: dict[str, list[str]] = {}
    copies = Counter[str]()
    for service, text in services:
        own = f'service="{service}"' + (f',copy="{copies[service]}"' if copies[service] else "")
        copies[service] += 1
        for family in text.split("# HELP ")[1:]:
            help_, kind, *samples = family.splitlines()
            lines = families.setdefault(kind, [f"# HELP {help_}", kind])
            lines += (it.replace("} ", f",{own}}} ") if "}" in it else it.replace(" ", f"{{{own}}} ") for it in samples)
    return "".join(f"{line}\n" for lines in families.values() for line in lines)


def _topic(name: str | None) -> str:
    return f'{{topic="{name}"}}'


def _family(name: str, text: str, samples: Iterable[tuple[str, float]]) -> list[str]:
    kind = "counter" if name.endswith("_total") else "histogram" if name == "handler_seconds" else "gauge"
    lines = [f"topology_{name}{labels} {value}" for labels, value in samples]
    return [f"# HELP topology_{name} {text}", f"# TYPE topology_{name} {kind}", *lines]
