"""Writes the log to stderr, as `TOPOLOGY_LOG` and `TOPOLOGY_LOG_FORMAT` say."""

import json
import logging
from datetime import UTC, datetime

_TRACE = 5
_LEVELS = {
    "off": logging.CRITICAL + 1,
    "error": logging.ERROR,
    "warn": logging.WARNING,
    "info": logging.INFO,
    "debug": logging.DEBUG,
    "trace": _TRACE,
}

log = logging.getLogger("topology")
_kafka = logging.getLogger("kafka")


def parse_levels(text: str) -> dict[str, int]:
    """Parses directives such as `info,kafka=debug` to the level of each logger. The root logger has no name."""
    levels = {}
    for directive in filter(None, text.split(",")):
        name, _, level = directive.strip().rpartition("=")
        if level.lower() not in _LEVELS:
            raise ValueError(directive)
        levels[name] = _LEVELS[level.lower()]
    return {"": logging.ERROR} | levels


def begin(levels: dict[str, int], log_format: str) -> None:
    """Configures `logging`, unless the application has done that."""
    if logging.getLogger().handlers:
        return
    handler = logging.StreamHandler()
    handler.setFormatter(_Formatter(log_format))
    logging.getLogger().addHandler(handler)
    for name, level in levels.items():
        logging.getLogger(name).setLevel(level)


def report(text: str, error: BaseException | None = None) -> None:
    """Logs an error, to stderr if no handler would receive it. `dictConfig` disables existing loggers by default."""
    if not log.disabled and _has_handler(log):
        log.error("%s", text, exc_info=error)
        return
    details = None if error is None else (type(error), error, error.__traceback__)
    logging.StreamHandler().handle(log.makeRecord(log.name, logging.ERROR, "", 0, "error: %s", (text,), details))


def _has_handler(logger: logging.Logger) -> bool:
    if any(not isinstance(handler, logging.NullHandler) for handler in logger.handlers):
        return True
    return logger.propagate and logger.parent is not None and _has_handler(logger.parent)


class KafkaLogger:
    """Forwards librdkafka's log at a lower level, because it logs errors that it then recovers from."""

    def log(self, level: int, template: str, *arguments: object) -> None:
        lowered = {logging.CRITICAL: logging.ERROR, logging.DEBUG: _TRACE}.get(level, logging.DEBUG)
        _kafka.log(lowered, template, *arguments)


class _Formatter(logging.Formatter):
    def __init__(self, log_format: str) -> None:
        super().__init__()
        self._is_json = log_format == "json"

    def format(self, record: logging.LogRecord) -> str:
        time = datetime.fromtimestamp(record.created, UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        level = next((name for name, it in _LEVELS.items() if it <= record.levelno), "trace").upper()
        message = super().format(record)
        if self._is_json:
            return json.dumps({"timestamp": time, "level": level, "message": message, "target": record.name})
        return f"{time} {level:>5} {message}"
