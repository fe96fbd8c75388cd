"""Installs the dependencies of services into the virtual environment that runs this script.

Run it in the project directory. `topology build` and the image both use it, so they install the same requirements.
"""

import argparse
import configparser
import importlib.metadata
import importlib.util
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

GENERATED = Path("generated/python")
ROOT = Path("pyproject.toml")
RUNTIME = "topology-runtime"
# Where uv is put if the project needs it, but it is not on the PATH.
PRIVATE_UV = Path(sys.prefix, "topology-uv")
USER_CONFIG = Path(os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config"))
INDEX_SETTINGS = {"index", "default-index", "index-url", "extra-index-url", "find-links", "no-index"}
UV_VARIABLES = {
    "index-url": "UV_INDEX_URL",
    "extra-index-url": "UV_EXTRA_INDEX_URL",
    "trusted-host": "UV_INSECURE_HOST",
    "cert": "SSL_CERT_FILE",
    "client-cert": "SSL_CLIENT_CERT",
    "proxy": "ALL_PROXY",
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("services", nargs="*", type=Path, help="the directories of the services")
    parser.add_argument("--dev", action="store_true", help="also install the dependency group `dev`")
    parser.add_argument("--standalone", action="store_true", help="copy the generated package and editable packages")
    options = parser.parse_args()

    requirements = Requirements()
    for folder in [GENERATED, *options.services]:
        if (folder / "requirements.txt").is_file():
            requirements.arguments.append(f"--requirement={folder}/requirements.txt")
    projects = [folder / ROOT for folder in options.services]
    if has_workspace():
        projects.append(ROOT)
    elif table(ROOT, "project").get("dependencies"):
        entry = f'"{table(GENERATED / ROOT, "project")["name"]}" = {{ path = "{GENERATED}", editable = true }}'
        print(f"warning: the services do not use {ROOT}; if they should, add `{entry}` to its `[tool.uv.sources]`")
    for project in projects:
        if needs_another_tool(project):
            affected = options.services if project == ROOT else [project.parent]
            if not all((folder / "requirements.txt").is_file() for folder in affected):
                print(f"warning: {project} needs another installer; export it to services/NAME/requirements.txt")
            continue
        requirements.add(project, table(project, "project").get("dependencies", []), f"--requirement={project}")
        if options.dev:
            requirements.add(project, list(group(project, "dev")), f"--group={project}:dev")

    installer = choose_installer(requirements)
    prepare_runtime(installer)
    with tempfile.TemporaryDirectory() as directory:
        constraints = Path(directory, "locked.txt")
        constraints.write_text("\n".join(locked_versions()) if has_workspace() else "")
        files = [constraints, *pip_settings().get("constraint", "").split()]
        installer.install([*requirements.arguments, *(f"--constraint={file}" for file in files)])
    if options.standalone:
        editable = {origin["url"] for origin in origins().values() if origin.get("dir_info", {}).get("editable")}
        installer.replace(sorted(editable | {GENERATED.resolve().as_uri()}))
        shutil.rmtree(PRIVATE_UV, ignore_errors=True)


class Requirements:
    """What to install, as arguments of pip or uv."""

    def __init__(self) -> None:
        self.arguments: list[str] = []
        # pip would ignore uv's indexes and sources, and take packages of the same names from its own index.
        self.needs_uv = has_workspace() and bool(uv_index_settings(Path()))

    def add(self, project: Path, requirements: list[str], uv_argument: str) -> None:
        # The generated package is on the import path, and must never come from an index.
        generated = {name_of(table(GENERATED / ROOT, "project")["name"])}
        generated.update(linked_names(ROOT), linked_names(project))
        with_source = {name_of(name) for file in (ROOT, project) for name in table(file, "tool", "uv", "sources")}
        has_index = uv_index_settings(Path()) or uv_index_settings(project.parent)
        wanted = [requirement for requirement in requirements if name_of(requirement) not in generated]
        if wanted and (has_index or with_source.intersection(map(name_of, wanted))):
            if missing := generated.intersection(map(name_of, requirements)) - with_source:
                sys.exit(f"error: {project} needs the path of {GENERATED} for `{min(missing)}` in `tool.uv.sources`")
            self.needs_uv = True
            self.arguments.append(uv_argument)
        else:
            self.arguments += wanted


class Pip:
    """The environment's pip, or else that of its base interpreter, because installing pip takes seconds."""

    def __init__(self) -> None:
        self.has_index = "index-url" in pip_settings()
        self.command = [sys.executable, "-I", "-m", "pip"]
        if importlib.util.find_spec("pip"):
            return
        base = os.path.realpath(sys.executable)
        probe = "import pip; assert int(pip.__version__.split('.')[0]) >= 23"
        if subprocess.run([base, "-I", "-c", probe], capture_output=True).returncode == 0:
            self.command = [base, "-I", "-m", "pip", "--python", sys.executable]
        elif subprocess.run([sys.executable, "-I", "-m", "ensurepip", "--default-pip"]).returncode != 0:
            sys.exit("error: neither uv nor pip is available; install one (Debian: python3-pip)")

    def install(self, arguments: list[str]) -> None:
        options = ["--quiet", "--disable-pip-version-check", "--no-input", "--no-compile"]
        run([*self.command, "install", *options, *arguments])

    def replace(self, packages: list[str]) -> None:
        self.install(["--force-reinstall", "--no-deps", *packages])


class Uv:
    """uv, with pip's indexes unless it has its own."""

    def __init__(self, program: str) -> None:
        self.command = [program, "pip", "install", "--quiet", "--python", sys.executable]
        settings = pip_settings()
        folders = [Path.cwd(), *Path.cwd().parents, USER_CONFIG / "uv", Path("/etc/uv")]
        own = {"config-file", *INDEX_SETTINGS} & variables("UV_").keys()
        own.update(*map(uv_index_settings, folders))
        # Any index of uv takes priority over the public one, but a directory does not.
        has_own_index = bool(own - {"find-links"})
        if has_own_index:
            settings = {name: value for name, value in settings.items() if name not in INDEX_SETTINGS}
        is_offline = settings.get("no-index", "").lower() in ("1", "true", "yes", "on")
        self.has_index = has_own_index or is_offline or "index-url" in settings
        for name in UV_VARIABLES.keys() & settings.keys():
            os.environ.setdefault(UV_VARIABLES[name], settings[name].strip().replace("\n", " "))
        if "extra-index-url" in settings:
            # pip gives no index priority, whereas uv would prefer the extra one.
            os.environ.setdefault("UV_INDEX_STRATEGY", "unsafe-best-match")
        links = map(os.path.expanduser, settings.get("find-links", "").split())
        self.command += [f"--find-links={link}" for link in links if "://" in link or os.path.exists(link)]
        if is_offline:
            self.command.append("--no-index")

    def install(self, arguments: list[str]) -> None:
        run([*self.command, *arguments])
        # uv builds a local package again only if its metadata has changed, so it would miss a change of the code.
        local = {name: origin["dir_info"] for name, origin in origins().items() if "dir_info" in origin}
        if copies := [f"--reinstall-package={name}" for name, folder in local.items() if not folder.get("editable")]:
            run([*self.command, *arguments, *copies])

    def replace(self, packages: list[str]) -> None:
        run([*self.command, "--reinstall", "--no-deps", "--no-sources", *packages])


def choose_installer(requirements: Requirements) -> Pip | Uv:
    uv = shutil.which("uv")
    if uv and (requirements.needs_uv or has_workspace() or not importlib.util.find_spec("pip")):
        return Uv(uv)
    if not requirements.needs_uv:
        return Pip()
    if not (PRIVATE_UV / "bin/uv").exists():
        Pip().install(["--upgrade", f"--target={PRIVATE_UV}", "uv"])
    return Uv(str(PRIVATE_UV / "bin/uv"))


def prepare_runtime(installer: Pip | Uv) -> None:
    """Ensures that a runtime that is not vendored comes from the intended source."""
    for requirement in (line for line in generated_requirements() if name_of(line) == RUNTIME):
        if "@" in requirement:
            # pip keeps an installed version, even if it is from another revision.
            installed = origins().get(RUNTIME)
            if (
                installed is not None
                and f"@{installed.get('vcs_info', {}).get('requested_revision')}#" not in requirement
            ):
                installer.replace([requirement])
        elif not installer.has_index:
            install_privately(installer, requirement)


def install_privately(installer: Pip | Uv, requirement: str) -> None:
    """Installs a package from an extra index or `find-links`, without asking the public index."""
    extra = pip_settings().get("extra-index-url", "").split()
    try:
        installer.install([f"--index-url={extra[0]}" if extra else "--no-index", "--no-deps", requirement])
    except SystemExit:
        sys.exit(
            f"error: `{requirement}` was not found, and the public index is not its source; "
            "set PIP_INDEX_URL to the index to which you have published it, or PIP_FIND_LINKS to its directory"
        )


def has_workspace() -> bool:
    """Whether the root `pyproject.toml` is that of the services, and not of another application in this directory."""
    return bool(linked_names(ROOT))


def linked_names(project: Path) -> set[str]:
    """The names under which a project has the generated package as a source."""
    sources = table(project, "tool", "uv", "sources")
    paths = {name: project.parent / source["path"] for name, source in sources.items() if "path" in source}
    return {name_of(name) for name, path in paths.items() if path.resolve() == GENERATED.resolve()}


def generated_requirements() -> list[str]:
    return (GENERATED / "requirements.txt").read_text().splitlines()


def needs_another_tool(project: Path) -> bool:
    """Whether only a build backend, Poetry or PDM knows the dependencies or their sources."""
    has_own = any({"source", "dependencies"} & table(project, "tool", tool).keys() for tool in ("poetry", "pdm"))
    return has_own or "dependencies" in table(project, "project").get("dynamic", [])


def group(project: Path, name: str) -> Iterator[str]:
    for entry in table(project, "dependency-groups").get(name, []):
        yield from [entry] if isinstance(entry, str) else group(project, entry["include-group"])


def locked_versions() -> Iterator[str]:
    """The constraints of `uv.lock`, except on what the generated package pins."""
    pinned = set(map(name_of, generated_requirements()))
    for package in table(Path("uv.lock")).get("package", []):
        if "registry" in package["source"] and package["name"] not in pinned:
            markers = " or ".join(f"({marker})" for marker in package.get("resolution-markers", []))
            yield f"{package['name']}=={package['version']}" + (f" ; {markers}" if markers else "")


def origins() -> dict[str, Any]:
    """The `direct_url.json` of each installed distribution, which is empty for one from an index."""
    importlib.invalidate_caches()
    return {
        name_of(distribution.name or ""): json.loads(distribution.read_text("direct_url.json") or "{}")
        for distribution in importlib.metadata.distributions()
    }


def pip_settings() -> dict[str, str]:
    """The settings of `pip install` from its files and variables. They are read here, because pip may be missing."""
    chosen = os.environ.get("PIP_CONFIG_FILE", "")
    folders = [f"{folder}/pip" for folder in os.environ.get("XDG_CONFIG_DIRS", "/etc/xdg").split(":")]
    folders += ["/etc", "/Library/Application Support/pip"]
    if not os.path.exists(chosen):
        folders += ["~/.pip", f"{USER_CONFIG}/pip", "~/Library/Application Support/pip"]
    parser = configparser.RawConfigParser()
    if chosen != os.devnull:
        parser.read([*(os.path.expanduser(f"{folder}/pip.conf") for folder in [*folders, sys.prefix]), chosen])
    items = [item for section in ("global", "install") if section in parser for item in parser.items(section)]
    return {name.replace("_", "-"): value for name, value in items if value} | variables("PIP_")


def variables(prefix: str) -> dict[str, str]:
    found = {name: value for name, value in os.environ.items() if name.startswith(prefix) and value}
    return {name.removeprefix(prefix).lower().replace("_", "-"): value for name, value in found.items()}


def uv_index_settings(folder: Path) -> set[str]:
    settings = table(folder / "uv.toml") or table(folder / ROOT, "tool", "uv")
    return INDEX_SETTINGS.intersection([*settings, *settings.get("pip", {})])


def table(file: Path, *keys: str) -> dict[str, Any]:
    """A table of a TOML file; empty if either is missing."""
    try:
        found = tomllib.loads(file.read_text(encoding="utf-8")) if os.path.isfile(file) else {}
    except tomllib.TOMLDecodeError as error:
        sys.exit(f"error: {file} is not valid TOML: {error}")
    for key in keys:
        found = found.get(key, {})
    return found


def name_of(requirement: str) -> str:
    return re.sub(r"[-_.]+", "-", re.split(r"[^\w.-]", requirement.strip())[0]).lower()


def run(command: list[str]) -> None:
    if code := subprocess.run(command).returncode:
        sys.exit(code)


if __name__ == "__main__":
    main()
