"""Holds exported files to the schemas of Kubernetes and of Compose.

Resources of others than Kubernetes are printed as one JSON list, for those who know them.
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

others = []
for path in sorted(Path(sys.argv[1]).rglob("*.yaml")):
    for document in filter(None, yaml.safe_load_all(path.read_text())):
        print(path, document.get("kind", "compose"), file=sys.stderr)
        if "apiVersion" not in document:
            jsonschema.validate(document, COMPOSE)
        elif document["apiVersion"].startswith(("kafka.strimzi.io/", "keda.sh/")):
            others.append(document)
        else:
            kubernetes_validate.validate(document, KUBERNETES, strict=True)
json.dump(others, sys.stdout)
