"""Tests the Protobuf types of a package beside those that an application has compiled with `protoc`."""

import importlib
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from google.protobuf.descriptor_pb2 import FileDescriptorProto, FileDescriptorSet

from topology_runtime.protobuf import Files, ProtobufSchema, enum, message
from topology_runtime.schema import Contract

SOURCE = """syntax = "proto3"; package PACKAGE; option go_package = "example.com/billing";
message Invoice { string invoice_id = 1 [deprecated = true]; State state = 2; }
enum State { OPEN = 0; PAID = 1; }"""


def compile_module(root: Path, package: str) -> FileDescriptorProto:
    """Writes the module `PACKAGE.gen.PACKAGE_pb2`, and returns its file with another name and without options."""
    (root / package / "gen").mkdir(parents=True)
    (root / f"{package}.proto").write_text(SOURCE.replace("PACKAGE", package))
    arguments = ["-I.", f"--python_out={package}/gen", "--descriptor_set_out=set", f"{package}.proto"]
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", *arguments], cwd=root, check=True)
    [file] = FileDescriptorSet.FromString((root / "set").read_bytes()).file
    file.name = f"schemas/{package}_value.proto"
    file.ClearField("options")
    file.message_type[0].field[0].ClearField("options")
    return file


def load(package: str) -> Any:
    return importlib.import_module(f"{package}.gen.{package}_pb2")


@pytest.mark.parametrize("package", ["before", "after", "installed"])
def test_the_classes_of_an_application_are_sent_and_received(
    package: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = compile_module(tmp_path, package)
    monkeypatch.syspath_prepend(tmp_path)
    if package == "before":
        load(package)
    if package == "installed":
        (tmp_path / "installed-1.dist-info").mkdir()
        (tmp_path / "installed-1.dist-info/RECORD").write_text("installed/gen/installed_pb2.py,,\n")
    Files("shop").add(file.SerializeToString())
    name = f"{package}.Invoice"
    schema = ProtobufSchema(Contract(name, SOURCE.replace("PACKAGE", package)), message(name), [0])
    state = enum(f"{package}.State")
    sent = load(package).Invoice(invoice_id="i-1", state=state.PAID)
    received = schema.decoder(schema.as_writer(), [schema])(schema.encoder(bytes(5))(sent))
    assert (type(received), received) == (type(sent), sent)
    assert (state.Name(received.state), state.Value("OPEN"), state.items()) == ("PAID", 0, load(package).State.items())


def test_a_module_with_another_schema_is_reported_with_the_difference(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    imported, unused = (compile_module(tmp_path, package) for package in ("imported", "unused"))
    for file in (imported, unused):
        file.message_type[0].field[1].number = 3
    monkeypatch.syspath_prepend(tmp_path)
    load("imported")
    with pytest.raises(ImportError, match=r"`imported\.Invoice\.state` differs"):
        Files("shop").add(imported.SerializeToString())
    Files("shop").add(unused.SerializeToString())
    assert "unused_pb2.py` has another version" in caplog.text
    assert message("unused.Invoice")(state=1).SerializeToString() == b"\x18\x01"
