"""Checks that the service in the current directory compiles, and that the packages which it imports load.

The service's own modules are not executed, because they may need a cluster or settings. Only their unconditional
imports are followed.
"""

import ast
import compileall
import re
import sys
from pathlib import Path


def main() -> None:
    if not compileall.compile_dir(".", quiet=1, rx=re.compile(r"/\.")):
        sys.exit(f"error: the service does not compile with Python {sys.version.split()[0]}; see .python-version")
    check_imports(Path("main.py"), set())


def check_imports(file: Path, seen: set[Path]) -> None:
    if file in seen or not file.is_file():
        return
    seen.add(file)
    for statement in ast.parse(file.read_bytes()).body:
        if isinstance(statement, ast.Import):
            for alias in statement.names:
                follow(file, alias.name.split("."), f"import {alias.name}", seen)
        elif isinstance(statement, ast.ImportFrom):
            package = file.parts[: -statement.level] if statement.level else ()
            module = statement.module.split(".") if statement.module else []
            for alias in statement.names:
                follow(file, [*package, *module, alias.name], ast.unparse(statement), seen)
        elif re.search(r"\b(sys\.path|addsitedir)\b", ast.unparse(statement)):
            print(f"{file} changes the import path, so later imports are not checked")
            sys.exit(0)


def follow(importer: Path, parts: list[str], statement: str, seen: set[Path]) -> None:
    top = parts[0]
    if Path(top).is_dir() or Path(f"{top}.py").is_file() or any(Path().glob(f"{top}.*so")):
        for length in range(1, len(parts) + 1):
            path = Path(*parts[:length])
            check_imports(path / "__init__.py", seen)
            check_imports(path.with_suffix(".py"), seen)
        return
    try:
        exec(statement, {})
    except (ImportError, SyntaxError) as error:
        sys.exit(f"error: `{statement}` in {importer} fails: {error}; check the dependencies of the service")
    except (Exception, SystemExit) as error:
        print(f"warning: `{statement}` in {importer} fails without the service's environment: {error!r}")


if __name__ == "__main__":
    main()
