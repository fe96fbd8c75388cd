"""Checks that this runtime can run a generated package. Packages of every version call `require`."""

VERSION = "0.4.0"


def require(package: str, generator: str) -> None:
    """Raises `ImportError` unless this runtime has the generator's minor version, and at least its patch."""
    own = _numbers(VERSION)
    needed = _numbers(generator)
    if own[:2] != needed[:2] or own < needed:
        raise ImportError(
            f"package `{package}` needs topology-runtime {generator} or a later patch of it, but {VERSION} is installed"
            f"\n  help: install that runtime from your own index, or generate the package with topology {VERSION}"
        )


def _numbers(version: str) -> list[int]:
    return [int(part) for part in version.partition("-")[0].split(".")]
