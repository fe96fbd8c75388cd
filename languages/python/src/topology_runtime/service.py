"""What the manifest says about a service. Generated modules define these values as constants."""

import os
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Literal

from .config import Config
from .errors import ConfigError
from .topic import Topic
from .variables import Setting, Variables


@dataclass(frozen=True, kw_only=True)
class Service:
    """A producer, or what a consumer has in common with it."""

    topology: str
    name: str
    writes: Sequence[Topic[Any, Any]] = ()
    settings: Sequence[Setting] = ()
    other_settings: Sequence[str] = ()
    """The names of the settings of the services that share its process through `runs_in`."""

    def read_settings(self) -> list[Any]:
        """The value of each setting. Exits if there are problems, and reports those of all other variables too."""
        variables = Variables(os.environ)
        values = [variables.setting(setting) for setting in self.settings]
        if variables.problems:
            try:
                self.read_config()
            except ConfigError as error:
                variables.problems += [it for it in error.problems if it not in variables.problems]
            raise SystemExit(f"error: {ConfigError(variables.problems)}")
        return values

    def read_config(self) -> Config:
        """The variables of a process that calls `run`."""
        variables = Variables(os.environ)
        variables.refuse_other_settings([*(setting.name for setting in self.settings), *self.other_settings])
        try:
            config = Config.from_env()
        except ConfigError as error:
            raise ConfigError(variables.problems + error.problems) from None
        if variables.problems:
            raise ConfigError(variables.problems)
        return config


@dataclass(frozen=True, kw_only=True)
class ConsumerService(Service):
    """A consumer. All times are in seconds."""

    group: str
    reads: Sequence[Topic[Any, Any]]
    start: Literal["earliest", "latest"] = "earliest"
    retries: int = 5
    backoff: tuple[float, float] = (0.2, 30.0)
    then: Literal["stop", "skip", "dead_letter"] = "stop"
    retry_topics: Sequence[tuple[str, float]] = ()
    """By ascending delay. One without a delay has the dead letters that were replayed."""
    dead_letters: str | None = None
    declared_dead_letters: Topic[Any, Any] | None = None
    """The same topic, if it is declared. It then has a partitioner and a codec."""
    batch: int | None = None
    batch_wait: float | None = None
    """How long the first record of a batch waits for more."""
    deadline: float | None = None
    concurrency: int | None = None
    """If it is set, the handlers are coroutine functions."""
    assignor: Literal["cooperative-sticky", "range", "roundrobin"] = "cooperative-sticky"
    inherited_headers: Sequence[str] | None = None
    """The headers that output inherits besides the trace context; `None` for all."""
    is_broadcast: bool = False
    """Whether this instance reads all partitions, without joining `group`."""
    type_filters: Sequence[tuple[Topic[Any, Any], str | None]] = ()
    """The topics whose undeclared types are ignored, each with its type header; `None` if schema ids name the types."""
