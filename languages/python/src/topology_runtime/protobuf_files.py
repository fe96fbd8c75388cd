"""Registers the Protobuf files of a package in the default pool, which it shares with the application.

The pool refuses a second definition of a type, unless it is the same file with the same name and options. Those depend
on how the application ran `protoc`. If the import path has a `_pb2` module with the same types, its descriptor is
therefore registered instead of ours. The module can then be imported at any time, and has the same classes. It is read
and not imported, because the package around it may import ours.

Packages are released independently. If another one has registered another version of a type, ours gets a private pool.
"""

import ast
import importlib
import os
import re
import sys
import sysconfig
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import islice
from pathlib import Path
from typing import Any

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto
from google.protobuf.message import DecodeError, Message

from .logs import log

POOL: Any = descriptor_pool.Default()  # type: ignore[no-untyped-call, unused-ignore]

_MAX_DIRECTORIES = 1000
"""The limit of the search in one entry of the import path, which may be a home directory."""
_DESCRIPTOR = re.compile(r"""AddSerializedFile\(\s*(b['"].*['"])\s*\)""")
_HELP = "\n  help: generate both from the same version of the file"


class _PackageConflictError(Exception):
    """Another generated package has another version of a type."""


class Files:
    """The files of one package."""

    def __init__(self, package: str) -> None:
        self._package = package
        self._names: dict[str, str] = {}
        """The name of each file in the default pool."""
        self.pool = POOL
        """The pool that has the types, once all files are added."""
        self._added: list[bytes] = []
        self._classes: list[type] = []
        """The classes of a private pool, which the library would otherwise drop and create again."""

    def add(self, encoded: bytes) -> None:
        """Adds a file after its imports, unless the application or another package has the same types."""
        self._added.append(encoded)
        if self.pool is not POOL:
            self._add_privately(encoded)
            return
        try:
            self._share(FileDescriptorProto.FromString(encoded))
        except _PackageConflictError as conflict:
            log.warning("%s; `%s` has Protobuf classes of its own", conflict, self._package)
            self.pool = type(POOL)()
            for added in self._added:
                self._add_privately(added)

    def _add_privately(self, encoded: bytes) -> None:
        messages = [*self.pool.AddSerializedFile(encoded).message_types_by_name.values()]
        for descriptor in messages:
            messages += descriptor.nested_types
            self._classes.append(_accepting_other_pools(message_factory.GetMessageClass(descriptor)))

    def _share(self, file: FileDescriptorProto) -> None:
        name = file.name
        if _import_library(name):
            self._names[name] = name
        elif shared := self._in_pool(file) or self._in_application(file):
            self._names[name] = shared
        else:
            file.dependency[:] = [self._names[imported] for imported in file.dependency]
            file.name = self._names[name] = f"{self._package}/{name}"
            POOL.AddSerializedFile(file.SerializeToString())

    def _in_pool(self, file: FileDescriptorProto) -> str | None:
        for symbol in _symbols(file):
            with suppress(KeyError):
                other = POOL.FindFileContainingSymbol(symbol)
                if conflict := self._conflict(file, other.serialized_pb, other.name):
                    modules = [module for name, module in [*sys.modules.items()] if name.endswith("_pb2")]
                    if any(getattr(module, "DESCRIPTOR", None) is other for module in modules):
                        raise ImportError(conflict + _HELP)
                    raise _PackageConflictError(conflict)
                return str(other.name)
        return None

    def _in_application(self, file: FileDescriptorProto) -> str | None:
        modules = {path: it for symbol in _symbols(file) for path, it in self._compiled.get(symbol, {}).items()}
        conflicts = []
        for path, encoded in modules.items():
            if conflict := self._conflict(file, encoded, str(path)):
                conflicts.append(conflict)
            else:
                # The pool refuses the file if one of its imports is missing, or has a conflict.
                with suppress(KeyError, TypeError, RecursionError):
                    return self._register(encoded)
        # The application may never import these modules.
        for conflict in conflicts:
            log.warning("%s", conflict + _HELP)
        return None

    def _register(self, encoded: bytes) -> str:
        for name in FileDescriptorProto.FromString(encoded).dependency:
            try:
                POOL.FindFileByName(name)
            except KeyError:
                if not _import_library(name):
                    self._register(next(iter(self._compiled[name].values())))
        return str(POOL.AddSerializedFile(encoded).name)

    def _conflict(self, file: FileDescriptorProto, other: bytes, place: str) -> str | None:
        different = {*_members(file, file.package)} ^ {*_members(FileDescriptorProto.FromString(other), file.package)}
        if not different:
            return None
        return (
            f"`{place}` has another version of the Protobuf types in `{file.name}` of package `{self._package}`: "
            f"`{min(different)[0].lstrip('.')}` differs"
        )

    @cached_property
    def _compiled(self) -> dict[str, dict[Path, bytes]]:
        """The `_pb2` modules with their descriptors, by the name of the Protobuf file and by each of its symbols."""
        found: dict[str, dict[Path, bytes]] = {}
        roots = dict.fromkeys(Path(entry) for entry in sys.path if entry != sysconfig.get_path("stdlib"))
        for path in (path for root in roots for path in _modules(root)):
            with suppress(OSError, ValueError, SyntaxError, TypeError, DecodeError):
                if literal := _DESCRIPTOR.search(path.read_text("utf-8")):
                    encoded = ast.literal_eval(literal[1])
                    file = FileDescriptorProto.FromString(encoded)
                    for key in (file.name, *_symbols(file)):
                        found.setdefault(key, {})[path] = encoded
        return found


