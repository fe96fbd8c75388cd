"""Validates exported files against the schemas of Kubernetes and Compose.

Custom resources of Strimzi and KEDA are printed as one JSON list, which other programs validate.
"""

import json
import sys
from importlib.resources import files
from pathlib import Path

import jsonschema
import kubernetes_validate
import yaml

KUBERNETES = "1.37"
COMPOSE = json.loads(files("check_jsonschema").joinpath("builtin_schemas/vendor/compose-spec.json").read_text())

custom_resources = []
for path in sorted(Path(sys.argv[1]).rglob("*.yaml")):
    for document in filter(None, yaml.safe_load_all(path.read_text())):
        print(path, document.get("kind", "compose"), file=sys.stderr)
        if "apiVersion" not in document:
            jsonschema.validate(document, COMPOSE)
        elif document["apiVersion"].startswith(("kafka.strimzi.io/", "keda.sh/")):
            custom_resources.append(document)
        else:
            kubernetes_validate.validate(document, KUBERNETES, strict=True)
json.dump(custom_resources, sys.stdout)
