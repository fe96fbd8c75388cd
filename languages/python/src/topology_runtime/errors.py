"""The exceptions that handlers raise and receive."""


class Reject(Exception):
    """Raise this in a handler if the record can never succeed. It is not retried: `on_error.then` applies at once."""


class DecodeError(ValueError):
    """A key or value is not what its topic declares: a poison record."""


class EncodeError(ValueError):
    """A key or value does not fit its schema, or would change if it were written."""


class SendError(Exception):
    """Kafka has rejected a record, or has not acknowledged it."""


class RefusedError(SendError):
    """The record itself is the reason: it is too large, or its topic does not allow its timestamp or key."""


class RegistryError(Exception):
    """A request to the schema registry has failed. The record is not at fault."""

    def __init__(self, message: str, *, is_permanent: bool = False) -> None:
        super().__init__(message)
        self.is_permanent = is_permanent
        """Whether only an operator can make the request succeed."""


class ServiceError(Exception):
    """A failure that stops the service with exit code 1."""


class ConfigError(ServiceError):
    """Environment variables are missing or cannot be used."""

    def __init__(self, problems: list[str]) -> None:
        super().__init__("cannot use the environment variables" + "".join(f"\n  {problem}" for problem in problems))
        self.problems = problems
        """One line for each variable."""


class Halted(BaseException):
    """Ends the work on a partition that was revoked, or the startup of a service that was asked to stop."""


def describe(error: BaseException) -> str:
    """The message of an exception, after its class unless this package defines that."""
    if type(error).__module__ == __name__:
        return str(error)
    return f"{type(error).__name__}: {error}" if str(error) else type(error).__name__