def _accepting_other_pools(cls: Any) -> Any:
    """Lets a class of a private pool copy from the messages of other pools, such as the library's `Timestamp`."""
    fields = {field.name: field.message_type for field in cls.DESCRIPTOR.fields}
    initialize = cls.__init__
    copy = cls.CopyFrom
    merge = cls.MergeFrom

    def construct(self: Any, /, **values: Any) -> None:
        initialize(self, **{name: _converted(value, fields.get(name)) for name, value in values.items()})

    cls.__init__ = construct
    cls.CopyFrom = lambda self, other: copy(self, _converted(other, cls.DESCRIPTOR))
    cls.MergeFrom = lambda self, other: merge(self, _converted(other, cls.DESCRIPTOR))
    return cls


def _converted(value: Any, descriptor: Any) -> Any:
    """The value of a field, with each message as that of the same name in the descriptor's pool."""
    if descriptor is None:
        return value
    if isinstance(value, Message):
        if value.DESCRIPTOR is descriptor or value.DESCRIPTOR.full_name != descriptor.full_name:
            return value
        return message_factory.GetMessageClass(descriptor).FromString(value.SerializePartialToString())
    if isinstance(value, Mapping) and descriptor.GetOptions().map_entry:
        return {key: _converted(item, descriptor.fields_by_name["value"].message_type) for key, item in value.items()}
    if isinstance(value, Sequence) and not isinstance(value, str | bytes):
        return [_converted(item, descriptor) for item in value]
    return value


def _import_library(name: str) -> bool:
    """Imports the module of one of Google's files, if it is installed."""
    if name.startswith("google/"):
        with suppress(ImportError):
            importlib.import_module(name.removesuffix(".proto").replace("/", ".") + "_pb2")
            return True
    return False


def _modules(root: Path) -> Iterator[Path]:
    """The `_pb2` modules in an entry of the import path. Installed distributions list theirs, and are not searched."""
    skipped = {"__pycache__", "node_modules"}
    for entry in _entries(root):
        if entry.name.endswith(".dist-info"):
            with suppress(OSError, ValueError):
                lines = Path(entry, "RECORD").read_text("utf-8").splitlines()
                skipped.update(line.partition("/")[0] for line in lines)
                paths = (line.partition(",")[0] for line in lines if "_pb2.py," in line)
                yield from (root / path for path in paths if not path.startswith("google/"))
    directories = [root]
    for directory in islice(directories, _MAX_DIRECTORIES):
        entries = _entries(directory)
        if directory != root and any(entry.name in ("pyvenv.cfg", "CACHEDIR.TAG") for entry in entries):
            continue
        for entry in entries:
            if entry.name.endswith("_pb2.py"):
                yield Path(entry)
            elif entry.name.isidentifier() and entry.name not in skipped and os.path.isdir(entry):
                directories.append(Path(entry))


def _entries(directory: Path) -> list[os.DirEntry[str]]:
    try:
        return sorted(os.scandir(directory), key=lambda entry: entry.name)
    except OSError:
        return []


def _symbols(file: FileDescriptorProto) -> list[str]:
    declared: list[Any] = [*file.message_type, *file.enum_type, *file.extension]
    return [f"{file.package}.{it.name}".lstrip(".") for it in declared]


def _members(scope: FileDescriptorProto | DescriptorProto, prefix: str) -> Iterator[tuple[str, str]]:
    """Each message, field and enum value with its definition, but without the options that leave records unchanged."""
    for enum in scope.enum_type:
        yield from ((f"{prefix}.{enum.name}.{value.name}", str(value.number)) for value in enum.value)
    for message in scope.message_type if isinstance(scope, FileDescriptorProto) else scope.nested_type:
        name = f"{prefix}.{message.name}"
        yield name, str(message.options.map_entry)
        yield from ((f"{name}.{field.name}", _definition(field)) for field in message.field)
        yield from _members(message, name)


def _definition(field: FieldDescriptorProto) -> str:
    oneof = field.oneof_index if field.HasField("oneof_index") else None
    packed = field.options.packed if field.options.HasField("packed") else None
    return repr((field.number, field.label, field.type, field.type_name, field.default_value, oneof, packed))
