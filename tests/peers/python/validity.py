"""Validates schemas with protoc and jsonschema. Each input line is a JSON request, and each output line its response.

- {"proto": text, "known": directory of imports}: the response has protoc's error in "refused", or the file descriptor in
  Base64 in "descriptor". The fields of each message are sorted by number, because their order in the source is irrelevant.
- {"schema": value}: the response has the violation of the draft's meta-schema in "refused", or is empty.
"""

import base64
import json
import os
import sys
import tempfile

import jsonschema
from google.protobuf import descriptor_pb2
from grpc_tools import _protoc_compiler
import grpc_tools


INCLUDED = os.path.join(os.path.dirname(grpc_tools.__file__), "_proto")


def protoc(request, folder):
    source, output = os.path.join(folder, "main.proto"), os.path.join(folder, "descriptor")
    with open(source, "w", encoding="utf-8", newline="") as file:
        file.write(request["proto"])
    arguments = ["protoc", f"-I{folder}", f"-I{INCLUDED}", f"-I{request['known']}", f"--descriptor_set_out={output}", "main.proto"]
    with tempfile.TemporaryFile() as diagnostics:
        stderr = os.dup(2)
        os.dup2(diagnostics.fileno(), 2)
        try:
            status = _protoc_compiler.run_main([argument.encode() for argument in arguments])
        finally:
            os.dup2(stderr, 2)
            os.close(stderr)
        diagnostics.seek(0)
        refusal = diagnostics.read().decode(errors="replace")
    if status != 0:
        return {"refused": refusal}
    with open(output, "rb") as file:
        found = descriptor_pb2.FileDescriptorSet.FromString(file.read()).file[-1]
    for message in found.message_type:
        sort_fields(message)
    for method in (method for service in found.service for method in service.method):
        # `{}` after a method is equivalent to `;`.
        if method.HasField("options") and not method.options.ByteSize():
            method.ClearField("options")
    return {"descriptor": base64.b64encode(found.SerializeToString(deterministic=True)).decode()}


def sort_fields(message):
    message.field.sort(key=lambda field: field.number)
    for nested in message.nested_type:
        sort_fields(nested)


def meta_schema(schema):
    validator = jsonschema.validators.validator_for(schema, default=jsonschema.Draft202012Validator)
    try:
        validator.check_schema(schema)
    except jsonschema.SchemaError as error:
        return {"refused": error.message}
    return {}


def main():
    with tempfile.TemporaryDirectory() as folder:
        for line in sys.stdin:
            request = json.loads(line)
            response = protoc(request, folder) if "proto" in request else meta_schema(request["schema"])
            print(json.dumps(response))


main()
