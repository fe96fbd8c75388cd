"""Checks that this runtime can run a generated package. Packages of every version call `require`."""

VERSION = "0.5.0"


def require(package: str, generator: str) -> None:
    """Raises `ImportError` if this runtime is older than the generator."""
    if _numbers(VERSION) < _numbers(generator):
        raise ImportError(
            f"package `{package}` needs topology-runtime {generator} or later, but {VERSION} is installed"
            f"\n  help: install `topology-runtime>={generator}` from your own index; it also runs older packages"
        )


def _numbers(version: str) -> list[int]:
    return [int(part) for part in version.partition("-")[0].split(".")]
